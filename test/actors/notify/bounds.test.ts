/** What people are told beyond the limits of the tables. Floods bypass the bus, to spare the cost of their signatures. */
import { expect, test } from 'vitest';
import { detected } from '#actors/notify/committee.ts';
import type { State } from '#actors/notify/state.ts';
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
