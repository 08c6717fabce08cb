/**
 * Stores letters on disk until their receiver has confirmed them. The last sequence number of each sender is kept, so that
 * duplicates are recognised across restarts. A topic keeps order only within a partition, and a sender moves to another one when
 * partitions are added. So there is a last number for each partition, and later letters cannot hide those that they overtake.
 */
import type { Store } from '#native/store.ts';
import { READ_MARKS_TABLE, readMarks } from '../bus/read-marks.ts';
import type { BusPosition, BusRecord } from '../bus/record.ts';
import { claim } from './claim.ts';
import { LAST_RECORDS_TABLE, lastRecords } from './last-records.ts';
import { LAYOUTS_TABLE, layoutsIn } from './layouts.ts';
import type { Letter } from './letter.ts';

const migrationsOf = (lastSeq: number): readonly string[] => [
  `CREATE TABLE letters (
     seq INTEGER PRIMARY KEY AUTOINCREMENT, sender TEXT NOT NULL, n INTEGER NOT NULL, kind TEXT NOT NULL,
     layout TEXT NOT NULL, trace TEXT NOT NULL, body BLOB NOT NULL);
   INSERT INTO sqlite_sequence VALUES ('letters', ${lastSeq});
   CREATE TABLE senders (name TEXT PRIMARY KEY, last INTEGER NOT NULL) WITHOUT ROWID;
   ${READ_MARKS_TABLE}`,
  LAST_RECORDS_TABLE,
  LAYOUTS_TABLE,
];

/** Approximate storage overhead of a letter, in addition to its body. */
const LETTER_BYTES = 256;

/** A stored letter. `seq` increases and is never reused. */
export type Kept = Letter & { readonly seq: number };
/** An incoming letter. `partition` is set if it came from a topic. */
export type Arrived = Letter & { readonly partition?: number };
export type Letters = ReturnType<typeof openLetters>;

/** Tracks the last sequence number of each sender. */
const sendersIn = (store: Store) => {
  const last = store.statement<[string], { last: number }>(
    'SELECT last FROM senders WHERE name = ?',
  );
  // A sender's per-partition keys sort directly after its name, because no path contains a space or `!`.
  const lastOfAll = store.statement<[string, string], { last: number | null }>(
    'SELECT max(last) AS last FROM senders WHERE name >= ? AND name < ?',
  );
  const markOf = ({ sender, partition }: Arrived): string =>
    partition === undefined ? sender : `${sender} ${partition}`;
  const isKnown = (letter: Arrived): boolean => {
    const { sender, n, partition } = letter;
    if (partition === undefined) return n <= (lastOfAll.get(sender, `${sender}!`)?.last ?? 0);
    return [markOf(letter), sender].some((name) => n <= (last.get(name)?.last ?? 0));
  };
  const move = store.statement<[string, number]>(
    'INSERT INTO senders VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET last = excluded.last',
  );
  return { isKnown, note: (letter: Arrived): void => void move.run(markOf(letter), letter.n) };
};

/** Tracks the read position and the last record read in each partition. */
const readingIn = (store: Store) => {
  const marks = readMarks(store);
  const lasts = lastRecords(store);
  return {
    positions: marks.positions,
    isLast: lasts.isLast,
    move: (topic: string, records: readonly BusRecord[]): void => {
      marks.move(topic, records);
      lasts.note(topic, records);
    },
    pass: (topic: string, place: BusPosition): void =>
      store.transaction(() => marks.move(topic, [place])),
    rewind: (topic: string): void =>
      store.transaction(() => {
        marks.forget(topic);
        lasts.forget(topic);
      }),
  };
};

/** The size of a stored letter, in SQL. */
const SIZE = `length(body) + octet_length(layout) + ${LETTER_BYTES}`;

/** Returns a function that stores a letter and gives its size. */
const adderIn = (store: Store): ((letter: Letter) => number) => {
  const idOf = layoutsIn(store);
  const insert = store.statement<
    [string, number, string, string, number | null, string, Uint8Array]
  >(
    'INSERT INTO letters (sender, n, kind, layout, layout_id, trace, body) VALUES (?, ?, ?, ?, ?, ?, ?)',
  );
  return ({ sender, n, kind, layout, trace, body }) => {
    const id = idOf(layout);
    const own = id === null ? layout : '';
    insert.run(sender, n, kind, own, id, trace, body);
    return body.length + Buffer.byteLength(own) + LETTER_BYTES;
  };
};

/** A new file numbers its letters from above `lastSeq`. */
export const openLetters = (file: string, lastSeq = 0) => {
  const { store, isDeleted, close } = claim(file, { migrations: migrationsOf(lastSeq) });
  const reading = readingIn(store);
  const senders = sendersIn(store);
  const add = adderIn(store);
  // Without the plus, SQLite would compile the statement again for each call, to fit the value of its limit.
  const page = store.statement<[number, number], Kept>(
    `SELECT seq, sender, n, kind, coalesce(text, layout) AS layout, trace, body
     FROM letters LEFT JOIN layouts ON id = layout_id WHERE seq > ? ORDER BY seq LIMIT +?`,
  );
  const remove = store.statement<[number], { size: number }>(
    `DELETE FROM letters WHERE seq = ? RETURNING ${SIZE} AS size`,
  );
  const total = store.statement<[], { count: number; bytes: number }>(
    `SELECT count(*) AS count, coalesce(sum(${SIZE}), 0) AS bytes FROM letters`,
  );
  let { count, bytes } = total.get()!;
  return {
    /** Returns the number of stored letters and their approximate size. */
    held: () => ({ count, bytes }),
    positions: reading.positions,
    isLastRead: reading.isLast,
    /** Moves a read position past a record that the topic has dropped. */
    pass: reading.pass,
    /** Restarts reading at the beginning of the topic. The senders' sequence numbers remain, so no letter is stored twice. */
    rewind: reading.rewind,
    isKnown: senders.isKnown,
    /** Stores the letters durably before it returns. `read` advances a topic's read position in the same transaction. */
    keep: (letters: readonly Arrived[], read?: { topic: string; places: readonly BusRecord[] }) => {
      const fresh = store.transaction(() => {
        const sizes: number[] = [];
        for (const letter of letters) {
          if (senders.isKnown(letter)) continue;
          sizes.push(add(letter));
          senders.note(letter);
        }
        if (read !== undefined) reading.move(read.topic, read.places);
        return sizes;
      });
      count += fresh.length;
      for (const size of fresh) bytes += size;
    },
    after: (seq: number, most: number): readonly Kept[] => page.all(seq, most),
    /** Deletes letters that have been handled. */
    drop: (seqs: readonly number[]): void => {
      const sizes = store.transaction(() => seqs.flatMap((seq) => remove.all(seq)));
      count -= sizes.length;
      for (const { size } of sizes) bytes -= size;
    },
    isDeleted,
    close,
  };
};
