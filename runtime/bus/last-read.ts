/**
 * Tells whether a consumer's own offsets belong to the log that the bus has now. Offsets start at 0 in every log, so the consumer
 * also stores when the last record that it finished in each partition was appended, and has the bus look for those records.
 */
import type { Store } from '#native/store.ts';
import type { RecordAt } from './driver.ts';
import type { BusPosition } from './record.ts';

export type StampedPosition = BusPosition & { readonly timestampMs: number };

export const LAST_READ_TABLE = `
  CREATE TABLE last_read (topic TEXT NOT NULL, part INTEGER NOT NULL, offset INTEGER NOT NULL,
    at_ms INTEGER NOT NULL, PRIMARY KEY (topic, part)) WITHOUT ROWID;`;

/** `note` and `forget` must be called within the transaction that changes the read marks. */
export const lastRead = (store: Store) => {
  const all = store.statement<[string], StampedPosition>(
    'SELECT part AS partition, offset, at_ms AS timestampMs FROM last_read WHERE topic = ?',
  );
  const put = store.statement<[string, number, number, number]>(
    'INSERT OR REPLACE INTO last_read VALUES (?, ?, ?, ?)',
  );
  const clear = store.statement<[string]>('DELETE FROM last_read WHERE topic = ?');
  return {
    all: (topic: string): readonly StampedPosition[] => all.all(topic),
    /** `places` must be in the order in which they were read. */
    note: (topic: string, places: readonly StampedPosition[]): void => {
      for (const last of new Map(places.map((one) => [one.partition, one])).values()) {
        put.run(topic, last.partition, last.offset, last.timestampMs);
      }
    },
    forget: (topic: string): void => void clear.run(topic),
  };
};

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
