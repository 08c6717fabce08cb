/** The I/O of the notify actor: the channels, and one SQLite file that is written before anything is sent. */
import { join } from 'node:path';
import { readGenesis } from '#native/genesis-file.ts';
import { damagedStore, openStore, type Store } from '#native/store.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Io } from '#runtime/actor.ts';
import {
  type Bookmarks,
  bookmarks,
  LAST_READ_TABLE,
  READ_MARKS_TABLE,
} from '#runtime/bus/read-marks.ts';
import { openChannels } from './channels/opening.ts';
import type { NotifyConfig } from './config.ts';
import {
  type Change,
  type Commands,
  type Finished,
  HEARD,
  type Kept,
  newKept,
  type Opened,
  type Self,
  type Shelf,
} from './state.ts';

/** A row that is written again keeps its place, so each shelf is read in the order in which it was filled. */
const MIGRATIONS = [
  `CREATE TABLE kept (place INTEGER PRIMARY KEY AUTOINCREMENT, shelf TEXT NOT NULL,
     key TEXT NOT NULL, body TEXT NOT NULL, UNIQUE (shelf, key));`,
  READ_MARKS_TABLE,
  LAST_READ_TABLE,
  // This step only raises the version, so that a release that cannot load the shelf `awaited` refuses the store.
  'SELECT 1',
];

const writer = (store: Store, marks: Bookmarks) => {
  const put = store.statement<[string, string, string]>(
    `INSERT INTO kept (shelf, key, body) VALUES (?, ?, ?)
     ON CONFLICT (shelf, key) DO UPDATE SET body = excluded.body`,
  );
  const remove = store.statement<[string, string]>('DELETE FROM kept WHERE shelf = ? AND key = ?');
  return (changes: readonly Change[], records: readonly Finished[]): void =>
    store.transaction(() => {
      for (const topic of HEARD) {
        marks.move(
          TOPICS[topic],
          records.filter((one) => one.topic === topic),
        );
      }
      for (const { shelf, key, value } of changes) {
        if (value === undefined) remove.run(shelf, key);
        else put.run(shelf, key, JSON.stringify(value));
      }
    });
};

type Row = { readonly shelf: Shelf; readonly key: string; readonly body: string };

const load = (store: Store, file: string): Kept => {
  const kept = newKept();
  const rows = store.statement<[], Row>('SELECT shelf, key, body FROM kept ORDER BY place');
  for (const { shelf, key, body } of rows.all()) {
    if (!Object.hasOwn(kept, shelf)) throw damagedStore(file, 'a row belongs to no shelf');
    kept[shelf].set(key, store.json<never>(body));
  }
  return kept;
};

const bookmarksIn = (marks: Bookmarks): Opened['bookmarks'] => {
  const begun = HEARD.filter((topic) => marks.has(TOPICS[topic]));
  return Object.fromEntries(begun.map((topic) => [topic, marks.of(TOPICS[topic])]));
};

export const io: Io<NotifyConfig, Self, Commands> = async (config, port) => {
  const file = join(port.dataDir, 'notify.sqlite');
  const store = openStore(file, { migrations: MIGRATIONS });
  const genesis = readGenesis(port.node.genesis);
  const marks = bookmarks(store);
  const save = writer(store, marks);
  const channels = await openChannels(config, { node: port.node.name, now: port.now });
  const end = new AbortController();
  const deliver = (message: Self): void => {
    // Each command has one result and few run at a time, so a full mailbox here is a bug rather than overload.
    if (!port.deliver(message))
      throw new Error('the mailbox of notify has no room for its own result');
  };
  return {
    commands: {
      open: () => {
        deliver({
          kind: 'opened',
          genesis,
          bookmarks: bookmarksIn(marks),
          kept: load(store, file),
          uptimeMs: process.uptime() * 1000,
        });
      },
      rewind: marks.rewind,
      save: ({ changes, records, seq }) => {
        save(changes, records);
        deliver({ kind: 'saved', records, seq });
      },
      send: async ({ channel, key, notice, only }) => {
        const attempt = await channels.get(channel)!(notice, end.signal, only);
        if (!end.signal.aborted) deliver({ kind: 'sent', channel, key, ...attempt });
      },
    },
    close: () => {
      end.abort();
      store.close();
    },
  };
};
