/** Notifications when the tables overflow. The floods of detections bypass the bus, to save the cost of signing them. */
import { expect, test } from 'vitest';
import { acknowledged, expected } from '#actors/notify/agents.ts';
import { committed, detected } from '#actors/notify/committee.ts';
import { type News, raise } from '#actors/notify/matters.ts';
import type { Notice } from '#actors/notify/notice.ts';
import type { State } from '#actors/notify/state.ts';
import { ackWire } from '#proto/wire/ack.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { commitBy, detection, notifier } from './world.ts';

const scan = (severity: number): News => ({
  kind: 'incident',
  severity,
  text: 'a scan',
  facts: {},
  sign: 'scan',
});

/** Detections that no validator commits. */
const detectMany = (state: State, from: number, count: number): void => {
  const read = decodeAnomaly(detection(3, { source: '203.0.113.10' }).value);
  if (!read.ok) throw new Error(read.error.detail);
  const event = { ...read.value, payload: new TextEncoder().encode('{}') };
  for (let k = from; k < from + count; k++) {
    detected(state, { ...event, id: `d${k}` }, state.latestMs);
  }
};

test('a lost quorum is told during a flood that replaces all detections within stallMs', () => {
  const { pass, sent, state } = notifier({ stallMs: 10_000, gatherMs: 0 });
  for (let second = 0; second < 14; second += 2) {
    detectMany(state, second * 1100, 2200);
    pass(2000);
  }
  expect(sent).toMatchObject([{ kind: 'no-quorum' }]);
  expect(state.kept.detections.size).toBe(10_000);
});

test('a commit that is read before its detection counts, although all remembered detections wait', () => {
  const { hear, pass, sent, state } = notifier();
  detectMany(state, 0, 10_000);
  const scans = [detection(9), detection(8, { source: '203.0.113.11' })];
  const ids = scans.map(({ id }) => id);
  hear('commits', commitBy(0, ids), commitBy(1, ids));
  hear('anomalies', ...scans.map(({ value }) => value));
  pass(10_000);
  expect(sent.map(({ severity }) => severity)).toEqual([9, 8]);
});

test('reports on unknown detections are bounded across a restart, and evict no detection', () => {
  const { state } = notifier();
  detectMany(state, 0, 1);
  const ids = Array.from({ length: 10_002 }, (_, k) => `unknown${k}`);
  committed(state, ids.slice(0, -1), 7, 'v1', state.latestMs);
  const restarted = notifier({}, state.kept).state;
  committed(restarted, ids.slice(-1), 7, 'v1', restarted.latestMs);
  expect(restarted.kept.detections.size).toBe(10_001);
  expect(restarted.kept.detections.has('d0')).toBe(true);
});

const expectMany = (state: State, from: number, count: number): void => {
  for (let k = from; k < from + count; k++) expected(state, `p${k}`, 1, state.latestMs);
};

const answer = (state: State, controllerInstance: string, policyId: string): void => {
  const ack = { ...ackWire.empty, result: 'applied', controllerInstance, policyId } as const;
  acknowledged(state, ack, 1, state.latestMs);
};

test('a silent agent is told during a flood that replaces all policies within silentMs', () => {
  const { pass, sent, state } = notifier({ silentMs: 10_000, gatherMs: 0 });
  answer(state, 'edge-1', 'earlier');
  pass(1000);
  for (let second = 0; second < 14; second += 2) {
    expectMany(state, second * 1100, 2200);
    pass(2000);
  }
  expect(sent).toMatchObject([{ kind: 'agent-silent' }]);
});

test('answers to forgotten policies do not evict all those that a silent agent owes', () => {
  const { pass, sent, state } = notifier({ silentMs: 10_000, gatherMs: 0 });
  answer(state, 'edge-1', 'earlier');
  pass(1000);
  expectMany(state, 0, 10_010);
  for (let k = 0; k < 10_010; k++) answer(state, 'edge-2', `p${k}`);
  pass(25_000);
  expect(sent).toMatchObject([{ kind: 'agent-silent', facts: { agent: 'edge-1' } }]);
  expect(state.kept.awaited.size).toBe(10_000);
});

test('the queue of a receiver that is too slow does not fill up with counts of dropped messages', () => {
  const { arrive, pass, sending, state, world } = notifier({
    ...{ queueMax: 10, perMinuteMax: 1000, gatherMs: 0 },
  });
  world.isUp = false;
  const arrived: Notice[] = [];
  const takeOne = (): void => {
    arrived.push(sending[0]!.notice);
    arrive();
    pass(1000);
  };
  for (let k = 0; k < 100; k += 2) {
    for (const id of [k, k + 1]) raise(state, `incident/${id}`, scan(9), state.latestMs);
    pass(1000);
    takeOne();
  }
  const incidents = arrived.slice(-20).filter(({ kind }) => kind === 'incident');
  expect(incidents.length).toBeGreaterThanOrEqual(15);
  while (sending.length > 0) takeOne();
  expect(arrived.reduce((sum, { facts }) => sum + Number(facts.total ?? 1), 0)).toBe(100);
});

test('of more ongoing incidents than are remembered, only the surplus is told again, and no severe one', () => {
  const { pass, sent, state } = notifier({ gatherMs: 0, perMinuteMax: 1000 });
  const report = (from: number, to: number): void => {
    for (let k = from; k < to; k++)
      raise(state, `incident/${k}`, scan(k === 4999 ? 9 : 3), state.latestMs);
  };
  report(0, 5000);
  for (const matter of state.kept.matters.values()) {
    Object.assign(matter, { dueMs: 0, toldMs: state.latestMs, toldSign: 'scan' });
  }
  report(5000, 5002);
  pass(2000);
  expect(sent.splice(0)).toHaveLength(2);
  report(0, 100);
  report(4999, 5000);
  pass(2000);
  expect(sent).toHaveLength(0);
});

test('an incident that has ended makes room before one that goes on', () => {
  const { state } = notifier();
  const hourAgoMs = state.latestMs - 3_600_000;
  for (let k = 0; k < 5000; k++) raise(state, `incident/${k}`, scan(k === 1 ? 9 : 3), hourAgoMs);
  for (const matter of state.kept.matters.values()) {
    Object.assign(matter, { dueMs: 0, toldMs: hourAgoMs, toldSign: 'scan' });
  }
  for (const k of [0, 5000]) raise(state, `incident/${k}`, scan(3), state.latestMs);
  expect([0, 1].map((k) => state.kept.matters.has(`incident/${k}`))).toEqual([true, false]);
});

test('an attack that has outlasted a restart of its detector stays one incident after many other detections', () => {
  const { commit, pass, sent, state } = notifier({ repeatMs: 20_000 });
  commit(detection(6, { packets: 100 }));
  pass(10_000);
  const anew = detection(6, { packets: 101 });
  commit(anew);
  detectMany(state, 0, 10_000);
  // The detector repeats its report a little later than repeatMs, as it does with the defaults.
  pass(21_000);
  commit(detection(6, { packets: 102, previous: anew.id }));
  pass(10_000);
  expect(sent).toHaveLength(1);
});
