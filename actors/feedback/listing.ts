/**
 * Finds and counts stored anomalies without reading the whole table, which is never pruned. Every filter selects whole groups of one
 * state and one severity. There are few such groups; each has a tally, and is ordered by time in the index.
 */
import type { Store } from '#native/store.ts';
import type { ListQuestion } from './state.ts';

export const TALLIES_TABLE = `
  DROP INDEX anomalies_by_state;
  CREATE INDEX anomalies_by_group ON anomalies (state, severity, at_ms);
  CREATE TABLE tallies (state TEXT NOT NULL, severity INTEGER NOT NULL, n INTEGER NOT NULL,
    PRIMARY KEY (state, severity)) WITHOUT ROWID;
  INSERT INTO tallies SELECT state, severity, count(*) FROM anomalies GROUP BY state, severity;
  CREATE TRIGGER tally_new AFTER INSERT ON anomalies BEGIN
    INSERT INTO tallies VALUES (new.state, new.severity, 1) ON CONFLICT DO UPDATE SET n = n + 1;
  END;
  CREATE TRIGGER tally_moved AFTER UPDATE OF state ON anomalies WHEN new.state <> old.state BEGIN
    UPDATE tallies SET n = n - 1 WHERE state = old.state AND severity = old.severity;
    INSERT INTO tallies VALUES (new.state, new.severity, 1) ON CONFLICT DO UPDATE SET n = n + 1;
  END;`;

/** An empty list of states selects all of them. */
export type Selection = Pick<ListQuestion, 'severityMin' | 'before' | 'beforeId' | 'limit'> & {
  readonly states: readonly string[];
};

type Tally = { readonly state: string; readonly severity: number; readonly n: number };
type IndexEntry = { readonly row: number; readonly atMs: number };
type Found = { readonly state: string; readonly body: string };

export type Listing = {
  /** `found` has at most `limit` anomalies, newest first. `total` counts all that are selected. */
  newest(selection: Selection): { readonly found: readonly Found[]; readonly total: number };
  counts(): { readonly [state: string]: number };
};

export const openListing = (store: Pick<Store, 'statement'>): Listing => {
  const tallies = store.statement<[], Tally>('SELECT state, severity, n FROM tallies WHERE n > 0');
  const older = store.statement<[string, number, number, number, number], IndexEntry>(
    `SELECT rowid AS row, at_ms AS atMs FROM anomalies WHERE state = ?1 AND severity = ?2
       AND at_ms <= ?3 AND (at_ms < ?3 OR rowid < ?4)
     ORDER BY at_ms DESC, rowid DESC LIMIT ?5`,
  );
  const newer = store.statement<[string, number, number, number], Pick<Tally, 'n'>>(
    `SELECT count(*) AS n FROM anomalies WHERE state = ?1 AND severity = ?2
       AND at_ms >= ?3 AND (at_ms > ?3 OR rowid >= ?4)`,
  );
  const placeOf = store.statement<[string], Pick<IndexEntry, 'row'>>(
    'SELECT rowid AS row FROM anomalies WHERE id = ?',
  );
  const read = store.statement<[number], Found>(
    'SELECT state, body FROM anomalies WHERE rowid = ?',
  );
  return {
    newest: ({ states, severityMin, before, beforeId = '', limit }) => {
      const beforeMs = before === 0 ? Number.MAX_SAFE_INTEGER : before;
      const cursor = [beforeMs, placeOf.get(beforeId)?.row ?? 0] as const;
      const entries: IndexEntry[] = [];
      let total = 0;
      for (const { state, severity, n } of tallies.all()) {
        if (severity < severityMin || (states.length > 0 && !states.includes(state))) continue;
        for (const entry of older.each(state, severity, ...cursor, limit)) entries.push(entry);
        total += n - newer.get(state, severity, ...cursor)!.n;
      }
      entries.sort((a, b) => b.atMs - a.atMs || b.row - a.row);
      return { found: entries.slice(0, limit).map(({ row }) => read.get(row)!), total };
    },
    counts: () => {
      const counts: { [state: string]: number } = {};
      for (const { state, n } of tallies.all()) counts[state] = (counts[state] ?? 0) + n;
      return counts;
    },
  };
};
