/** Feedback bases its proposals only on what an agent reports when it withdraws a harmful policy. */
import { expect, test } from 'vitest';
import {
  applied,
  failed,
  NO_PACKETS,
  type PolicyEffect,
} from '#actors/enforcer/backends/backend.ts';
import { config } from '#actors/enforcer/config.ts';
import { type Commands, createCore, type Self } from '#actors/enforcer/core.ts';
import { approve } from '#actors/enforcer/guardrails/approvals.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { crypto } from '#native/crypto.ts';
import { HARMS_CLIENTS } from '#proto/ack-codes.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { recorder } from '#runtime/recorder.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, genesis, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);
const harm = { knownPackets: 5000, collateralPackets: 5000, strangersPerS: undefined };
const found = {
  ...{ missing: [], foreign: 0, outcomes: [], packets: NO_PACKETS },
  ...{ effects: new Map([[policy.policyId, harm]]), isEqual: true, fault: undefined },
};

test('the acknowledgement of a policy that hurt clients names its incident', async () => {
  const agent = await home.begin();
  await agent.receive(updateOf(policy));
  await agent.tell({ kind: 'reconciled', desired: [], found });
  expect(decodeAck(agent.published.at(-1)!)).toMatchObject({
    value: { errorCode: HARMS_CLIENTS, sourceEventId: policy.state.anomaly },
  });
});

test.each(['EMFILE', 'EIO'] as const)(
  'an approved policy is not taken back while the file of approvals gives %s',
  async (code) => {
    const agent = await home.begin();
    const approved = { id: policy.policyId, untilMs: policy.state.expiresMs, held: 'why' };
    approve(home.path, [approved], 'somebody', '', home.nowMs);
    await agent.tell({ kind: 'tick' });
    await agent.receive(updateOf(policy));
    await shortOfFiles('approvals.json', () => agent.tell({ kind: 'tick' }), code);
    await agent.tell({ kind: 'reconciled', desired: [], found });
    expect(agent.acks()).toEqual(['applied']);
  },
);

test('a policy that is removed still shows how many packets of known clients it stopped', async () => {
  const agent = await home.begin();
  await agent.receive(updateOf(policy));
  await agent.tell({ kind: 'reconciled', desired: [], found });
  await agent.receive(updateOf({ ...policy, ...policy.removed }, { action: 'remove' }));
  expect(await viewsOf(agent)).toMatchObject([{ status: 'removed', knownPackets: 5000 }]);
});

/** An agent with one derived limit in force, whose writes to the firewall end only when the test says so. */
const withSlowFirewall = (more: Partial<Entry> = {}) => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>();
  const limit = entryOf({ action: 'rate_limit', target: { ips: ['192.0.2.7'] }, ttlMs: 3_600_000 });
  const entry: Entry = { ...limit, status: 'applied', anomaly: 'anomaly-1', ...more };
  let atMs = Math.max(entry.committedMs, genesis.timeMs);
  Object.assign(entry, { committedMs: atMs, expiresMs: atMs + 3_600_000 });
  const tell = (message: Self): void => core.step(state, message, fx, atMs);
  const open = (): void =>
    tell({
      ...{ kind: 'opened', genesis, committee: genesisCommittee(genesis, crypto) },
      ...{ pair: keys.enforcer, entries: [entry], acks: [], admitted: [], host: NO_HOST },
      ...{ positions: [0], sinceMs: atMs },
    });
  open();
  const read = (effect: Partial<PolicyEffect>, afterMs = 0): void => {
    atMs += afterMs;
    const nothing = { knownPackets: 0, collateralPackets: 0, strangersPerS: undefined };
    const effects = new Map([[entry.id, { ...nothing, ...effect }]]);
    tell({ kind: 'reconciled', desired: [entry], found: { ...found, effects } });
  };
  const finishWrites = (): void => {
    for (const { argument } of fx.take().filter(({ command }) => command === 'enforce')) {
      const batch = argument as Commands['enforce'];
      const outcomes = [...batch.apply, ...batch.remove].map((one) => applied(one));
      tell({ kind: 'enforced', batch, outcomes });
    }
  };
  const approveIt = (): void => tell({ kind: 'approved', by: new Map([[entry.id, 'somebody']]) });
  return { entry, tell, open, read, finishWrites, approveIt };
};

test('a limit that is taken back while its return is being written stays held', () => {
  const { entry, read, finishWrites } = withSlowFirewall({ isReleased: true });
  read({ strangersPerS: 2000 });
  read(harm);
  finishWrites();
  expect(entry).toMatchObject({ status: 'held', reason: expect.stringContaining(HARMS_CLIENTS) });
});

test('a policy that is approved while it is being taken back comes into force again', () => {
  const { entry, read, finishWrites, approveIt } = withSlowFirewall();
  read(harm);
  approveIt();
  finishWrites();
  expect(entry).toMatchObject({ status: 'applied', endedAtMs: 0 });
});

const UNREAD = { ...found, effects: new Map() };
type SlowAgent = ReturnType<typeof withSlowFirewall>;
const [QUIET, IDLE_MS] = [{ strangersPerS: 0 }, config.parse({}).idleLimitMs];

test.each<readonly [string, (agent: SlowAgent) => void]>([
  ['its rules were missing', ({ read }) => read({ strangersPerS: undefined })],
  [
    'it had failed',
    ({ entry, tell }) => {
      for (const outcome of [failed(entry, { code: 'panic', reason: '' }), applied(entry)]) {
        tell({ kind: 'reconciled', desired: [entry], found: { ...UNREAD, outcomes: [outcome] } });
      }
    },
  ],
  ['the agent was down', ({ open }) => open()],
])('a limit is not released for the time in which %s', (_, interrupt) => {
  const agent = withSlowFirewall();
  agent.read(QUIET);
  interrupt(agent);
  agent.read(QUIET, IDLE_MS);
  expect(agent.entry.isReleased).not.toBe(true);
  agent.read(QUIET, IDLE_MS);
  expect(agent.entry.isReleased).toBe(true);
});
