import { expect, onTestFinished, test } from 'vitest';
import { EARLY_REPORTS_TABLE, openEarlyReports } from '#actors/feedback/early-reports.ts';
import type { EarlyReport } from '#actors/feedback/ledger.ts';
import { openStore } from '#native/store.ts';

const reportOf = (id: string) => ({ id, word: {} }) as EarlyReport;

test('a report whose anomaly never arrives is dropped after a million newer ones', () => {
  const store = openStore(':memory:', { migrations: [EARLY_REPORTS_TABLE] });
  onTestFinished(() => store.close());
  const reports = openEarlyReports(store);
  const kept = store.statement<[], { anomaly: string }>('SELECT anomaly FROM early_reports');
  const ids = () => kept.all().map(({ anomaly }) => anomaly);
  reports.save([reportOf('first'), reportOf('second')]);
  // Only the row numbers matter, so one row can stand in for all those in between.
  store.statement<[]>("INSERT INTO early_reports VALUES (999999, 'between', '{}')").run();
  reports.save([reportOf('millionth')]);
  expect(ids()).toContain('first');
  reports.save([reportOf('one more')]);
  expect(ids().sort()).toEqual(['between', 'millionth', 'one more', 'second']);
});
