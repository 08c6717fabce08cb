/**
 * Remembers the last record read from each partition. An offset alone cannot reveal that a topic was recreated under the same name,
 * because offsets start at 0 in both topics.
 */
import { createHash } from 'node:crypto';
import type { Store } from '#native/store.ts';
import type { BusRecord } from '../bus/record.ts';

export const LAST_RECORDS_TABLE = `
  CREATE TABLE last_records (topic TEXT NOT NULL, part INTEGER NOT NULL, digest TEXT NOT NULL,
    PRIMARY KEY (topic, part)) WITHOUT ROWID;`;

/** The digest includes the timestamp, because a sender may write the same letters to a recreated topic. */
const digestOf = ({ timestampMs, value }: BusRecord): string =>
  createHash('sha256').update(`${timestampMs} `).update(value).digest('base64');

/** `note` and `forget` must be called within the transaction that changes the read marks. */
export const lastRecords = (store: Store) => {
  const known = store.statement<[string, number], { digest: string }>(
    'SELECT digest FROM last_records WHERE topic = ? AND part = ?',
  );
  const put = store.statement<[string, number, string]>(
    'INSERT OR REPLACE INTO last_records VALUES (?, ?, ?)',
  );
  const clear = store.statement<[string]>('DELETE FROM last_records WHERE topic = ?');
  return {
    /** True if this is the last record read from its partition. Returns undefined if no digest is stored for the partition. */
    isLast: (topic: string, record: BusRecord): boolean | undefined => {
      const last = known.get(topic, record.partition);
      return last && last.digest === digestOf(record);
    },
    /** `records` must be in the order in which they were read. */
    note: (topic: string, records: readonly BusRecord[]): void => {
      const lasts = new Map(records.map((record) => [record.partition, record]));
      for (const [partition, record] of lasts) put.run(topic, partition, digestOf(record));
    },
    forget: (topic: string): void => void clear.run(topic),
  };
};
