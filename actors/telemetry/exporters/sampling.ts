/** The ways in which an option or a record gives the sampling rate (RFC 3954, RFC 5477). */
import { N } from './elements.ts';

const ifPossible = (every: number): number | undefined =>
  every >= 1 && Number.isFinite(every) ? every : undefined;

/** Returns undefined if the record gives no rate. A template may have the fields of several methods, with the unused ones at 0. */
export const samplingIn = (numbers: Float64Array): number | undefined => {
  const interval = numbers[N.samplingInterval]!;
  return (
    ifPossible(numbers[N.samplingPopulation]! / numbers[N.samplingSize]!) ??
    ifPossible(1 / numbers[N.samplingProbability]!) ??
    ifPossible((interval + numbers[N.samplingSpace]!) / interval) ??
    ifPossible(numbers[N.samplingRate]!) ??
    ifPossible(interval)
  );
};
