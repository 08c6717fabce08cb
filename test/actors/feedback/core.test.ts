import { beforeEach, expect, test, vi } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { createCore } from '#actors/feedback/core.ts';
import type { Commands, HeardTopic, Self } from '#actors/feedback/state.ts';
import { crypto } from '#native/crypto.ts';
import { INVALID_PROOF } from '#proto/ack-codes.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { holds } from '#proto/lru.ts';
import { err, ok } from '#proto/result.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';
import {
  ackAt,
  anomaly,
  anomalyWith,
  commit,
  enforcer,
  genesis,
  id,
  key,
  policy,
  validators,
  verdict,
} from './signed-messages.ts';
import { NOTHING_STORED } from './stores.ts';

const core = createCore(crypto);
const { node } = NOTHING_STORED;
const began = (settings: object = {}, timeMs = genesis.timeMs) => {
  const state = core.init(config.parse(settings));
  const fx = recorder<Self, Commands>(true);
  core.step(state, { kind: 'opened', genesis: { ...genesis, timeMs }, ...NOTHING_STORED }, fx, 0);
  return { state, fx, said: fx.take() };
};
let { state, fx } = began();
let offset = 0;
beforeEach(() => {
  ({ state, fx } = began());
  offset = 0;
});
const hear = (topic: HeardTopic, values: readonly Uint8Array[], timestampMs = 5): void => {
  const records = values.map((value) => {
    const place = { partition: 0, offset: offset++, timestampMs, key: '', headers: {} };
    return { ...place, value };
  });
  const value = { outcome: 'ok' as const, records: encodeRecords(records), positions: [offset] };
  core.step(state, { kind: 'fetched', topic, result: { ok: true, value } }, fx, 10);
};
/** Records of a topic arrive, and what they changed becomes durable. */
const arrive = (topic: HeardTopic, ...values: Uint8Array[]): void => {
  hear(topic, values);
  core.step(state, { kind: 'save' }, fx, 10);
  const save = fx.take().find((e) => e.effect === 'io' && e.command === 'save');
  const { records: finished } = save!.argument as Commands['save'];
  core.step(state, { kind: 'saved', records: finished, missed: NOTHING_STORED.missed }, fx, 11);
};
const stateOf = () =>
  holds(state.ledger.finished, id) ? 'finished' : state.ledger.open.get(id)?.state;

test('its levels are there for whoever asks for metrics as soon as it is ready', () => {
  const gauges = began().said.filter(({ effect }) => effect === 'gauge');
  expect(gauges.map(({ name }) => name)).toEqual(['open_anomalies', 'open_policies']);
});

test('it reads on where its own store ends, as the group that is named', () => {
  const { said } = began({ group: 'feedback-east' });
  const asked = said.filter(({ effect }) => effect === 'ask');
  expect(asked).toHaveLength(5);
  for (const { message } of asked) {
    expect(message).toMatchObject({ group: 'feedback-east', positions: [BEGINNING] });
  }
});

test('an anomaly goes from published through admitted to committed by f+1 validators', () => {
  arrive('anomalies', anomaly());
  expect(stateOf()).toBe('PUBLISHED');
  arrive('evidenceRequests', verdict(0, true), verdict(1, true));
  expect(stateOf()).toBe('ADMITTED');
  arrive('commits', commit(0));
  expect(stateOf()).toBe('ADMITTED');
  arrive('commits', commit(1), commit(2), commit(3));
  expect(stateOf()).toBe('finished');
  expect(state.ledger.outcomes).toEqual([true]);
});

test('of a long text in place of an address only the beginning is kept', () => {
  arrive('anomalies', anomalyWith({ src_ip: 's'.repeat(250_000), dst_ip: 'd'.repeat(250_000) }));
  const kept = [...state.ledger.open.values()].flatMap(({ srcIp, dstIp }) => [srcIp, dstIp]);
  expect(kept.map(({ length }) => length)).toEqual([256, 256]);
});

test('verdicts that come before the anomaly wait for it', () => {
  arrive('evidenceRequests', verdict(0, false, 'timestamp'), verdict(1, false, 'timestamp'));
  arrive('anomalies', anomaly());
  expect(stateOf()).toBe('finished');
  expect(state.ledger.outcomes).toEqual([false]);
});

test('a record is marked finished only after what it changed is durable', () => {
  arrive('anomalies', anomaly());
  expect(fx.take().some((e) => e.effect === 'tell')).toBe(true);
  const value = {
    outcome: 'ok' as const,
    records: encodeRecords([
      { partition: 0, offset: 5, timestampMs: 1, key: '', value: verdict(0, true), headers: {} },
    ]),
    positions: [6],
  };
  const topic = 'evidenceRequests';
  core.step(state, { kind: 'fetched', topic, result: { ok: true, value } }, fx, 12);
  core.step(state, { kind: 'save' }, fx, 12);
  const effects = fx.take();
  expect(effects.some((e) => e.effect === 'io' && e.command === 'save')).toBe(true);
  expect(effects.some((e) => e.effect === 'tell')).toBe(false);
});

test('the same anomaly again, after its end, begins no second life', () => {
  arrive('anomalies', anomaly());
  arrive('commits', commit(0), commit(1));
  arrive('anomalies', anomaly());
  arrive('commits', commit(2), commit(3));
  expect(stateOf()).toBe('finished');
  expect(state.ledger.open.size + state.ledger.early.size).toBe(0);
});

test('a final state stands, and the first word against it is told', () => {
  const told = () => fx.take().flatMap((e) => (e.effect === 'log' ? [e.fields] : []));
  arrive('anomalies', anomaly());
  arrive('commits', commit(0), commit(1));
  fx.take();
  hear('evidenceRequests', [verdict(2, false, 'timestamp'), verdict(3, false, 'timestamp')]);
  expect(told()).toEqual([
    { anomaly: id, state: 'COMMITTED', said: 'rejected', validator: hex(validators[2]!.publicKey) },
  ]);
  expect(state.ledger.outcomes).toEqual([true]);
});

test('what agrees with a final state is nothing to tell', () => {
  arrive('anomalies', anomaly());
  arrive('commits', commit(0), commit(1));
  fx.take();
  hear('commits', [commit(2), commit(3)]);
  hear('evidenceRequests', [verdict(3, true)]);
  expect(fx.take().filter((e) => e.effect === 'log')).toEqual([]);
});

test('words of strangers and altered words count for nothing', () => {
  arrive('anomalies', anomaly(key(99)));
  expect(stateOf()).toBeUndefined();
  arrive('anomalies', anomaly());
  const altered = commit(0);
  altered[40]! ^= 1;
  arrive('commits', altered, commit(1));
  arrive('evidenceRequests', verdict(0, true));
  expect(stateOf()).toBe('PUBLISHED');
});

test('a copy with another address or threat does not take the place of the detection', () => {
  const payload = utf8('{"src_ip":"198.51.100.66"}');
  hear('anomalies', [anomaly(undefined, { payload }), anomaly(undefined, { type: 'ddos' })]);
  arrive('anomalies', anomaly());
  expect(state.ledger.open.get(id)).toMatchObject({ type: 'port_scan', srcIp: '203.0.113.9' });
});

const completes = (log: readonly Recorded[]): boolean =>
  log.some((e) => e.effect === 'signal' && (e.event as { kind: string }).kind === 'complete');
const projector = (result: Extract<Self, { kind: 'projector' }>['result'], atMs: number): void =>
  core.step(state, { kind: 'projector', result }, fx, atMs);

test.each([
  ['of this release', [3, 1]],
  ['of the release before', [1]],
])(
  'a finite run is complete when everything that it caused is settled and in SQL, and not before; commits %s',
  (_, counts) => {
    const complete = (): boolean => completes(fx.take());
    const ends = { ok: true as const, value: { ends: [1], committed: [1] } };
    arrive('anomalies', anomaly());
    core.step(state, { kind: 'drained', published: 1, node }, fx, 12);
    core.step(state, { kind: 'ends', result: ends }, fx, 13);
    expect(complete()).toBe(false);
    arrive('commits', commit(0, 1, counts), commit(1, 1, counts));
    expect(complete()).toBe(false);
    arrive('policyUpdates', policy);
    expect(complete()).toBe(false);
    arrive('policyAcks', ackAt(1));
    expect(complete()).toBe(false);
    projector(ok({ height: 0, lag: 1, connected: true }), 20);
    expect(complete()).toBe(false);
    projector(ok({ height: 1, lag: 0, connected: true }), 30);
    expect(complete()).toBe(true);
  },
);

test('a policy is in the kernel so long after the first word that its block is committed', () => {
  const measured = () => fx.take().filter((e) => e.effect === 'emit' && e.name === LATENCY);
  const LATENCY = 'commit_to_applied_seconds';
  hear('policyAcks', [ackAt(1)]);
  expect(measured()).toEqual([]);
  ({ state, fx } = began());
  hear('commits', [commit(0, 1)], 1000);
  hear('commits', [commit(1, 1)], 1005);
  hear('policyUpdates', [policy], 1010);
  hear('policyAcks', [ackAt(1025)], 1040);
  expect(measured()).toMatchObject([{ value: 0.025 }]);
  // Only the first ack is measured, not a repeated one or that of another agent.
  hear('policyAcks', [ackAt(1500)], 1600);
  expect(measured()).toEqual([]);
});

test('the word of an agent is kept under its key and name, a forged one is not', () => {
  const genuine = ackAt(1);
  const forged = genuine.slice();
  forged[forged.length - 1]! ^= 1;
  hear('policyAcks', [forged]);
  expect([...state.ledger.changes.acks.values()]).toEqual([]);
  hear('policyAcks', [genuine]);
  expect([...state.ledger.changes.acks.values()]).toEqual([
    {
      ...{ policy: 'p1', key: hex(enforcer.publicKey), agent: 'agent', result: 'applied' },
      ...{ code: '', reason: 'noop', atMs: 1, heardAtMs: 10 },
    },
  ]);
});

test.each([
  ['bad-signature', 'does not verify', 'applied'],
  ['proof-chain', INVALID_PROOF, 'applied'],
  ['proof-merkle', 'the commit proof does not hold', 'applied'],
  ['proof-chain', 'it is older than the genesis', 'failed'],
  ['not-verified', '', 'failed'],
])('after %s (%s) an applied policy counts as %s', (errorCode, reason, result) => {
  hear('policyAcks', [ackAt(1), ackAt(0, { result: 'failed', errorCode, reason })]);
  const { changes, policies } = state.ledger;
  expect([...changes.acks.values()]).toMatchObject([{ result }]);
  expect([...policies.values()]).toMatchObject([{ acked: result }]);
});

test('an incident is remembered whose policy an agent has taken back for the sake of clients', () => {
  hear('policyAcks', [ackAt(1)]);
  expect(state.ledger.changes.harms.size).toBe(0);
  hear('policyAcks', [ackAt(0, { result: 'failed', errorCode: 'harms-known-clients' })]);
  expect([...state.ledger.changes.harms]).toEqual([[id, 10]]);
});

/** Reaches the end of a run that has published no detection, and in which one block was committed. */
const settled = (): void => {
  arrive('commits', commit(0, 0), commit(1, 0));
  core.step(state, { kind: 'drained', published: 0, node }, fx, 12);
  core.step(state, { kind: 'ends', result: ok({ ends: [0], committed: [0] }) }, fx, 13);
};

test.each([
  ['north', false],
  [undefined, false],
  [node, true],
])('a source that ends at %s ends the run of the center: %s', (at, isEnded) => {
  ({ state, fx } = began({ projectionWaitMs: 0 }));
  core.step(state, { kind: 'drained', published: 0, ...(at && { node: at }) }, fx, 12);
  core.step(state, { kind: 'ends', result: ok({ ends: [0], committed: [0] }) }, fx, 13);
  expect(completes(fx.take())).toBe(isEnded);
});

test('the end of a source is put aside until the store is open', () => {
  const early = core.init(config.parse({}));
  const message = { kind: 'drained', published: 0, node } as const;
  core.step(early, message, fx, 0);
  expect(fx.take()).toEqual([{ effect: 'stash', message }]);
  expect(began().said).toContainEqual({ effect: 'unstash' });
});

test('a node without a projector does not wait for SQL', () => {
  settled();
  projector(err('no-such-actor'), 20);
  expect(completes(fx.take())).toBe(true);
});

/** The bus has the blocks 1 and 9 of an earlier chain with the same keys, from second 1. This chain begins in second 2. */
const afterEarlierChain = (): void => {
  ({ state, fx } = began({}, 2500));
  arrive(
    'commits',
    ...[1, 9].flatMap((height) => [0, 1].map((v) => commit(v, 0, [0, 0], { height }))),
  );
};

test('a run waits neither for the policies of an earlier chain nor for SQL to reach its height', () => {
  afterEarlierChain();
  arrive('policyUpdates', policy);
  settled();
  projector(ok({ height: 0, lag: 0, connected: true }), 20);
  expect(completes(fx.take())).toBe(true);
});

test('a run waits for the policy of a block at a height that an earlier chain has had', () => {
  afterEarlierChain();
  const block = { timestamp: 2, blockHash: new Uint8Array(32).fill(9) };
  arrive('commits', commit(0, 1, [0, 1], block), commit(1, 1, [0, 1], block));
  settled();
  projector(err('no-such-actor'), 20);
  expect(completes(fx.take())).toBe(false);
});

test('a detection that an earlier chain has committed does not stay open', () => {
  afterEarlierChain();
  arrive('anomalies', anomaly());
  expect(stateOf()).toBe('finished');
});

test('a run does not wait for SQL for ever', () => {
  settled();
  projector(err('timeout'), 59_000);
  expect(completes(fx.take())).toBe(false);
  projector(err('timeout'), 61_000);
  expect(completes(fx.take())).toBe(true);
});

test('a run whose end is long in coming says what it waits for, less and less often', () => {
  arrive('anomalies', anomaly());
  core.step(state, { kind: 'drained', published: 1, node }, fx, 12);
  const told: object[] = [];
  for (let atMs = 1000; atMs < 200_000; atMs += 1000) {
    core.step(state, { kind: 'sweep' }, fx, atMs);
    const logs = fx
      .take()
      .filter((e) => e.effect === 'log' && String(e.text).includes('waits for'));
    told.push(...logs.map((e) => ({ atMs, ...e })));
  }
  expect(told).toMatchObject([
    { atMs: 31_000, fields: { anomalies: 1, anomaly: id, acknowledgements: 0, busRead: false } },
    { atMs: 61_000 },
    { atMs: 121_000 },
  ]);
});

/** A sweep, after which the bus names these ends for the topics that it is asked about. */
const sweepAt = (atMs: number, ends: { readonly [topic: string]: number } = {}): void => {
  fx.take();
  core.step(state, { kind: 'sweep' }, fx, atMs);
  for (const { message, resume } of fx.take().filter(({ effect }) => effect === 'ask')) {
    const result = ok({ ends: [ends[(message as { topic: string }).topic] ?? 0], committed: [0] });
    core.step(state, { ...(resume as Self), result } as Self, fx, atMs);
  }
};

test('after a long stop an anomaly waits for the bus, and for the commits that are on it', () => {
  arrive('anomalies', anomaly());
  for (const atMs of [600_000, 601_000]) core.step(state, { kind: 'sweep' }, fx, atMs);
  for (const atMs of [602_000, 603_000]) sweepAt(atMs, { [TOPICS.commits]: 3 });
  expect(stateOf()).toBe('PUBLISHED');
  arrive('commits', commit(0), commit(1));
  expect(state.ledger.outcomes).toEqual([true]);
});

test.for([
  ['keeps growing', 2, 9],
  ['is created anew', 9, 2],
] as const)('a topic that %s does not put off a timeout for ever', ([, first, later]) => {
  arrive('anomalies', anomaly());
  sweepAt(600_000, { [TOPICS.evidenceRequests]: first });
  sweepAt(601_000, { [TOPICS.evidenceRequests]: later });
  expect(stateOf()).toBe('PUBLISHED');
  arrive('evidenceRequests', verdict(0, true));
  sweepAt(602_000);
  expect(stateOf()).toBe('finished');
});

test('an anomaly that nobody answers times out after five minutes', () => {
  arrive('anomalies', anomaly());
  sweepAt(5 + 300_000);
  core.step(state, { kind: 'sweep' }, fx, 5 + 301_000);
  expect(stateOf()).toBe('finished');
  const save = fx.take().find((e) => e.effect === 'io' && e.command === 'save');
  const { changes } = save!.argument as Commands['save'];
  expect(changes.anomalies.get(id)!.state).toBe('TIMEOUT');
});

test('what a validator says of evidence changes nothing, and costs no signature', () => {
  const verify = vi.spyOn(crypto, 'verify');
  hear('evidenceRequests', [verdict(0, true, '', '')]);
  expect(verify).not.toHaveBeenCalled();
  hear('evidenceRequests', [verdict(0, true)]);
  expect(verify).toHaveBeenCalledOnce();
});

test('a full window shows the acceptance rate, although it is shorter than acceptanceSamplesMin', () => {
  const short = core.init(config.parse({ acceptanceWindow: 10 }));
  const outcomes = Array.from({ length: 10 }, (_, n) => n < 8);
  core.step(short, { kind: 'opened', genesis, ...NOTHING_STORED, outcomes }, fx, 0);
  expect(fx.take()).toContainEqual({ effect: 'gauge', name: 'acceptance', value: 0.8 });
});

test('a start takes up a window of a million outcomes', () => {
  const stored = { ...NOTHING_STORED, outcomes: new Array<boolean>(1e6).fill(true) };
  const long = core.init(config.parse({ acceptanceWindow: 1e6 }));
  core.step(long, { kind: 'opened', genesis, ...stored }, fx, 0);
  expect(fx.take()).toContainEqual({ effect: 'gauge', name: 'acceptance', value: 1 });
});
