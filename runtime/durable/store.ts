/**
 * Letters on disk, until their receiver has confirmed them. Of each sender the last number is remembered, so that what it
 * delivers again is recognised, in whatever life.
 */
import { lockFile } from '#native/file-lock.ts';
import { openStore } from '#native/store.ts';
import { READ_MARKS_TABLE, readMarks } from '../bus/read-marks.ts';
import type { BusPosition } from '../bus/record.ts';
import type { Letter } from './letter.ts';

const MIGRATIONS = [
  `CREATE TABLE letters (
     seq INTEGER PRIMARY KEY AUTOINCREMENT, sender TEXT NOT NULL, n INTEGER NOT NULL, kind TEXT NOT NULL,
     layout TEXT NOT NULL, trace TEXT NOT NULL, body BLOB NOT NULL);
   CREATE TABLE senders (name TEXT PRIMARY KEY, last INTEGER NOT NULL) WITHOUT ROWID;
   ${READ_MARKS_TABLE}`,
];

/** What a letter takes beside its body, about. */
const LETTER_BYTES = 256;

/** `seq` grows and is never used again. */
export type Kept = Letter & { readonly seq: number };
export type Letters = ReturnType<typeof openLetters>;

export const openLetters = (file: string) => {
  const store = openStore(file, { migrations: MIGRATIONS });
  const unlock = lockFile(`${file}.lock`);
  if (unlock === undefined) {
    store.close();
    throw new Error(`another system has the mailbox ${file} open: give each its own dataDir`);
  }
  const marks = readMarks(store);
  const insert = store.statement<[string, number, string, string, string, Uint8Array]>(
    'INSERT INTO letters (sender, n, kind, layout, trace, body) VALUES (?, ?, ?, ?, ?, ?)',
  );
  const last = store.statement<[string], { last: number }>(
    'SELECT last FROM senders WHERE name = ?',
  );
  const move = store.statement<[string, number]>(
    'INSERT INTO senders VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET last = excluded.last',
  );
  const page = store.statement<[number, number], Kept>(
    'SELECT * FROM letters WHERE seq > ? ORDER BY seq LIMIT ?',
  );
  const remove = store.statement<[number], { size: number }>(
    'DELETE FROM letters WHERE seq = ? RETURNING length(body) AS size',
  );
  const total = store.statement<[], { count: number; bytes: number }>(
    `SELECT count(*) AS count, coalesce(sum(length(body)), 0) + ${LETTER_BYTES} * count(*) AS bytes FROM letters`,
  );
  let { count, bytes } = total.get()!;
  return {
    /** How many there are, and what they take, about. */
    held: () => ({ count, bytes }),
    positions: marks.positions,
    /** All are on disk when it returns. `read`: how far they bring the reading of a topic. */
    keep: (
      letters: readonly Letter[],
      read?: { topic: string; places: readonly BusPosition[] },
    ) => {
      const fresh = store.transaction(() => {
        const added: Letter[] = [];
        for (const letter of letters) {
          const { sender, n, kind, layout, trace, body } = letter;
          if (n <= (last.get(sender)?.last ?? 0)) continue;
          insert.run(sender, n, kind, layout, trace, body);
          move.run(sender, n);
          added.push(letter);
        }
        if (read !== undefined) marks.move(read.topic, read.places);
        return added;
      });
      count += fresh.length;
      for (const { body } of fresh) bytes += body.length + LETTER_BYTES;
    },
    after: (seq: number, most: number): readonly Kept[] => page.all(seq, most),
    /** They have been handled. */
    drop: (seqs: readonly number[]): void => {
      const sizes = store.transaction(() => seqs.flatMap((seq) => remove.all(seq)));
      count -= sizes.length;
      for (const { size } of sizes) bytes -= size + LETTER_BYTES;
    },
    close: (): void => {
      store.close();
      unlock();
    },
  };
};
