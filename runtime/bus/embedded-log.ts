/** The tables of the embedded bus and their statements. */
import { openStore, type Store } from '#native/store.ts';
import type { Publish } from './driver.ts';
import type { BusPosition, BusRecord } from './record.ts';

const MIGRATIONS = [
  `CREATE TABLE records (
     topic TEXT NOT NULL, part INTEGER NOT NULL, offset INTEGER NOT NULL, at_ms INTEGER NOT NULL,
     key TEXT NOT NULL, headers TEXT NOT NULL, value BLOB NOT NULL, bytes INTEGER NOT NULL,
     PRIMARY KEY (topic, part, offset));
   CREATE TABLE ends (
     topic TEXT NOT NULL, part INTEGER NOT NULL, next INTEGER NOT NULL, PRIMARY KEY (topic, part));
   CREATE TABLE marks (
     topic TEXT NOT NULL, grp TEXT NOT NULL, part INTEGER NOT NULL, next INTEGER NOT NULL,
     PRIMARY KEY (topic, grp, part));`,
  // The size of each partition is stored, because adding it up would read every record at each start.
  `ALTER TABLE ends ADD COLUMN bytes INTEGER NOT NULL DEFAULT 0;
   UPDATE ends SET bytes = (SELECT coalesce(sum(r.bytes), 0) FROM records r
     WHERE r.topic = ends.topic AND r.part = ends.part);`,
];

/** The tables that are checked in full at every start. Records grow to gigabytes, and their readers verify signatures. */
const CHECKED_TABLES = ['ends', 'marks'] as const;

export type Appended = Publish & {
  readonly partition: number;
  readonly offset: number;
  readonly atMs: number;
  readonly bytes: number;
};

type Row = {
  part: number;
  offset: number;
  at_ms: number;
  key: string;
  headers: string;
  value: Uint8Array;
};

export type EmbeddedLog = ReturnType<typeof openLog>;

const recordOf = (store: Store, row: Row): BusRecord => ({
  partition: row.part,
  offset: row.offset,
  timestampMs: row.at_ms,
  key: row.key,
  headers: store.json(row.headers),
  value: row.value,
});

const readingOf = (store: Store) => {
  // The plus keeps SQLite from compiling the statement again for each limit.
  const ids = store.statement<[string, number, number, number], { id: number }>(
    `SELECT rowid AS id FROM records
     WHERE topic = ? AND part = ? AND offset >= ? ORDER BY offset LIMIT +?`,
  );
  const row = store.statement<[number], Row>(
    'SELECT part, offset, at_ms, key, headers, value FROM records WHERE rowid = ?',
  );
  /** The oldest records from these positions on. Row ids rise in the order in which records were appended. */
  return function* (topic: string, from: readonly BusPosition[], limit: number) {
    const found = from.flatMap(({ partition, offset }) => ids.all(topic, partition, offset, limit));
    const oldest = found.sort((a, b) => a.id - b.id).slice(0, limit);
    for (const { id } of oldest) yield recordOf(store, row.get(id)!);
  };
};

/** Deleting a whole topic at once would stop the bus for many seconds. */
const DROP_RECORDS_MAX = 128;

/** Statements that free room in a topic. */
const droppingOf = (store: Store) => {
  /** A group has no mark in a partition that was added after its last commit, and has finished nothing there. */
  const floors = store.statement<[string, string], { part: number; floor: number }>(
    `SELECT part, min(next) AS floor FROM marks WHERE topic = ? GROUP BY part
     HAVING count(*) = (SELECT count(DISTINCT grp) FROM marks WHERE topic = ?)`,
  );
  /** The group that has finished least, and so holds back most records. */
  const last = store.statement<[string], { grp: string }>(
    'SELECT grp FROM marks WHERE topic = ? GROUP BY grp ORDER BY sum(next) LIMIT 1',
  );
  const groups = store.statement<[string], { grp: string }>(
    'SELECT DISTINCT grp FROM marks WHERE topic = ?',
  );
  const forget = store.statement<[string, string]>('DELETE FROM marks WHERE topic = ? AND grp = ?');
  const head = store.statement<[string, number], { part: number; offset: number; at_ms: number }>(
    'SELECT part, offset, at_ms FROM records WHERE topic = ? AND part = ? ORDER BY offset LIMIT 1',
  );
  const drop = store.statement<[string, number, number], { bytes: number }>(
    'DELETE FROM records WHERE topic = ? AND part = ? AND offset < ? RETURNING bytes',
  );
  const shrink = store.statement<[number, string, number]>(
    'UPDATE ends SET bytes = bytes - ? WHERE topic = ? AND part = ?',
  );
  /** Returns how many bytes were deleted. */
  const dropBelow = (topic: string, part: number, offset: number): number => {
    let freed = 0;
    for (const { bytes: size } of drop.each(topic, part, offset)) freed += size;
    shrink.run(freed, topic, part);
    return freed;
  };
  return {
    /** The group that has finished least of a topic; undefined when no group has ever read it. */
    lastGroup: (topic: string): string | undefined => last.get(topic)?.grp,
    groups: (topic: string): readonly string[] => groups.all(topic).map(({ grp }) => grp),
    forgetGroup: (topic: string, group: string): void => void forget.run(topic, group),
    /**
     * Deletes, in each partition, the oldest few records that every group of the topic has finished. Returns the number of bytes
     * freed.
     */
    dropFinished: (topic: string): number => {
      let freed = 0;
      for (const { part, floor } of floors.all(topic, topic)) {
        const first = head.get(topic, part)?.offset ?? floor;
        if (first < floor)
          freed += dropBelow(topic, part, Math.min(floor, first + DROP_RECORDS_MAX));
      }
      return freed;
    },
    /** Deletes the oldest records, even if groups have not read them, until `bytes` are freed. Returns the number of bytes freed. */
    dropOldest: (topic: string, partitions: number, bytes: number): number => {
      let freed = 0;
      while (freed < bytes) {
        const heads = Array.from({ length: partitions }, (_, part) => head.all(topic, part)).flat();
        const [oldest] = heads.sort((a, b) => a.at_ms - b.at_ms);
        if (oldest === undefined) break;
        freed += dropBelow(topic, oldest.part, oldest.offset + 1);
      }
      return freed;
    },
  };
};

export const openLog = (file: string) => {
  const store = openStore(file, { migrations: MIGRATIONS, checked: CHECKED_TABLES });
  const insert = store.statement<
    [string, number, number, number, string, string, Uint8Array, number]
  >('INSERT INTO records VALUES (?, ?, ?, ?, ?, ?, ?, ?)');
  const end = store.statement<[string, number, number, number]>(
    `INSERT INTO ends VALUES (?, ?, ?, ?) ON CONFLICT (topic, part)
     DO UPDATE SET next = excluded.next, bytes = bytes + excluded.bytes`,
  );
  const ends = store.statement<[], { topic: string; partition: number; end: number }>(
    'SELECT topic, part AS partition, next AS end FROM ends',
  );
  const partitions = store.statement<[], { count: number }>(
    'SELECT coalesce(max(part) + 1, 0) AS count FROM (SELECT part FROM ends UNION SELECT part FROM marks)',
  );
  const mark = store.statement<[string, string, number, number]>(
    `INSERT INTO marks VALUES (?, ?, ?, ?) ON CONFLICT (topic, grp, part)
     DO UPDATE SET next = max(next, excluded.next)`,
  );
  const marks = store.statement<[string, string], { part: number; next: number }>(
    'SELECT part, next FROM marks WHERE topic = ? AND grp = ?',
  );
  const bytes = store.statement<[string], { bytes: number }>(
    'SELECT coalesce(sum(bytes), 0) AS bytes FROM ends WHERE topic = ?',
  );
  return {
    append: ({ topic, partition, offset, atMs, key, headers, value, bytes: size }: Appended) => {
      insert.run(topic, partition, offset, atMs, key, JSON.stringify(headers), value, size);
      end.run(topic, partition, offset + 1, size);
    },
    ends: () => ends.all(),
    /** The number of partitions that records or marks refer to. */
    partitions: (): number => partitions.get()!.count,
    read: readingOf(store),
    mark: (topic: string, group: string, positions: readonly number[]) => {
      for (const [part, next] of positions.entries()) mark.run(topic, group, part, next);
    },
    /** The stored mark of a group in each partition; 0 when there is none. */
    marks: (topic: string, group: string, partitions: number): number[] => {
      const found = new Array<number>(partitions).fill(0);
      for (const { part, next } of marks.all(topic, group))
        if (part < partitions) found[part] = next;
      return found;
    },
    bytes: (topic: string): number => bytes.get(topic)!.bytes,
    ...droppingOf(store),
    transaction: <T>(work: () => T): T => store.transaction(work),
    close: () => store.close(),
  };
};
