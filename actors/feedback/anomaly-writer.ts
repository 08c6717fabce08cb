/** Stores anomalies and the reports on them. Memory holds only open anomalies, so a commit of one that has ended is applied here. */
import type { Store } from '#native/store.ts';
import type { EarlyReports } from './early-reports.ts';
import type { Changes, EarlyReport } from './ledger.ts';
import { type Anomaly, isTerminal, report } from './lifecycle.ts';
import type { LifecycleMirror } from './mirror.ts';
import type { LifecycleState } from './protocol.ts';
import type { Missed } from './state.ts';

type Ended = { readonly state: LifecycleState; readonly body: string };

const commitsOf = ({ id, committedBy }: Anomaly): readonly EarlyReport[] =>
  committedBy.map((one) => ({ id, word: { ...one, kind: 'committed' } }));

/** Has to be called within a transaction. */
export type AnomalyWriter = (
  changes: Pick<Changes, 'anomalies' | 'early'>,
  atMs: number,
) => Pick<Missed, 'reports' | 'repeated' | 'committedLate'>;

export const anomalyWriter = (
  store: Store,
  early: EarlyReports,
  mirror: LifecycleMirror,
  validators: number,
): AnomalyWriter => {
  const upsert = store.statement<[string, string, number, number, number, string]>(
    `INSERT INTO anomalies VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO UPDATE SET
     state = excluded.state, ended = excluded.ended, body = excluded.body`,
  );
  const ended = store.statement<[string], Ended>(
    'SELECT state, body FROM anomalies WHERE id = ? AND ended = 1',
  );
  const write = (a: Anomaly): void => {
    const hasEnded = isTerminal(a.state) ? 1 : 0;
    upsert.run(a.id, a.state, a.severity, a.detectedAtMs, hasEnded, JSON.stringify(a));
    mirror.due(a.id);
  };
  /** Counts the stored commit reports of an anomaly that has ended without a block. Returns whether they commit it. */
  const commitLate = (anomaly: Anomaly, atMs: number): boolean => {
    const commits = early.missedBy([anomaly]).filter(({ word }) => word.kind === 'committed');
    for (const { word } of commits) report(anomaly, word, validators, atMs);
    if (commits.length > 0) write(anomaly);
    return anomaly.state === 'COMMITTED';
  };
  return (changes, atMs) => {
    const anomalies = [...changes.anomalies.values()];
    // The core treats an old anomaly that is read again as new. Its stored history is kept, and only its commits are added.
    const again = new Set(anomalies.filter(({ id }) => ended.get(id) !== undefined));
    for (const anomaly of anomalies) {
      if (again.has(anomaly)) early.save(commitsOf(anomaly));
      else write(anomaly);
    }
    early.save(changes.early);
    const committedLate: string[] = [];
    for (const id of new Set([...anomalies, ...changes.early].map((one) => one.id))) {
      const row = ended.get(id);
      if (row === undefined) continue;
      if (row.state !== 'COMMITTED' && commitLate(store.json<Anomaly>(row.body), atMs)) {
        committedLate.push(id);
      }
      early.forget(id);
    }
    const repeated = [...again].map(({ id }) => [id, ended.get(id)!.state] as const);
    return { reports: early.missedBy(anomalies), repeated, committedLate };
  };
};
