/** From a proven policy to dropped packets: restarts, the brake, a firewall that fails in between. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { KNOWN_BEFORE_MS } from '#actors/enforcer/backends/policy-effects.ts';
import { auditFile, engageBrake, releaseBrake } from '#actors/enforcer/brake/file.ts';
import { prepare } from '#actors/enforcer/cli.ts';
import { config } from '#actors/enforcer/config.ts';
import { writeKeyPair } from '#native/crypto.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import {
  ATTACKER,
  arrivals,
  attackers,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { cybermesh, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { viewsOf } from '../../actors/enforcer/agents.ts';
import { committedPolicy, updateOf } from '../../actors/enforcer/policies.ts';
import { type Agent, agentIn } from './agent.ts';
import { hasNft } from './backends.ts';

const PORT = 8080;
const genesis = testGenesis({}, []);
const brief = testGenesis({ ttlLadderS: [12, 3600] }, []);

describe.skipIf(!hasNft)('the agent over nftables (needs root and ip and nft and ping)', () => {
  let world: Scene;
  let folder: ReturnType<typeof temporaryFolder>;
  let agent: Agent;
  let now: () => number;
  const policy = committedPolicy(ATTACKER[4], genesis);
  const second = committedPolicy('203.0.113.50', genesis);
  beforeAll(async () => {
    world = await scene([PORT]);
  });
  afterAll(() => world?.remove());
  const begin = (on = genesis, settings = {}) => {
    const keyFile = path.join(folder.path, 'agent.pem');
    return agentIn({
      dataDir: folder.path,
      genesis: on,
      keyFile,
      netns: world.victim.name,
      now,
      settings,
    });
  };
  beforeEach(async () => {
    folder = temporaryFolder();
    writeKeyPair(path.join(folder.path, 'agent.pem'));
    // The agent's clock starts at the commit time of the test's chain.
    const offsetMs = policy.state.committedMs - Date.now();
    now = () => Date.now() + offsetMs;
    agent = await begin();
  });
  afterEach(async () => {
    await agent.close();
    world.victim.exec('nft', 'flush', 'ruleset');
    folder.remove();
  });
  const heard = () => {
    const flow = { from: ATTACKER[4], to: VICTIM[4], port: PORT };
    return arrivals(world.attacker, world.victim, flow);
  };

  test('a limit that hurts a client from before a restart is taken back, and one on a newcomer is not', async () => {
    const [client, newcomer] = [attackers(4, 2), attackers(4, 3)];
    const limits = [client, newcomer].map((ip) =>
      committedPolicy(ip, genesis, { type: 'port_scan', spoofable: true }),
    );
    const meet = async (from: string): Promise<void> => {
      await world.attacker.ask({
        op: 'tcp',
        from,
        to: VICTIM[4],
        port: PORT,
        timeoutMs: PATIENCE_MS,
      });
      await agent.tell({ kind: 'reconcile' });
    };
    let earlyMs = 2 * KNOWN_BEFORE_MS;
    const restart = async (): Promise<void> => {
      await agent.close();
      agent = await begin(genesis, { knownPacketsMax: 0, peersShareMax: 1 });
    };
    const present = now;
    now = () => present() - earlyMs;
    await restart();
    await meet(client);
    earlyMs = KNOWN_BEFORE_MS / 2;
    await meet(newcomer);
    earlyMs = 0;
    await restart();
    await agent.receive(...limits.map((one) => updateOf(one)));
    await restart();
    for (const from of [newcomer, client]) {
      await world.attacker.ask({ op: 'udp', from, to: VICTIM[4], port: PORT, count: 1000 });
    }
    await agent.tell({ kind: 'reconcile' });
    const ids = limits.map(({ policyId }) => policyId);
    const statuses = new Map((await viewsOf(agent)).map(({ id, status }) => [id, status]));
    expect(ids.map((id) => statuses.get(id))).toEqual(['held', 'applied']);
  });

  test('a committed policy drops packets for its time and no longer', async () => {
    await agent.close();
    const short = committedPolicy(ATTACKER[4], brief);
    const offsetMs = short.state.committedMs - Date.now();
    now = () => Date.now() + offsetMs;
    agent = await begin(brief);
    expect(await heard()).toBe(5);
    const toldMs = now();
    await agent.receive(updateOf(short));
    // The kernel counts the remaining lifetime from the moment at which it received the rule.
    const lateMs = now() - toldMs + 150;
    expect(agent.acks()).toEqual(['applied']);
    expect(await heard()).toBe(0);
    await pause(short.state.expiresMs - now() + lateMs);
    expect(await heard()).toBe(5);
    await agent.tell({ kind: 'tick' });
    await agent.tell({ kind: 'reconcile' });
    expect(agent.acks()).toEqual([]);
  });

  test('after a crash and a flushed kernel everything is in force before the first new policy', async () => {
    await agent.receive(updateOf(policy));
    world.victim.exec('nft', 'flush', 'ruleset');
    const again = await begin();
    expect(await heard()).toBe(0);
    // An acknowledgement is sent again if the crash came before its delivery was recorded on disk.
    await again.receive(updateOf(policy, {}, 'v2'));
    expect(agent.ackIds).toEqual(expect.arrayContaining([...again.ackIds]));
    expect(again.ackIds.length).toBeLessThanOrEqual(1);
    await again.close();
  });

  test('a start that has to take one policy out leaves the others in force at every step', async () => {
    await agent.receive(updateOf(policy), updateOf(second));
    await agent.close();
    const ruleset = (): string => world.victim.exec('nft', 'list', 'ruleset');
    const seen = new Set<boolean>();
    agent = await agentIn({
      ...{ dataDir: folder.path, genesis, netns: world.victim.name, now },
      keyFile: path.join(folder.path, 'agent.pem'),
      settings: { neverBlock: ['203.0.113.50'] },
      diesBefore: ({ effect }) => {
        if (effect === 'io') seen.add(ruleset().includes(ATTACKER[4]));
        return false;
      },
    });
    expect(agent.acks()).toEqual(['failed never-block']);
    expect([...seen]).toEqual([true]);
    expect(
      world.victim.exec('nft', 'list', 'set', 'inet', 'cybermesh', 'in4_drop_host'),
    ).not.toContain('203.0.113.50');
  });

  test('while the brake is pulled nothing is enforced, and the acknowledgements say so', async () => {
    await agent.receive(updateOf(policy));
    expect(agent.acks()).toEqual(['applied']);
    const brake = { atMs: now(), untilMs: now() + 60_000, by: 'test', reason: 'lockout' };
    engageBrake(folder.path, brake);
    await agent.tell({ kind: 'tick' });
    expect(await heard()).toBe(5);
    expect(agent.acks()).toEqual(['failed panic']);
    await agent.receive(updateOf(second));
    expect(agent.acks()).toEqual(['failed panic']);
    expect(world.victim.exec('nft', 'list', 'ruleset')).toBe('');
    releaseBrake(folder.path, 'test', now());
    await agent.tell({ kind: 'tick' });
    expect(await heard()).toBe(0);
    expect(agent.acks()).toEqual(['applied', 'applied']);
    expect(new Set(agent.ackIds).size).toBe(agent.ackIds.length);
  });

  test('with the kill switch on, a restart takes away what was in force', async () => {
    await agent.receive(updateOf(policy));
    expect(await heard()).toBe(0);
    await agent.close();
    agent = await begin(genesis, { killSwitch: true });
    expect(agent.acks()).toEqual(['failed kill-switch']);
    await agent.receive(updateOf(second));
    expect(agent.acks()).toEqual(['failed kill-switch']);
    expect(await heard()).toBe(5);
  });

  test('a policy that the firewall could not take is in force as soon as it can', async () => {
    const before = process.env.PATH;
    process.env.PATH = folder.path;
    try {
      await agent.receive(updateOf(policy));
      expect(agent.acks()).toEqual(['failed missing-program']);
      await agent.tell({ kind: 'reconcile' });
      expect(agent.acks()).toEqual([]);
    } finally {
      process.env.PATH = before;
    }
    await agent.tell({ kind: 'reconcile' });
    expect(agent.acks()).toEqual(['applied']);
    expect(await heard()).toBe(0);
  });

  test('an own address of the host is not cut off, whoever commits it', async () => {
    const own = committedPolicy(VICTIM[4], genesis);
    await agent.receive(updateOf(own));
    expect(agent.acks()).toEqual(['failed own-address']);
  });

  test('the command panic removes what is ours beside a stopped agent and writes it down', async () => {
    await agent.receive(updateOf(policy));
    const settings = [
      `node.dataDir=${folder.path}`,
      'enforcer.config.backend=nftables',
      `enforcer.config.netns=${world.victim.name}`,
    ].flatMap((one) => ['--set', one]);
    const topology = path.join(ROOT, 'config', 'local.yaml');
    const listed = await cybermesh(['decisions', 'list', topology, '--all', ...settings]);
    expect(listed.stdout).toMatch(new RegExp(`${policy.policyId} +applied`));
    const pulled = await cybermesh([
      'panic',
      topology,
      '--for',
      '10m',
      '--reason',
      'x',
      ...settings,
    ]);
    expect(pulled).toMatchObject({ code: 0 });
    expect(await heard()).toBe(5);
    const events = readFileSync(auditFile(folder.path), 'utf8').trim().split('\n');
    expect(events.map((one) => JSON.parse(one).event)).toEqual(['panic', 'clear']);
    const released = await cybermesh(['panic', topology, '--end', ...settings]);
    expect(released).toMatchObject({ code: 0 });
    const wrong = await cybermesh(['panic', topology, '--for', '2d', ...settings]);
    expect(wrong.code).toBe(2);
  });

  test('a start without the program is refused by name, with what to do', async () => {
    const before = process.env.PATH;
    const view = {
      file: '',
      node: { name: 'x', dataDir: folder.path },
      genesis: { create: false, file: '', sha256: '' },
      database: { url: '' },
      sections: {},
      actors: [
        {
          path: 'enforcer',
          name: 'enforcer',
          actor: 'enforcer',
          branch: [],
          config: config.parse({ backend: 'nftables', netns: world.victim.name }),
          thread: 'enforcer',
        },
      ],
    };
    expect(await prepare(view)).toEqual({ ok: true, value: {} });
    process.env.PATH = folder.path;
    try {
      const refused = await prepare(view);
      expect(refused).toMatchObject({ ok: false });
      expect(JSON.stringify(refused)).toMatch(/missing-program.*apt-get install/);
    } finally {
      process.env.PATH = before;
    }
  });
});
