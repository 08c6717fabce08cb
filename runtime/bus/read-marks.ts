/**
 * Stores on the consumer's own disk how far it has read its topics. Unlike the marks of the group,
 * these do not move when another consumer of the same group reads.
 */
import type { Store } from '#native/store.ts';
import type { StampedPosition } from './last-read.ts';
import { BEGINNING } from './protocol.ts';
import type { BusPosition } from './record.ts';

export const READ_MARKS_TABLE = `
  CREATE TABLE read_marks (topic TEXT NOT NULL, part INTEGER NOT NULL, next INTEGER NOT NULL,
    PRIMARY KEY (topic, part)) WITHOUT ROWID;`;

type Mark = { readonly part: number; readonly next: number };

/** Turns the next offsets of some partitions into a position for each, up to the highest. The list is never empty. */
export const positionsOf = (known: ReadonlyMap<number, number>): readonly number[] =>
  Array.from(
    { length: Math.max(0, ...known.keys()) + 1 },
    (_, part) => known.get(part) ?? BEGINNING,
  );

export const readMarks = (store: Store) => {
  const marks = store.statement<[string], Mark>(
    'SELECT part, next FROM read_marks WHERE topic = ?',
  );
  const move = store.statement<[string, number, number]>(
    `INSERT INTO read_marks VALUES (?, ?, ?)
     ON CONFLICT (topic, part) DO UPDATE SET next = excluded.next`,
  );
  const clear = store.statement<[string]>('DELETE FROM read_marks WHERE topic = ?');
  return {
    /** Returns the next offset to read in each partition. The list is never empty. */
    positions: (topic: string): readonly number[] => {
      // A partition that was set back may no longer exist, and a position for it would make the bus read the whole topic again.
      const begun = marks.all(topic).filter(({ next }) => next !== BEGINNING);
      return positionsOf(new Map(begun.map(({ part, next }) => [part, next])));
    },
    /**
     * Has to be called within a transaction. Positions must come in the order in which they were
     * read, because everything before them counts as finished.
     */
    move: (topic: string, places: readonly BusPosition[]): void => {
      const next = new Map(places.map(({ partition, offset }) => [partition, offset + 1]));
      for (const [partition, offset] of next) move.run(topic, partition, offset);
    },
    /** Deletes the marks of a topic, so that it is read from the beginning again. */
    forget: (topic: string): void => void clear.run(topic),
  };
};

export const LAST_READ_TABLE = `
  CREATE TABLE last_read (topic TEXT NOT NULL, part INTEGER NOT NULL, offset INTEGER NOT NULL,
    at_ms INTEGER NOT NULL, PRIMARY KEY (topic, part)) WITHOUT ROWID;`;

/** Where a consumer resumes a topic, and the last records that it read, by which the bus recognizes the topic (resuming.ts). */
export type Bookmark = {
  readonly positions: readonly number[];
  readonly lastRead: readonly StampedPosition[];
};

/** A finished record. It has no time if it was skipped, or if it only marks where a partition is read anew. */
export type Passed = BusPosition & { readonly timestampMs?: number };

/** Read marks together with their last records. The store needs both tables. */
export const bookmarks = (store: Store) => {
  const marks = readMarks(store);
  const marked = store.statement<[string]>('SELECT 1 FROM read_marks WHERE topic = ?');
  const lasts = store.statement<[string], StampedPosition>(
    'SELECT part AS partition, offset, at_ms AS timestampMs FROM last_read WHERE topic = ?',
  );
  const note = store.statement<[string, number, number, number]>(
    'INSERT OR REPLACE INTO last_read VALUES (?, ?, ?, ?)',
  );
  const drop = store.statement<[string, number]>(
    'DELETE FROM last_read WHERE topic = ? AND part = ?',
  );
  const clear = store.statement<[string]>('DELETE FROM last_read WHERE topic = ?');
  return {
    of: (topic: string): Bookmark => ({
      positions: marks.positions(topic),
      lastRead: lasts.all(topic),
    }),
    /** Whether the consumer has ever begun to read the topic. */
    has: (topic: string): boolean => marked.get(topic) !== undefined,
    /** Has to be called within a transaction, with the records in the order in which they were read. */
    move: (topic: string, places: readonly Passed[]): void => {
      marks.move(topic, places);
      const newest = new Map(places.map((one) => [one.partition, one]));
      for (const { partition, offset, timestampMs } of newest.values()) {
        if (timestampMs === undefined) drop.run(topic, partition);
        else note.run(topic, partition, offset, timestampMs);
      }
    },
    /** Sets the topic back to its beginning. One mark stays, so that this differs from a topic that was never read. */
    rewind: (topic: string): void =>
      store.transaction(() => {
        marks.forget(topic);
        clear.run(topic);
        marks.move(topic, [{ partition: 0, offset: BEGINNING - 1 }]);
      }),
  };
};

export type Bookmarks = ReturnType<typeof bookmarks>;
