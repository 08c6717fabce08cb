/**
 * Operators' verdicts, in the store of feedback. The actor writes them for the API, and the command `judge` writes them directly, so
 * it needs no running node. Nobody caches them, because a cache could be stale.
 */
import type { Store } from '#native/store.ts';
import type { Judgement } from '../protocol.ts';

export const JUDGEMENTS_TABLE = `
  CREATE TABLE judgements (anomaly TEXT PRIMARY KEY, at_ms INTEGER NOT NULL, word TEXT NOT NULL,
    who TEXT NOT NULL, reason TEXT NOT NULL) WITHOUT ROWID;`;

type Row = Omit<Judgement, 'atMs'> & { readonly at: number };

export type Judgements = {
  /** Replaces any earlier verdict. Returns false and writes nothing if there is no such anomaly. */
  judge(anomaly: string, judgement: Judgement): boolean;
  of(anomaly: string): Judgement | undefined;
};

export const openJudgements = (store: Pick<Store, 'statement'>): Judgements => {
  const write = store.statement<[number, string, string, string, string]>(
    `INSERT INTO judgements SELECT id, ?, ?, ?, ? FROM anomalies WHERE id = ?
     ON CONFLICT (anomaly) DO UPDATE SET
     at_ms = excluded.at_ms, word = excluded.word, who = excluded.who, reason = excluded.reason`,
  );
  const read = store.statement<[string], Row>(
    'SELECT at_ms AS at, word, who AS by, reason FROM judgements WHERE anomaly = ?',
  );
  return {
    judge: (anomaly, { atMs, word, by, reason }) =>
      write.run(atMs, word, by, reason, anomaly).changes > 0,
    of: (anomaly) => {
      const row = read.get(anomaly);
      if (row === undefined) return undefined;
      const { at: atMs, word, by, reason } = row;
      return { word, by, reason, atMs };
    },
  };
};
