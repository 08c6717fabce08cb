/** What people are told beyond the limits of the tables. Floods bypass the bus, to spare the cost of their signatures. */
import { expect, test } from 'vitest';
import { acknowledged, expected } from '#actors/notify/agents.ts';
import { detected } from '#actors/notify/committee.ts';
import type { State } from '#actors/notify/state.ts';
import { ackWire } from '#proto/wire/ack.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { detection, notifier } from './world.ts';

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
