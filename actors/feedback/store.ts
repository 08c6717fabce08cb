/** The SQLite file of feedback: its name and its tables. */
import { LAST_READ_TABLE, READ_MARKS_TABLE } from '#runtime/bus/read-marks.ts';
import { CHAIN_MARK_TABLE } from './chain-mark.ts';
import { EARLY_REPORTS_TABLE } from './early-reports.ts';
import { JUDGEMENTS_TABLE } from './judging/judgements.ts';
import { CHANGES_TABLE, HARMS_TABLE } from './learning/changes.ts';
import { TALLIES_TABLE } from './listing.ts';
import { MIRROR_MIGRATION } from './mirror.ts';

export const STORE_FILE = 'feedback.sqlite';

/** The tables that are checked in full at every start. The others grow with the node's history, and so would the check. */
export const CHECKED_TABLES = [
  'read_marks',
  'last_read',
  'acks',
  'early_reports',
  'tallies',
  'judgements',
  'threshold_changes',
  'harms',
  'mirror_mark',
  'chain_mark',
] as const;

/** A query uses the index of policies only if it has this very expression. */
export const POLICY_HEIGHT = "json_extract(body, '$.height')";

export const MIGRATIONS = [
  `CREATE TABLE anomalies (id TEXT PRIMARY KEY, state TEXT NOT NULL, severity INTEGER NOT NULL,
     at_ms INTEGER NOT NULL, ended INTEGER NOT NULL, body TEXT NOT NULL);
   CREATE INDEX anomalies_by_time ON anomalies (at_ms);
   CREATE INDEX anomalies_by_state ON anomalies (state, at_ms);
   CREATE INDEX anomalies_open ON anomalies (ended) WHERE ended = 0;
   CREATE TABLE heights (height INTEGER PRIMARY KEY, body TEXT NOT NULL);
   CREATE TABLE policies (id TEXT PRIMARY KEY, acked TEXT NOT NULL, body TEXT NOT NULL);`,
  MIRROR_MIGRATION,
  READ_MARKS_TABLE,
  `CREATE TABLE acks (policy TEXT NOT NULL, agent TEXT NOT NULL, heard_ms INTEGER NOT NULL, body TEXT NOT NULL,
     PRIMARY KEY (policy, agent)) WITHOUT ROWID;
   CREATE INDEX acks_by_time ON acks (heard_ms);`,
  JUDGEMENTS_TABLE,
  CHANGES_TABLE,
  HARMS_TABLE,
  EARLY_REPORTS_TABLE,
  TALLIES_TABLE,
  `CREATE INDEX policies_by_height ON policies (acked, ${POLICY_HEIGHT});`,
  LAST_READ_TABLE,
  CHAIN_MARK_TABLE,
  'ALTER TABLE threshold_changes ADD COLUMN configured REAL;',
];
