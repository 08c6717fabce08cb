/**
 * Stores the validators' reports that were read before their anomaly. Their records are never read again, and memory holds only
 * the newest of them, and none after a restart.
 */
import type { Store } from '#native/store.ts';
import type { EarlyReport } from './ledger.ts';
import { type Anomaly, hasCounted, type Report } from './lifecycle.ts';

export const EARLY_REPORTS_TABLE = `
  CREATE TABLE early_reports (seq INTEGER PRIMARY KEY, anomaly TEXT NOT NULL, body TEXT NOT NULL);
  CREATE INDEX early_reports_by_anomaly ON early_reports (anomaly);`;

/** Some anomalies never arrive, so a report is dropped after this many newer ones. */
const REPORTS_MAX = 1_000_000;

export const openEarlyReports = (store: Pick<Store, 'statement' | 'json'>) => {
  const add = store.statement<[string, string]>('INSERT INTO early_reports VALUES (NULL, ?, ?)');
  const remove = store.statement<[string]>('DELETE FROM early_reports WHERE anomaly = ?');
  const trim = store.statement<[number]>(
    'DELETE FROM early_reports WHERE seq <= (SELECT max(seq) FROM early_reports) - ?',
  );
  const read = store.statement<[string], { readonly body: string }>(
    'SELECT body FROM early_reports WHERE anomaly = ? ORDER BY seq',
  );
  return {
    save: (reports: readonly EarlyReport[]): void => {
      for (const { id, word } of reports) add.run(id, JSON.stringify(word));
      if (reports.length > 0) trim.run(REPORTS_MAX);
    },
    forget: (id: string): void => void remove.run(id),
    /** The stored reports that these anomalies have not counted yet. */
    missedBy: (anomalies: Iterable<Anomaly>): readonly EarlyReport[] =>
      [...anomalies].flatMap((anomaly) =>
        read
          .all(anomaly.id)
          .map(({ body }) => ({ id: anomaly.id, word: store.json<Report>(body) }))
          .filter(({ word }) => !hasCounted(anomaly, word)),
      ),
  };
};

export type EarlyReports = ReturnType<typeof openEarlyReports>;
