/** Stores each layout once, because it is often ten times as large as the messages that have it. */
import type { Store } from '#native/store.ts';

export const LAYOUTS_TABLE = `
  CREATE TABLE layouts (id INTEGER PRIMARY KEY, text TEXT NOT NULL UNIQUE);
  ALTER TABLE letters ADD COLUMN layout_id INTEGER;`;

/** Layouts are never deleted, and any producer can write new ones to a topic. Beyond these limits, each letter carries its own. */
export const LAYOUTS_MAX = 256;
const LAYOUT_BYTES_MAX = 16 << 10;

/** Returns a function that gives the number of a layout, or null if it is not shared. Call that within a transaction. */
export const layoutsIn = (store: Store): ((layout: string) => number | null) => {
  const known = store.statement<[string], { id: number }>('SELECT id FROM layouts WHERE text = ?');
  const add = store.statement<[string]>(
    `INSERT INTO layouts (text) SELECT ? WHERE (SELECT count(*) FROM layouts) < ${LAYOUTS_MAX}`,
  );
  return (layout) => {
    if (Buffer.byteLength(layout) > LAYOUT_BYTES_MAX) return null;
    const id = known.get(layout)?.id;
    if (id !== undefined) return id;
    add.run(layout);
    return known.get(layout)?.id ?? null;
  };
};
