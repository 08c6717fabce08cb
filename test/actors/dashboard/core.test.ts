/** The last hour, as the dashboard keeps it. */
import { expect, test } from 'vitest';
import { type Commands, type Counts, core, type Hour, type Self } from '#actors/dashboard/core.ts';
import { countsIn } from '#actors/dashboard/io.ts';
import { recorder } from '#runtime/recorder.ts';

const STEP_MS = 10_000;

const driver = () => {
  const fx = recorder<Self, Commands>();
  const state = core.init({ stepMs: STEP_MS });
  let atMs = 0;
  return {
    count: (counts: Counts, afterMs = STEP_MS): void => {
      atMs += afterMs;
      core.step(state, { kind: 'counted', counts }, fx, atMs);
    },
    hour: (): Hour => {
      fx.take();
      core.step(state, { kind: 'hour', replyTo: {} } as never, fx, atMs);
      const { answer } = fx.take()[0] as unknown as { answer: { json: Uint8Array } };
      return JSON.parse(new TextDecoder().decode(answer.json)) as Hour;
    },
  };
};

test('counters become rates, and what nobody counts stays unknown', () => {
  const { count, hour } = driver();
  count({ packets: 1000, stopped: null, detections: 4 });
  count({ packets: 1500, stopped: null, detections: 4 });
  count({ packets: 3500, stopped: 20, detections: 7 });
  expect(hour()).toEqual({
    ...{ stepMs: STEP_MS, fromMs: STEP_MS, packets: [50, 200], stopped: [null, null] },
    detections: [0, 3],
  });
});

test('an actor that has started again counts from zero: that step is unknown, not negative', () => {
  const { count, hour } = driver();
  for (const packets of [1000, 100, 600]) count({ packets, stopped: 0, detections: 0 });
  expect(hour().packets).toEqual([null, 50]);
});

test('steps without figures are unknown, and those before them keep their time', () => {
  const { count, hour } = driver();
  const counts = (packets: number): Counts => ({ packets, stopped: 0, detections: 0 });
  count(counts(0));
  count(counts(1000));
  count(counts(1600), 3 * STEP_MS);
  expect(hour()).toMatchObject({ fromMs: STEP_MS, packets: [100, null, null, 20] });
  count(counts(1600), 1e12);
  expect(hour().packets).toEqual([...Array(359).fill(null), 0]);
});

test('it keeps an hour and no more', () => {
  const { count, hour } = driver();
  for (let k = 0; k < 500; k++) count({ packets: k * 10, stopped: 0, detections: k });
  const { packets, fromMs } = hour();
  expect([packets.length, fromMs]).toEqual([360, 500 * STEP_MS - 3_600_000]);
});

test('counts of several agents are added, and what nobody counts is null', () => {
  const figure = (actor: string, path: string, name: string, value: number) => ({
    ...{ actor, path, name, value },
  });
  const figures = [
    figure('enforcer', 'a.enforcer', 'packets_drop', 5),
    figure('enforcer', 'b.enforcer', 'packets_drop', 7),
    figure('enforcer', 'a.enforcer', 'packets_reject', 1),
    figure('ensemble', 'ensemble', 'stage_detections', 3),
    figure('another', 'another', 'packets', 9),
  ];
  expect(countsIn(figures)).toEqual({ packets: null, stopped: 13, detections: 3 });
});
