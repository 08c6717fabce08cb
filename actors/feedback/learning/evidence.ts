/** What the store of feedback knows about the outcome of incidents. An address counts once, however often it was reported. */
import type { Store } from '#native/store.ts';
import type { Judged } from './raise.ts';

/** For each threat, only this many of the most recently judged addresses count. */
const ADDRESSES_MAX = 500;

const INCIDENT = `json_extract(a.body, '$.confidence') AS confidence,
  coalesce(json_extract(a.body, '$.score'), json_extract(a.body, '$.confidence')) AS score,
  coalesce(nullif(json_extract(a.body, '$.srcIp'), ''), json_extract(a.body, '$.dstIp')) AS address`;

/** The newest verdict on each address. CROSS JOIN keeps SQLite from reading all anomalies in search of the few with a verdict. */
const JUDGED = `
  SELECT ${INCIDENT}, j.word AS word, max(j.at_ms) AS atMs
  FROM judgements j CROSS JOIN anomalies a ON a.id = j.anomaly
  WHERE json_extract(a.body, '$.type') = ? AND j.word IS NOT ? AND j.at_ms > ?
  GROUP BY address ORDER BY atMs DESC LIMIT ${ADDRESSES_MAX}`;

/** The newest report of harm for each address, among the incidents without a verdict. */
const HARMED = `
  SELECT ${INCIDENT}, 'wrong' AS word, max(h.at_ms) AS atMs
  FROM harms h CROSS JOIN anomalies a ON a.id = h.anomaly
  WHERE json_extract(a.body, '$.type') = ? AND h.at_ms > ? AND h.at_ms <= ?
    AND NOT EXISTS (SELECT 1 FROM judgements j WHERE j.anomaly = a.id)
  GROUP BY address ORDER BY atMs DESC LIMIT ${ADDRESSES_MAX}`;

type Row = Omit<Outcome, 'isRight'> & { readonly word: string };
type Outcome = Judged & { readonly address: string; readonly confidence: number };

export type Evidence = {
  /** The verdicts that move a threshold: `right` and `wrong`. */
  said(threat: string, sinceMs: number): readonly Outcome[];
  /** All verdicts. An incident that was `expected` was identified correctly, so it is right. */
  verdicts(threat: string, sinceMs?: number): readonly Outcome[];
  /** The incidents whose policies hurt legitimate clients, treated as if they had been judged wrong. */
  hurt(threat: string, sinceMs: number, untilMs?: number): readonly Outcome[];
};

const outcomeOf = ({ confidence, score, address, word }: Row): Outcome => ({
  confidence,
  score,
  address,
  isRight: word !== 'wrong',
});

export const evidenceIn = (store: Pick<Store, 'statement'>): Evidence => {
  const judged = store.statement<[string, without: string | null, number], Row>(JUDGED);
  const harmed = store.statement<[string, number, number], Row>(HARMED);
  return {
    said: (threat, sinceMs) => judged.all(threat, 'expected', sinceMs).map(outcomeOf),
    verdicts: (threat, sinceMs = 0) => judged.all(threat, null, sinceMs).map(outcomeOf),
    hurt: (threat, sinceMs, untilMs = Number.MAX_SAFE_INTEGER) =>
      harmed.all(threat, sinceMs, untilMs).map(outcomeOf),
  };
};
