/**
 * Tells whether a consumer's own offsets belong to the log that the bus has now. Offsets start at 0 in every log, so the consumer
 * also stores when the last record that it finished in each partition was appended, and has the bus look for those records.
 */
import type { RecordAt } from './driver.ts';
import type { BusPosition } from './record.ts';

export type StampedPosition = BusPosition & { readonly timestampMs: number };

export type Recognition = 'same' | 'other' | 'unavailable';

/** Looks for the records that a consumer read last. See `recognize` in protocol.ts. */
export const recognize = async (
  lasts: readonly StampedPosition[],
  recordAt: (place: BusPosition) => Promise<RecordAt>,
): Promise<Recognition> => {
  const verdicts = await Promise.all(
    lasts.map(async (last) => {
      const found = await recordAt(last);
      if (found.outcome !== 'ok') return found.outcome;
      return found.record.timestampMs === last.timestampMs ? 'same' : 'other';
    }),
  );
  if (verdicts.includes('other') || verdicts.includes('beyond')) return 'other';
  // One record identifies the topic, so a partition without a leader does not hold up the others.
  if (verdicts.includes('same')) return 'same';
  // An offset that follows a dropped record skips nothing, whichever log this is.
  return verdicts.includes('unavailable') ? 'unavailable' : 'same';
};
