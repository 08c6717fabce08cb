/** The calibrated confidence is checked against generated incidents that it was not fitted to. */
import { expect, test } from 'vitest';
import { bandAt, calibrationOf } from '#actors/feedback/learning/calibration.ts';
import { random } from '#actors/telemetry/synthetic/random.ts';

/** The real probability that an incident of this confidence is right. */
type Truth = (confidence: number) => number;

const incidents = (seed: number, count: number, truth: Truth) => {
  const rng = random(seed);
  return Array.from({ length: count }, () => {
    const confidence = Math.round(1_000 * (1 - 0.3 * rng.unit() ** 2)) / 1_000;
    return { confidence, isRight: rng.unit() < truth(confidence) };
  });
};

/** The expected calibration error: the gap between the stated confidence and the share of true incidents, over ten bins. */
const errorOf = (all: ReturnType<typeof incidents>, stated: Truth): number => {
  const tenths = Map.groupBy(all, ({ confidence }) => Math.floor(10 * stated(confidence)));
  const gaps = [...tenths.values()].map((own) =>
    own.reduce((sum, one) => sum + stated(one.confidence) - Number(one.isRight), 0),
  );
  return gaps.reduce((sum, gap) => sum + Math.abs(gap), 0) / all.length;
};

test.each<[string, Truth, number]>([
  ['too sure', (confidence) => 0.9 * confidence ** 5, 0.25],
  ['too modest', () => 0.99, 0.08],
  ['wrong where they are surest', (confidence) => (confidence > 0.98 ? 0.3 : 0.8), 0.2],
  ['calibrated already', (confidence) => confidence, 0],
])('500 verdicts calibrate engines that are %s', (_, truth, errorBefore) => {
  const later = incidents(99, 5_000, truth);
  expect(errorOf(later, (confidence) => confidence)).toBeGreaterThan(errorBefore);
  for (const seed of [1, 2, 3]) {
    const bands = calibrationOf(incidents(seed, 500, truth));
    expect(errorOf(later, (confidence) => bandAt(bands, confidence)!.probability)).toBeLessThan(
      0.06,
    );
  }
});

test('whatever the verdicts, bands do not overlap, rise, and rest on five of them', () => {
  for (let count = 0; count < 100; count += 1) {
    let below = { to: 0, probability: 0 };
    for (const band of calibrationOf(incidents(count, count, () => 0.5))) {
      expect(band.from).toBeGreaterThanOrEqual(below.to);
      expect(band.probability).toBeGreaterThanOrEqual(below.probability);
      expect(band.judged).toBeGreaterThanOrEqual(5);
      below = band;
    }
  }
});
