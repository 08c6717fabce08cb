/** Senders that an operator has allowed, or that `neverBlock` lists, are exempt from a rate limit on their destination. */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import { engageBrake, releaseBrake } from '#actors/enforcer/brake/file.ts';
import { writeKeyPair } from '#native/crypto.ts';
import { defaultNeverBlock } from '#proto/genesis.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { policyTx } from '#test/kit/chain/messages.ts';
import {
  arrivals,
  attackers,
  give,
  type Namespace,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { provenBlock, updateOf } from '../../actors/enforcer/policies.ts';
import { type Agent, agentIn } from './agent.ts';
import { bring, entryOf, hasIptables, KINDS } from './backends.ts';
import { inTime } from './in-time.ts';

const PORT = 8080;
/** What is sent to this port leaves with the source port of NTP, like an answer that nobody asked for. */
const REFLECTED = 9090;
const SENT = 12;
const criteria = { attempts_per_window: 3, window_s: 3600 };
const GATEWAY = { 4: '10.77.0.254', 6: 'fd77::fe' } as const;
const LINK_LOCAL = '169.254.7.7';
const FAMILIES = [4, 6] as const;
/** The host numbers of the sender's addresses. */
const [PARTNER, STRANGER, OF_AGENT, OF_GENESIS] = [1, 2, 4, 8];
const both = (host: number): string[] => FAMILIES.map((family) => attackers(family, host));

const genesis = testGenesis({}, [...defaultNeverBlock, '10.77.0.8/32', 'fd77::8/128']);
const chain = chainOf(genesis);
let counter = 0;
const order = (over: Partial<PolicyRule>) =>
  provenBlock(chain, policyTx(over, { counter: ++counter }));
const partner = { policy_id: 'partner', target: { ips: both(PARTNER) } };
const allowance = order({ ...partner, action: 'allow' });
const LIMITED = [VICTIM[4], VICTIM[6], GATEWAY[4], GATEWAY[6]];
const limit = order({
  ...{ policy_id: 'limit', action: 'rate_limit', criteria },
  target: { ips: LIMITED, direction: 'ingress' },
});
const removal = updateOf(order({ ...partner, action: 'remove' }), { action: 'remove' });

describe.skipIf(!hasIptables)('(needs root and ip and nft and iptables and ipset and ping)', () => {
  let world: Scene;
  let gateway: Namespace;
  let folder: ReturnType<typeof temporaryFolder>;
  beforeAll(async () => {
    world = await scene([PORT, REFLECTED], { gateway: true });
    gateway = world.gateway!;
    for (const port of [PORT, REFLECTED]) await gateway.ask({ op: 'listen', port });
    give(world.attacker, 'wire', `${LINK_LOCAL}/16`);
    gateway.configure('route add 169.254.0.0/16 dev outside');
    const chain = `chain outbound { type filter hook output priority 0; udp dport ${REFLECTED} udp sport set 123; }`;
    world.attacker.exec('nft', `table inet reflector { ${chain}; }`);
    // Neighbour discovery must finish before packets are counted.
    await vi.waitUntil(async () => (await fate(PARTNER)) === 'passes', PATIENCE_MS);
  });
  afterAll(() => world?.remove());
  beforeEach(() => {
    folder = temporaryFolder();
    writeKeyPair(path.join(folder.path, 'agent.pem'));
  });
  afterEach(() => folder.remove());

  const fateOf = (arrived: number): string => {
    if (arrived === SENT) return 'passes';
    return arrived <= criteria.attempts_per_window ? 'limited' : `${arrived} arrived`;
  };
  const forwarded = async (from: string, port = PORT): Promise<string> => {
    const flow = { from, to: VICTIM[from.includes(':') ? 6 : 4], port };
    return fateOf(await arrivals(world.attacker, world.victim, flow, SENT));
  };
  const received = async (from: string, port = PORT): Promise<string> => {
    const flow = { from, to: GATEWAY[from.includes(':') ? 6 : 4], port };
    return fateOf(await arrivals(world.attacker, gateway, flow, SENT));
  };
  /** Probes over IPv4 and IPv6, to the gateway and through it. Returns the distinct outcomes, so one word if all agree. */
  const fate = async (host: number, port = PORT): Promise<string> => {
    const ways = both(host).flatMap((from) => [received(from, port), forwarded(from, port)]);
    return [...new Set(await Promise.all(ways))].join();
  };

  describe.each(KINDS)('$name', ({ name, backend: backendIn, lateMs }) => {
    const offsetMs = limit.state.committedMs - Date.now();
    const now = () => Date.now() + offsetMs;
    const begin = (): Promise<Agent> =>
      agentIn({
        ...{ dataDir: folder.path, genesis, netns: gateway.name, now },
        keyFile: path.join(folder.path, 'agent.pem'),
        settings: {
          backend: name as 'nftables' | 'iptables',
          neverBlock: ['10.77.0.4/31', 'fd77::4'],
        },
      });
    const lose = (): string =>
      name === 'nftables'
        ? gateway.exec('nft', 'flush set inet cybermesh in4_allow_net')
        : gateway.exec('ipset', 'flush', 'cybermesh_i4a_net');
    afterEach(() => backendIn(gateway).clear());

    test('an allowed partner and neverBlock pass a limit, after a restart, a repair and the brake, too', async () => {
      let agent = await begin();
      const fates = () =>
        Promise.all([PARTNER, OF_AGENT, OF_GENESIS, STRANGER].map((host) => fate(host)));
      const exempt = ['passes', 'passes', 'passes', 'limited'];
      try {
        await agent.receive(updateOf(allowance), updateOf(limit));
        expect(agent.acks()).toEqual(['applied', 'applied']);
        expect(await fates()).toEqual(exempt);
        expect(await fate(PARTNER, REFLECTED)).toBe('passes');
        expect(await fate(3, REFLECTED)).toBe('limited');
        // Link-local addresses are not exempt. Every genesis protects them, so any attacker would know to spoof one.
        expect(await received(LINK_LOCAL)).toBe('limited');

        await agent.close();
        agent = await begin();
        expect(await fates()).toEqual(exempt);

        engageBrake(folder.path, { atMs: now(), untilMs: now() + 60_000, by: 'test', reason: '' });
        await agent.tell({ kind: 'tick' });
        expect(await fate(STRANGER)).toBe('passes');
        releaseBrake(folder.path, 'test', now());
        await agent.tell({ kind: 'tick' });
        expect(await fates()).toEqual(exempt);

        await agent.receive(removal);
        expect(await fates()).toEqual(['limited', ...exempt.slice(1)]);

        // No policy is missing now, only what neverBlock names.
        lose();
        expect(await received(attackers(4, OF_AGENT))).toBe('limited');
        await agent.tell({ kind: 'reconcile' });
        expect(await fates()).toEqual(['limited', ...exempt.slice(1)]);
      } finally {
        await agent.close();
      }
    });

    test('the kernel ends an allowance by itself, and keeps what neverBlock names within it', () =>
      inTime(1500, async (ttlMs, within) => {
        const backend = backendIn(gateway, ['10.77.0.4/32', 'fd77::4/128']);
        const cidrs = ['10.77.0.0/29', 'fd77::/125'];
        // Without a direction, a gateway limits the same packets a second time on their way out.
        const limited = entryOf({ action: 'rate_limit', target: { ips: LIMITED }, criteria });
        const allowed = entryOf({ action: 'allow', target: { cidrs }, ttlMs });
        await backend.restore([limited, allowed], Date.now());
        const writtenMs = Date.now();
        expect(await within(allowed.expiresMs, () => fate(PARTNER))).toBe('passes');
        await pause(writtenMs + ttlMs + lateMs - Date.now());
        expect(await Promise.all([fate(PARTNER), fate(OF_AGENT)])).toEqual(['limited', 'passes']);
      }));

    test('exempt packets are no attack to a limit, and rules of others and the SYN proxy still apply', async () => {
      const backend = backendIn(gateway, ['10.77.0.4/32', 'fd77::4/128']);
      const limitOf = (ip: string, protocol: string) =>
        entryOf({
          ...{ action: 'rate_limit', criteria },
          target: { ips: [ip], protocols: [protocol], ports: [PORT], direction: 'ingress' },
        });
      const limits = [
        limitOf(GATEWAY[4], 'udp'),
        { ...limitOf(VICTIM[6], 'udp'), isReleased: true },
      ];
      await bring(backend, ...limits, limitOf(GATEWAY[6], 'tcp'));
      expect(await fate(OF_AGENT)).toBe('passes');
      const census = await backend.inspect(Date.now());
      if (!census.ok) throw new Error(census.error.reason);
      expect(limits.map(({ id }) => census.value.effects.get(id)?.strangersPerS)).toEqual([0, 0]);

      const cookies = (): number => {
        const [, ...processors] = gateway.exec('cat', '/proc/net/stat/synproxy').trim().split('\n');
        return processors.reduce((sum, line) => sum + Number.parseInt(line.split('\t')[1]!, 16), 0);
      };
      const before = cookies();
      const flow = { from: attackers(6, OF_AGENT), to: GATEWAY[6], port: PORT };
      expect(await world.attacker.ask({ op: 'tcp', ...flow, timeoutMs: 5000 })).toBe('open');
      expect(cookies()).toBeGreaterThan(before);

      const theirs = ['INPUT', '-s', attackers(4, OF_AGENT), '-j', 'DROP'];
      gateway.exec('iptables', '-A', ...theirs);
      const dropped = await received(attackers(4, OF_AGENT));
      gateway.exec('iptables', '-D', ...theirs);
      expect(dropped).toBe('limited');
    });

    test.each([false, true])(
      'a reflection flood is an attack to a limit (released: %s)',
      async (isReleased) => {
        const backend = backendIn(gateway);
        const limits = LIMITED.map((ip) => ({
          ...entryOf({
            action: 'rate_limit',
            criteria,
            target: { ips: [ip], direction: 'ingress' },
          }),
          isReleased,
        }));
        await bring(backend, ...limits);
        expect(await fate(3, REFLECTED)).toBe(isReleased ? 'passes' : 'limited');
        const census = await backend.inspect(Date.now());
        if (!census.ok) throw new Error(census.error.reason);
        for (const { id } of limits)
          expect(census.value.effects.get(id)?.strangersPerS).toBeGreaterThan(0);
      },
    );

    test.each([
      ['the same victim', [GATEWAY[4], GATEWAY[6], VICTIM[4], VICTIM[6]]],
      ['a sender', both(STRANGER)],
    ])('a limit on a victim does not lift a harsher one on %s', async (_, ips) => {
      const mild = entryOf({
        action: 'rate_limit',
        target: { ips: LIMITED, protocols: ['udp'], direction: 'ingress' },
      });
      const target = { ips, direction: 'ingress' } as const;
      await bring(backendIn(gateway), mild, entryOf({ action: 'rate_limit', criteria, target }));
      expect(await fate(STRANGER)).toBe('limited');
    });

    test('a limit on a sender meters its packets to a victim whose limit has the same rate', async () => {
      const backend = backendIn(gateway);
      const limitOf = (target: PolicyRule['target']) =>
        entryOf({ action: 'rate_limit', target: { ...target, direction: 'ingress' } });
      const onSender = limitOf({ ips: both(STRANGER) });
      await bring(backend, limitOf({ ips: LIMITED, protocols: ['udp'] }), onSender);
      await fate(STRANGER);
      const census = await backend.inspect(Date.now());
      expect(census.ok && census.value.effects.get(onSender.id)?.strangersPerS).toBeGreaterThan(0);
    });

    test('the firewall takes the widest networks and the ends of both families', async () => {
      const edges = ['0.0.0.0/32', '255.255.255.255/32', '::/80', 'ff00::/8'];
      for (const exempt of [['0.0.0.0/0', '::/0'], edges]) {
        const backend = backendIn(gateway, exempt);
        const entries = [entryOf({ action: 'allow', target: { ips: both(PARTNER) } })];
        expect(await backend.restore(entries, Date.now())).toMatchObject([{ ok: true }]);
        expect(await reconcile(backend, entries, Date.now)).toMatchObject({ isEqual: true });
      }
    });
  });
});
