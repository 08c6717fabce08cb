/** What is kept of the last hour for people who look at an incident. */
import { expect, test } from 'vitest';
import { trafficIn } from '#actors/features/windows/history.ts';
import { observePacket } from '#actors/features/windows/observe.ts';
import { flushWindows, takeWindows, type Windows } from '#actors/features/windows/windows.ts';
import { recordsOf, WINDOWS_MAX } from '#proto/flow-batch.ts';
import {
  newWindows,
  type Packet,
  packetRecords,
  START_MS,
  SYN,
} from '#test/kit/traffic/traffic.ts';

const A = '192.0.2.1';
const B = '2001:db8::2';
const STEP_MS = 10_000;

const see = (windows: Windows, packets: readonly Packet[]): void => {
  const view = recordsOf(packetRecords(packets));
  for (let row = 0; row < packets.length; row += 1) observePacket(windows, view, row);
  takeWindows(windows, WINDOWS_MAX);
};
/** Returns `count` packets of one connection, spread evenly over the time step `step`. */
const inStep = (step: number, count: number, from = A, to = B): Packet[] =>
  Array.from({ length: count }, (_, k) => ({
    atMs: step * STEP_MS + Math.floor((k * STEP_MS) / count),
    ...{ from, to, fromPort: 4000, toPort: 80, flags: SYN },
  }));
const around = (windows: Windows, source: string, target: string, steps: number) =>
  trafficIn(windows.history, {
    ...{ source, target, fromMs: START_MS, toMs: START_MS + steps * STEP_MS - 1 },
  });

test('what an address sent and got is known in steps of ten seconds, and where nothing was seen it is not', () => {
  const windows = newWindows();
  see(windows, [...inStep(0, 50), ...inStep(1, 100), ...inStep(3, 30, B, A)]);
  flushWindows(windows);
  const traffic = around(windows, A, B, 5);
  expect(traffic).toMatchObject({ stepMs: STEP_MS, fromMs: START_MS });
  // An address is tracked only from its third packet on.
  expect(traffic.source?.packets).toEqual([4.8, 10, null, 0, null]);
  expect(traffic.target?.packets).toEqual([4.8, 10, null, 0, null]);
  expect(around(windows, B, '', 5)).toMatchObject({
    source: { packets: [0, 0, null, 2.8, null] },
    target: null,
  });
});

test('of a step with thousands of addresses the busiest are kept, and nobody is said to have been silent', () => {
  const windows = newWindows();
  const crowd = Array.from({ length: 700 }, (_, k) => inStep(0, 4, `10.0.${k >> 8}.${k & 255}`, B));
  const packets = [...crowd.flat(), ...inStep(0, 500)].sort((a, b) => a.atMs - b.atMs);
  see(windows, packets);
  flushWindows(windows);
  expect(around(windows, A, B, 1).source?.packets).toEqual([49.8]);
  expect(around(windows, '203.0.113.1', '', 1).source?.packets).toEqual([null]);
});

test('an hour is kept, and no longer time is told at once', () => {
  const windows = newWindows();
  for (let step = 0; step < 400; step += 1) see(windows, inStep(step, 5));
  flushWindows(windows);
  expect(windows.history).toHaveLength(360);
  const { source, fromMs } = around(windows, A, '', 400);
  expect(source?.packets).toHaveLength(360);
  expect(source?.packets).not.toContain(null);
  expect(fromMs).toBe(START_MS + 40 * STEP_MS);
});
