/**
 * Remembers of each partition which record was read last. An offset alone cannot tell a topic from another one that was made under
 * its name, because the offsets of both begin at 0.
 */
import { createHash } from 'node:crypto';
import type { Store } from '#native/store.ts';
import type { BusRecord } from '../bus/record.ts';

export const LAST_RECORDS_TABLE = `
  CREATE TABLE last_records (topic TEXT NOT NULL, part INTEGER NOT NULL, digest TEXT NOT NULL,
    PRIMARY KEY (topic, part)) WITHOUT ROWID;`;

/** The time belongs to it, because a sender may write the same letters into the new topic. */
const digestOf = ({ timestampMs, value }: BusRecord): string =>
  createHash('sha256').update(`${timestampMs} `).update(value).digest('base64');

/** What writes has to be called within the transaction that changes the marks. */
export const lastRecords = (store: Store) => {
  const known = store.statement<[string, number], { digest: string }>(
    'SELECT digest FROM last_records WHERE topic = ? AND part = ?',
  );
  const put = store.statement<[string, number, string]>(
    'INSERT OR REPLACE INTO last_records VALUES (?, ?, ?)',
  );
  const clear = store.statement<[string]>('DELETE FROM last_records WHERE topic = ?');
  return {
    /** Undefined where the mark of its partition has no digest. */
    isLast: (topic: string, record: BusRecord): boolean | undefined => {
      const last = known.get(topic, record.partition);
      return last && last.digest === digestOf(record);
    },
    /** The records come in the order in which they were read. */
    note: (topic: string, records: readonly BusRecord[]): void => {
      const lasts = new Map(records.map((record) => [record.partition, record]));
      for (const [partition, record] of lasts) put.run(topic, partition, digestOf(record));
    },
    forget: (topic: string): void => void clear.run(topic),
  };
};
