import { expect, test } from 'vitest';
import { progressOf } from '#actors/telemetry/progress.ts';
import { noReading } from '#actors/telemetry/reading.ts';

test('the position of a stream is saved each second, also after the clock was set back', () => {
  let [nowMs, rows] = [0, 0];
  const saved: number[] = [];
  const progress = progressOf(
    () => nowMs,
    (mark) => void saved.push(mark.rows),
  );
  progress.follow({ ...noReading(), stream: { judged: () => rows++, mark: () => ({ rows }) } });
  for (const [k, seconds] of [7_200, 7_200.5, 3_600, 3_600.5, 3_601].entries()) {
    nowMs = seconds * 1e3;
    progress.judged(k + 1);
  }
  expect(saved).toEqual([1, 3, 5]);
});
