import { join } from 'node:path';
import { HEARD, type HeardTopic } from '#actors/feedback/state.ts';
import { MIGRATIONS, STORE_FILE } from '#actors/feedback/store.ts';
import { openStore } from '#native/store.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import type { Bookmark } from '#runtime/bus/read-marks.ts';

const UNREAD: Bookmark = { positions: [BEGINNING], lastRead: [] };

/** What the store of a feedback says that has heard nothing yet. */
export const NOTHING_STORED = {
  node: 'center',
  ...{ open: [], heights: [], policies: [], outcomes: [], finished: [] },
  missed: { reports: [], acks: [], repeated: [], committedLate: [] },
  bookmarks: Object.fromEntries(HEARD.map((topic) => [topic, UNREAD])) as Record<
    HeardTopic,
    Bookmark
  >,
};

/** The store as release 0.1.0 leaves it, with an anomaly that it knew. */
export const storeOfRelease = (folder: string, anomaly: { readonly id: string }): void => {
  const store = openStore(join(folder, STORE_FILE), { migrations: MIGRATIONS.slice(0, 3) });
  store
    .statement<[string, string]>("INSERT INTO anomalies VALUES (?, 'PUBLISHED', 5, 1, 0, ?)")
    .run(anomaly.id, JSON.stringify(anomaly));
  store.close();
};
