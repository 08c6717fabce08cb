/** When the agent compares the firewall with its policies, and what it does first. */
import { expect, test } from 'vitest';
import { type Applied, failed, NO_PACKETS } from '#actors/enforcer/backends/backend.ts';
import { noopBackend } from '#actors/enforcer/backends/noop.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import { config } from '#actors/enforcer/config.ts';
import { type Commands, createCore, type Self } from '#actors/enforcer/core.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { crypto } from '#native/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { recorder } from '#runtime/recorder.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';
import { committedPolicy, genesis, updateOf } from '../policies.ts';

const APART_MS = 2000;

test('a policy that fails every two seconds does not put off the comparison', () => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  state.signer = { pair: keys.enforcer, instance: 'agent', crypto };
  const fx = recorder<Self, Commands>();
  const nothing = { remove: [], renewed: [], held: [], refused: [], admitted: [], positions: [] };
  let dueMs = Number.POSITIVE_INFINITY;
  const comparedMs: number[] = [];
  for (let atMs = 0; atMs < 20_000; atMs += APART_MS) {
    if (dueMs <= atMs) {
      comparedMs.push(dueMs);
      core.step(state, { kind: 'reconcile' }, fx, atMs);
    }
    const entry = entryOf({ action: 'rate_limit', target: { ips: ['192.0.2.7'] } });
    const batch = { ...nothing, apply: [entry], sinceMs: atMs };
    const outcomes = [failed(entry, { code: 'not-enforceable', reason: 'no limits here' })];
    core.step(state, { kind: 'enforced', batch, outcomes }, fx, atMs);
    // A timer replaces the pending one with the same key.
    const timer = fx.take().findLast(({ key }) => key === 'reconcile');
    if (timer !== undefined) dueMs = atMs + Number(timer.delayMs);
  }
  expect(comparedMs).toEqual([5000, 11_000, 17_000]);
});

test('a policy that has expired since the last tick is not taken for a foreign change', async () => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  const entry = { ...entryOf({ target: { ips: ['192.0.2.7'] } }), status: 'applied' as const };
  state.registry.entries.set(entry.id, entry);
  const backend = noopBackend();
  await backend.restore([entry], entry.committedMs);
  const fx = recorder<Self, Commands>();
  const atMs = entry.expiresMs;
  core.step(state, { kind: 'reconcile' }, fx, atMs);
  const found: unknown[] = [];
  for (const { command, argument } of fx.take()) {
    if (command === 'enforce') {
      const ended = (argument as Commands['enforce']).remove.map(({ id }) => id);
      await backend.change([], ended, atMs);
    } else if (command === 'reconcile') {
      found.push(await reconcile(backend, argument as Commands['reconcile'], () => atMs));
    }
  }
  expect(found).toMatchObject([{ foreign: 0, isEqual: true }]);
});

const id = 'policy';
const inForce = (reason: string): Applied => ({ id, ok: true, reason });
const fails = (code: string, reason: string): Applied => ({ id, ok: false, code, reason });

/** Returns the reasons in the agent's acks when reconciliations have these outcomes for a stored policy. */
const reasonsSaid = (outcomes: readonly Applied[], stored: Partial<Entry> = {}) => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  state.signer = { pair: keys.enforcer, instance: 'agent', crypto };
  const entry = { ...entryOf({ target: { ips: ['192.0.2.7'] } }), id, ...stored };
  state.registry.entries.set(id, entry);
  const fx = recorder<Self, Commands>();
  const nothing = { missing: [], foreign: 0, packets: NO_PACKETS, effects: new Map() };
  for (const outcome of outcomes) {
    const found = { ...nothing, outcomes: [outcome], isEqual: false, fault: undefined };
    core.step(state, { kind: 'reconciled', desired: [entry], found }, fx, entry.committedMs);
  }
  const saves = fx.take().filter(({ command }) => command === 'save');
  const acks = saves.flatMap(({ argument }) => (argument as Commands['save']).acks);
  const reasons = acks
    .map(({ bytes }) => decodeAck(bytes))
    .map((ack) => ack.ok && ack.value.reason);
  expect(entry.reason).toBe(reasons.at(-1) ?? stored.reason);
  return reasons;
};

test.each([
  ['a real backend replaces noop', [inForce('noop'), inForce(''), inForce('')], ['noop', '']],
  ['noop replaces a real backend', [inForce(''), inForce('noop')], ['', 'noop']],
  [
    'the firewall refuses it after the brake',
    [fails('panic', 'by ada'), fails('rejected', 'line 3'), fails('rejected', 'line 4')],
    ['by ada', 'line 3'],
  ],
  [
    'the brake is extended',
    [fails('panic', 'until 9'), fails('panic', 'until 10'), fails('panic', 'until 10')],
    ['until 9', 'until 10'],
  ],
])('a policy is acknowledged and saved once more when %s', (_, outcomes, reasons) => {
  expect(reasonsSaid(outcomes)).toEqual(reasons);
});

test('a newer proof that arrives while a real backend replaces noop does not leave the policy listed as noop', () => {
  const policy = committedPolicy();
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>();
  const tell = (message: Self): void => core.step(state, message, fx, policy.state.committedMs);
  const receive = (commitProof: Uint8Array, offset: number): Commands['enforce'] => {
    const value = updateOf(policy, { commitProof });
    const record = { partition: 0, offset, timestampMs: 0, key: '', headers: {}, value };
    const fetched = { records: encodeRecords([record]), positions: [offset + 1] };
    tell({ kind: 'fetched', result: { ok: true, value: { outcome: 'ok', ...fetched } } });
    return fx.take().find(({ command }) => command === 'enforce')!.argument as Commands['enforce'];
  };
  const open = (entries: readonly Entry[]): void => {
    const disk = { entries, acks: [], admitted: [], positions: [0], sinceMs: 0 };
    const chain = { genesis, committee: genesisCommittee(genesis, crypto) };
    tell({ kind: 'opened', pair: keys.enforcer, host: NO_HOST, ...chain, ...disk });
  };
  open([]);
  const batch = receive(policy.proof, 0);
  tell({ kind: 'enforced', batch, outcomes: [inForce('noop')] });
  tell({ kind: 'saved', positions: batch.positions, acks: [] });
  open(batch.apply);
  expect(receive(policy.later, 1).renewed).toHaveLength(1);
  const nothing = { missing: [], foreign: 0, packets: NO_PACKETS, effects: new Map() };
  const found = { ...nothing, outcomes: [inForce('')], isEqual: false, fault: undefined };
  tell({ kind: 'reconciled', desired: batch.apply, found });
  expect([...state.registry.entries.values()]).toMatchObject([{ status: 'applied', reason: '' }]);
});

test('an overloaded backend that fails in changing ways does not have its policies acknowledged at every retry', () => {
  const codes = ['panic', 'too-busy', 'timed-out', 'too-busy', 'rejected', 'timed-out', 'rejected'];
  const outcomes = codes.map((code) => fails(code, code));
  expect(reasonsSaid(outcomes)).toEqual(['panic', 'too-busy', 'rejected']);
});

test('a failure that an earlier release stored without its code is acknowledged again only if it changes', () => {
  const stored = { status: 'failed', reason: 'switched off' } as const;
  expect(reasonsSaid([fails('kill-switch', stored.reason)], stored)).toEqual([]);
  expect(reasonsSaid([fails('timed-out', 'late')], stored)).toEqual(['late']);
});

test('the retry of a failed policy does not change what is said of the others', async () => {
  const backend = noopBackend();
  const block = entryOf({ target: { ips: ['192.0.2.7'] } });
  await backend.restore([block], block.committedMs);
  const desired = [
    { ...block, status: 'applied' as const, reason: 'noop' },
    { ...block, id, status: 'failed' as const },
  ];
  const { outcomes } = await reconcile(backend, desired, () => block.committedMs);
  expect(outcomes.map(({ reason }) => reason)).toEqual(['noop', 'noop']);
});

test.each([
  ['rate_limit', 900_000, 60_000],
  ['rate_limit', 30_000, 30_000],
  ['drop', 900_000, 900_000],
] as const)(
  'with a %s in force and a reconcileMs of %i, the firewall is read again after %i ms',
  (action, reconcileMs, delayMs) => {
    const core = createCore(crypto);
    const state = core.init(config.parse({ reconcileMs }));
    const entry = entryOf({ action, target: { ips: ['192.0.2.7'] } });
    state.registry.entries.set(entry.id, { ...entry, status: 'applied' });
    const fx = recorder<Self, Commands>();
    core.step(state, { kind: 'reconcile' }, fx, entry.committedMs);
    expect(fx.take().findLast(({ key }) => key === 'reconcile')).toMatchObject({ delayMs });
  },
);
