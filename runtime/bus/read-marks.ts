/**
 * Stores on the consumer's own disk how far it has read its topics. Unlike the marks of the group,
 * these do not move when another consumer of the same group reads.
 */
import type { Store } from '#native/store.ts';
import { BEGINNING } from './protocol.ts';
import type { BusPosition } from './record.ts';

export const READ_MARKS_TABLE = `
  CREATE TABLE read_marks (topic TEXT NOT NULL, part INTEGER NOT NULL, next INTEGER NOT NULL,
    PRIMARY KEY (topic, part)) WITHOUT ROWID;`;

type Mark = { readonly part: number; readonly next: number };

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
      const known = new Map(marks.all(topic).map(({ part, next }) => [part, next]));
      const partitions = Math.max(0, ...known.keys()) + 1;
      return Array.from({ length: partitions }, (_, part) => known.get(part) ?? BEGINNING);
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

export type ReadMarks = ReturnType<typeof readMarks>;
