/**
 * The agent's SQLite file: its policies with checksums, the outbox of acknowledgements, how far the agent has read
 * the topic of policies, and since when it has known each client. They are in one file so that they cannot contradict each
 * other: an agent that loses it starts anew.
 */
import { crypto } from '#native/crypto.ts';
import { damagedStore, openStore, type Store } from '#native/store.ts';
import { hex, utf8Lent } from '#proto/bytes.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { bookmarks, LAST_READ_TABLE, READ_MARKS_TABLE } from '#runtime/bus/read-marks.ts';
import type { Ack } from '../acks/acks.ts';
import type { Entry } from '../policies/registry.ts';
import type { Commands } from '../state.ts';
import { ADMISSIONS_TABLE, admissionRows } from './admission-table.ts';
import { CLIENTS_TABLE, clientRows, type Log } from './client-table.ts';

const MIGRATIONS = [
  `CREATE TABLE policies (id TEXT PRIMARY KEY, body TEXT NOT NULL, digest TEXT NOT NULL);
   CREATE TABLE outbox (seq INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, policy TEXT NOT NULL,
     body BLOB NOT NULL);`,
  ADMISSIONS_TABLE,
  `CREATE TABLE marks (part INTEGER PRIMARY KEY, next INTEGER NOT NULL);
   CREATE TABLE began (at_ms INTEGER NOT NULL);`,
  `${READ_MARKS_TABLE}
   INSERT INTO read_marks SELECT '${TOPICS.policyUpdates}', part, next FROM marks;
   DROP TABLE marks;`,
  // Ids are random, so an index on them would be rewritten on disk almost entirely with every batch.
  `CREATE TABLE entries (seq INTEGER PRIMARY KEY, id TEXT NOT NULL, body TEXT NOT NULL,
     digest TEXT NOT NULL);
   INSERT INTO entries SELECT rowid, id, body, digest FROM policies;
   DROP TABLE policies;
   ALTER TABLE entries RENAME TO policies;`,
  LAST_READ_TABLE,
  CLIENTS_TABLE,
];
/**
 * Each transaction waits for the disk, so published acknowledgements leave the outbox in batches: with the next save, after SETTLE_MS
 * without another, or when there are ACKED_MAX. Any that a crash leaves behind are resent and recognized by their ids.
 */
const SETTLE_MS = 500;
const ACKED_MAX = 4096;
const digestOf = (body: string): string => hex(crypto.sha256(utf8Lent(body)));

type Row = { readonly id: string; readonly body: string; readonly digest: string };

/** Throws if the checksum differs, because a corrupt row must neither become a firewall rule nor be ignored. */
export const entryOf = (file: string, row: Row): Entry => {
  if (digestOf(row.body) !== row.digest) {
    throw damagedStore(file, `policy ${row.id} is damaged: its checksum differs`);
  }
  // Rows written by an older release may lack `turn` and `height`.
  return { turn: 0, height: 0, ...(JSON.parse(row.body) as Omit<Entry, 'turn' | 'height'>) };
};

/** Returns the time at which this store was created, Unix ms. */
const beginning = (store: Store, nowMs: number): number => {
  const began = store.statement<[], { atMs: number }>('SELECT at_ms AS atMs FROM began').get();
  if (began === undefined) store.statement<[number]>('INSERT INTO began VALUES (?)').run(nowMs);
  return began?.atMs ?? nowMs;
};

/** The map from policy id to row is kept in memory instead of in an index on disk. */
const policyRows = (store: Store, file: string) => {
  const known = store.statement<[], { id: string; seq: number }>(
    'SELECT id, seq FROM policies ORDER BY seq',
  );
  const rows = new Map(known.all().map(({ id, seq }) => [id, seq]));
  let last = rows.values().toArray().at(-1) ?? 0;
  const all = store.statement<[], Row>('SELECT id, body, digest FROM policies');
  const put = store.statement<[number, string, string, string]>(
    'INSERT OR REPLACE INTO policies VALUES (?, ?, ?, ?)',
  );
  const drop = store.statement<[number]>('DELETE FROM policies WHERE seq = ?');
  return {
    all: (): readonly Entry[] => all.all().map((row) => entryOf(file, row)),
    /** Must run in a transaction. If that fails, the policy keeps its row number, and its next `put` writes the row. */
    put: (entry: Entry): void => {
      const body = JSON.stringify(entry);
      const seq = rows.get(entry.id) ?? ++last;
      rows.set(entry.id, seq);
      put.run(seq, entry.id, body, digestOf(body));
    },
    /** Must run in a transaction. */
    drop: (id: string): void => {
      const seq = rows.get(id);
      if (seq !== undefined) drop.run(seq);
    },
    /** Call this after the transaction of `drop` has committed. */
    dropped: (id: string): void => {
      rows.delete(id);
    },
  };
};

/** Throws StoreError if the file cannot be opened. */
export const openDisk = (file: string, log: Log) => {
  const store = openStore(file, { migrations: MIGRATIONS });
  const policies = policyRows(store, file);
  const outbox = store.statement<[], { id: string; policy: string; body: Uint8Array }>(
    'SELECT id, policy, body FROM outbox ORDER BY seq',
  );
  const enqueue = store.statement<[string, string, Uint8Array]>(
    'INSERT INTO outbox (id, policy, body) VALUES (?, ?, ?) ON CONFLICT (id) DO NOTHING',
  );
  const admissions = admissionRows(store);
  const marks = bookmarks(store);
  const sent = store.statement<[string]>('DELETE FROM outbox WHERE id = ?');
  const acked: string[] = [];
  let timer: NodeJS.Timeout | undefined;
  /** Must run in a transaction. If that fails, the ids stay in `acked` and a later transaction deletes their rows. */
  const takeOff = (): void => {
    for (const id of acked) sent.run(id);
  };
  const settle = (): void => {
    clearTimeout(timer);
    timer = undefined;
    if (acked.length > 0) store.transaction(takeOff);
    acked.length = 0;
  };
  return {
    load: (nowMs: number) => ({
      ...marks.of(TOPICS.policyUpdates),
      sinceMs: beginning(store, nowMs),
      entries: policies.all(),
      acks: outbox.all().map((row): Ack => ({ id: row.id, policyId: row.policy, bytes: row.body })),
      admitted: admissions.all(),
    }),
    /** Returns the acks that were not in the outbox before. */
    save: ({ entries, acks, forgotten, admitted, positions }: Commands['save']): readonly Ack[] => {
      const fresh = store.transaction(() => {
        takeOff();
        for (const entry of entries) policies.put(entry);
        for (const id of forgotten) policies.drop(id);
        admissions.add(admitted);
        marks.move(TOPICS.policyUpdates, positions);
        return acks.filter((ack) => enqueue.run(ack.id, ack.policyId, ack.bytes).changes > 0);
      });
      for (const id of forgotten) policies.dropped(id);
      acked.length = 0;
      return fresh;
    },
    clients: clientRows(store, log),
    rewind: (): void => marks.rewind(TOPICS.policyUpdates),
    /** Schedules a published acknowledgement for deletion from the outbox. After a crash before that, it is sent again. */
    acked: (id: string): void => {
      acked.push(id);
      if (acked.length >= ACKED_MAX) settle();
      else if (timer === undefined) timer = setTimeout(settle, SETTLE_MS);
      else timer.refresh();
    },
    close: () => {
      try {
        settle();
      } finally {
        store.close();
      }
    },
  };
};
