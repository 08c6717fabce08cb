/** When the emergency brake is pulled, the agent stops enforcing at once and reports it. It resumes on release. */
import fs, { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { z } from 'zod';
import { NO_PACKETS } from '#actors/enforcer/backends/backend.ts';
import { brakeCommands, brakeReader } from '#actors/enforcer/brake/commands.ts';
import { auditFile, engageBrake, readBrake } from '#actors/enforcer/brake/file.ts';
import { config } from '#actors/enforcer/config.ts';
import { createCore } from '#actors/enforcer/core.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import type { Commands, Self } from '#actors/enforcer/state.ts';
import { crypto, writeKeyPair } from '#native/crypto.ts';
import { parseIp } from '#proto/ip.ts';
import { recorder } from '#runtime/recorder.ts';
import { portOf } from '#test/kit/chain/executor-host.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Agent, agentIn } from '../../../integration/firewall/agent.ts';
import { viewsOf } from '../agents.ts';
import { committedPolicy, genesis, updateOf } from '../policies.ts';

const policy = committedPolicy();
let folder: ReturnType<typeof temporaryFolder>;
let nowMs: number;
const begin = (settings: z.input<typeof config> = {}): Promise<Agent> =>
  agentIn({
    dataDir: folder.path,
    genesis,
    keyFile: path.join(folder.path, 'agent.pem'),
    netns: '',
    now: () => nowMs,
    settings: { backend: 'noop', ...settings },
  });
beforeEach(() => {
  folder = temporaryFolder();
  writeKeyPair(path.join(folder.path, 'agent.pem'));
  nowMs = policy.state.committedMs + 100;
});
afterEach(() => folder.remove());

type Of<K extends Self['kind']> = Extract<Self, { kind: K }>;
const to = 0 as unknown as Of<'brake'>['replyTo'];
const pull: Self = { kind: 'brake', lastsS: 60, by: 'somebody', reason: 'lockout', replyTo: to };
const release: Self = { kind: 'release', by: 'somebody else', replyTo: to };
const shown = async (agent: Agent) => {
  await agent.tell({ kind: 'summary', replyTo: to as never });
  const [answer] = agent.replies() as readonly { readonly json: Uint8Array }[];
  return JSON.parse(new TextDecoder().decode(answer?.json));
};

test('pulled, nothing is enforced from the answer on; released, what is committed comes back', async () => {
  const agent = await begin();
  await agent.receive(updateOf(policy));
  expect(agent.acks()).toEqual(['applied']);
  await agent.tell(pull);
  expect(agent.replies()).toEqual([{ outcome: 'done', text: '' }]);
  expect(agent.acks()).toEqual(['failed panic']);
  const untilMs = nowMs + 60_000;
  expect(await shown(agent)).toMatchObject({
    ...{ coverage: 0, byStatus: { failed: 1 } },
    brake: { code: 'panic', by: 'somebody', sinceMs: nowMs, untilMs },
  });
  // The agent writes the same file as the `panic` command, so the command can release this brake too.
  expect(readBrake(folder.path, nowMs)).toMatchObject({
    by: 'somebody',
    reason: 'lockout',
    untilMs,
  });
  await agent.tell(release);
  expect(agent.replies()).toEqual([{ outcome: 'done', text: '' }]);
  expect(agent.acks()).toEqual(['applied']);
  // Coverage is complete again only after the next reconciliation has found the restored policy.
  await agent.tell({ kind: 'reconcile' });
  expect(await shown(agent)).toMatchObject({ coverage: 1, brake: null });
  const events = readFileSync(auditFile(folder.path), 'utf8').trim().split('\n');
  expect(events.map((one) => JSON.parse(one))).toMatchObject([
    { event: 'panic', by: 'somebody', reason: 'lockout', untilMs },
    { event: 'clear', backend: 'noop', error: null },
    { event: 'end', by: 'somebody else' },
  ]);
  await agent.close();
});

test('what arrives under the brake cuts off no more peers after it than it would have without', async () => {
  const agent = await begin();
  const peers = Array.from({ length: 20 }, (_, k) => `198.51.100.${k + 1}`);
  const host = { ...NO_HOST, peers: peers.map((peer) => parseIp(peer)!) };
  await agent.tell({ kind: 'surveyed', host });
  await agent.tell(pull);
  for (const peer of peers.slice(0, 12)) await agent.receive(updateOf(committedPolicy(peer)));
  await agent.tell(release);
  agent.replies();
  expect((await shown(agent)).byStatus).toEqual({ applied: 10, held: 2 });
  await agent.close();
});

test('a pulled brake ends by itself when its time is over', async () => {
  const agent = await begin();
  await agent.receive(updateOf(policy));
  await agent.tell(pull);
  nowMs += 59_999;
  await agent.tell({ kind: 'tick' });
  expect(agent.acks()).toEqual(['applied', 'failed panic']);
  nowMs += 1;
  await agent.tell({ kind: 'tick' });
  expect(agent.acks()).toEqual(['applied']);
  await agent.close();
});

test('a brake of the command line is shown and released like any other', async () => {
  const agent = await begin();
  const panic = { atMs: nowMs, untilMs: nowMs + 5000, by: 'root', reason: 'x' };
  engageBrake(folder.path, panic);
  await agent.tell({ kind: 'tick' });
  expect(await shown(agent)).toMatchObject({ brake: { by: 'root', untilMs: nowMs + 5000 } });
  await agent.tell(release);
  expect(agent.replies()).toEqual([{ outcome: 'done', text: '' }]);
  expect(await shown(agent)).toMatchObject({ brake: null });
  await agent.close();
});

test('the switch in the topology is stronger than a release, which says so', async () => {
  const agent = await begin({ killSwitch: true });
  await agent.tell(release);
  const text = 'killSwitch is set in the topology';
  expect(agent.replies()).toEqual([{ outcome: 'in-topology', text }]);
  await agent.tell({ kind: 'tick' });
  expect(await shown(agent)).toMatchObject({ brake: { code: 'kill-switch', untilMs: null } });
  await agent.close();
});

test('where nobody can write down who it was the brake holds all the same, and the answer says why', async () => {
  const agent = await begin();
  await agent.receive(updateOf(policy));
  mkdirSync(auditFile(folder.path));
  await agent.tell(pull);
  expect(agent.replies()).toMatchObject([
    {
      outcome: 'done',
      text: expect.stringMatching(/it could not be recorded who did this: EISDIR/),
    },
  ]);
  expect(agent.acks()).toEqual(['applied', 'failed panic']);
  expect(await shown(agent)).toMatchObject({ coverage: 0, brake: { by: 'somebody' } });
  await agent.close();
});

test('what cannot be taken away at once is said, and stands in the audit log', async () => {
  const said: Self[] = [];
  const node = { dataDir: folder.path } as never;
  const { engageBrake: pulled } = brakeCommands(config.parse({}), {
    ...{ node, path: 'enforcer', now: () => nowMs, brake: () => undefined },
    clear: async () => ({ code: 'rejected', reason: 'nft: busy' }),
    deliver: (message) => void said.push(message),
  });
  await pulled({ lastsMs: 1000, by: 'x', reason: 'y', replyTo: to });
  expect(said).toMatchObject([
    {
      kind: 'brakeAnswered',
      outcome: 'failed',
      text: expect.stringMatching(/engaged.*\(rejected: nft: busy\)/),
    },
  ]);
  const events = readFileSync(auditFile(folder.path), 'utf8');
  expect(events).toMatch(/"event":"clear".*"agent":"enforcer".*"reason":"nft: busy"/);
});

test('a brake file that nobody can read holds until somebody ends it, and is shown so', async () => {
  const agent = await begin();
  writeFileSync(path.join(folder.path, 'panic.json'), 'stop!');
  await agent.tell({ kind: 'tick' });
  expect(await shown(agent)).toMatchObject({ brake: { by: 'unknown', untilMs: null } });
  await agent.tell(release);
  expect(agent.replies()).toEqual([{ outcome: 'done', text: '' }]);
  expect(await shown(agent)).toMatchObject({ brake: null });
  await agent.close();
});

test('two who pull the brake at the same moment both succeed, and it has the end that one gave', () => {
  const orderOf = (by: string) => ({ atMs: nowMs, untilMs: nowMs + 1000, by, reason: '' });
  // The second pulls while the first waits for the disk.
  const sync = vi.spyOn(fs, 'fsyncSync').mockImplementationOnce(() => {
    engageBrake(folder.path, orderOf('bob'));
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    sync.mockRestore();
    syncBuiltinESMExports();
  });
  engageBrake(folder.path, orderOf('anna'));
  expect(readBrake(folder.path, nowMs)).toEqual(orderOf('anna'));
  expect(fs.readdirSync(folder.path).filter((name) => name.startsWith('panic.json'))).toHaveLength(
    1,
  );
});

test.each([
  ['no brake file', () => {}],
  [
    'the file of a brake that is over',
    () => engageBrake(folder.path, { atMs: 0, untilMs: nowMs, by: 'root', reason: '' }),
  ],
])('an agent that can open no file goes on enforcing, with %s', async (_, prepare) => {
  prepare();
  const agent = await begin();
  await agent.receive(updateOf(policy));
  await shortOfFiles(folder.path, () => agent.tell({ kind: 'tick' }));
  expect(agent.acks()).toEqual(['applied']);
  // A brake that is pulled meanwhile holds, although its file cannot be read.
  engageBrake(folder.path, { atMs: nowMs, untilMs: nowMs + 5000, by: 'root', reason: '' });
  await shortOfFiles(folder.path, () => agent.tell({ kind: 'tick' }));
  expect(agent.acks()).toEqual(['failed panic']);
  await agent.close();
});

test('under the brake, a removal is not confirmed while the rules cannot be removed', async () => {
  const kubernetes = {
    kubeconfig: path.join(folder.path, 'missing'),
    namespaces: ['shop'],
    clusterNetworks: ['10.0.0.0/8'],
  };
  const agent = await begin({ killSwitch: true, backend: 'kubernetes', kubernetes });
  await agent.receive(updateOf(policy));
  await agent.receive(updateOf({ ...policy, ...policy.removed }, { action: 'remove' }));
  expect(agent.acks()).toEqual(['failed kill-switch', 'failed bad-kubeconfig']);
  expect(await viewsOf(agent)).toMatchObject([{ reason: expect.stringMatching(/^not removed/) }]);
  await agent.close();
});

test.each([
  ['fails from then on', false],
  ['was failing before', true],
])('with a firewall that %s, the log ends by saying that rules may remain', (_, wasFailing) => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>(true);
  const found = {
    ...{ missing: [], foreign: 0, outcomes: [], packets: NO_PACKETS, effects: new Map() },
    ...{ isEqual: false, fault: { code: 'timed-out', reason: 'nft hangs' } as const },
  };
  const failed: Self = { kind: 'reconciled', desired: [], found };
  const why = brakeReader({ killSwitch: true }, portOf<Self>(folder.path, genesis, []))();
  if (wasFailing) core.step(state, failed, fx, nowMs);
  core.step(state, { kind: 'brakeChanged', why }, fx, nowMs);
  core.step(state, failed, fx, nowMs);
  expect(fx.take().findLast(({ effect }) => effect === 'log')).toMatchObject({
    text: expect.stringContaining('the brake is engaged, but rules may still be in force'),
  });
});
