/** The report of a run: what went through, how fast, and what went wrong. */
import { shortId } from '#proto/incident-notice.ts';
import type { Incidents } from './incident-list.ts';
import {
  actorNodes,
  counterOf,
  gaugeOf,
  type Quantiles,
  quantilesMs,
  type Snapshot,
  STAGES,
  type Stage,
  stagesOf,
  stateRootsOf,
} from './snapshot.ts';

export type Report = {
  readonly stages: { readonly [S in Stage]: number };
  readonly consensus: {
    readonly height: number;
    readonly blocks: number;
    /** The highest view that a replica is in. */
    readonly views: number;
    readonly viewChanges: number;
    /** From the leader's proposal to the commit of its block; null when there was none. */
    readonly commitLatencyMs: Quantiles | null;
  };
  /** Null where nothing was measured. */
  readonly latencyMs: {
    readonly flowToCommit: Quantiles | null;
    /**
     * From the time in the header of a policy's block to the backend's confirmation that the policy
     * is in force.
     */
    readonly proposalToApplied: Quantiles | null;
    /** From the first validator's commit message on the bus to the same moment. */
    readonly commitToApplied: Quantiles | null;
    /** From the arrival of a policy and its proof at the agent to the same moment. */
    readonly heardToApplied: Quantiles | null;
    readonly commitToFeedback: Quantiles | null;
  };
  readonly actors: readonly {
    readonly name: string;
    readonly restarts: number;
    readonly mailboxDepthMax: number;
    readonly messages: number;
  }[];
  readonly deadLetters: Snapshot['deadLetters'];
  readonly stateRoots: { readonly [validator: string]: string };
  readonly incidents: Incidents;
};

export const reportOf = (snapshot: Snapshot, incidents: Incidents): Report => ({
  stages: stagesOf(snapshot),
  consensus: {
    height: gaugeOf(snapshot, 'replica', 'consensus_height'),
    blocks: counterOf(snapshot, 'replica', 'consensus_blocks'),
    views: gaugeOf(snapshot, 'replica', 'consensus_view'),
    viewChanges: counterOf(snapshot, 'replica', 'consensus_view_changes'),
    commitLatencyMs: quantilesMs(snapshot, 'replica', 'commit_latency_seconds'),
  },
  latencyMs: {
    flowToCommit: quantilesMs(snapshot, 'feedback', 'flow_to_commit_seconds'),
    proposalToApplied: quantilesMs(snapshot, 'enforcer', 'proposal_to_applied_seconds'),
    commitToApplied: quantilesMs(snapshot, 'feedback', 'commit_to_applied_seconds'),
    heardToApplied: quantilesMs(snapshot, 'enforcer', 'heard_to_applied_seconds'),
    commitToFeedback: quantilesMs(snapshot, 'feedback', 'commit_to_feedback_seconds'),
  },
  actors: actorNodes(snapshot.tree).map((node) => ({
    name: node.path,
    restarts: node.restarts,
    mailboxDepthMax: node.mailboxDepthMax ?? 0,
    messages: node.messages ?? 0,
  })),
  deadLetters: {
    total: snapshot.deadLetters.total,
    byReason: snapshot.deadLetters.byReason,
  },
  stateRoots: stateRootsOf(snapshot.tree),
  incidents,
});

const quantiles = (value: Quantiles | null): string =>
  value === null ? 'nothing observed' : `p50 ${value.p50} ms, p99 ${value.p99} ms`;

/** The first `texts` columns are aligned left, and the others right. */
const columns = (rows: readonly (readonly string[])[], texts = 1): string[] => {
  const widths = rows[0]!.map((_, k) => Math.max(...rows.map((row) => row[k]!.length)));
  return rows.map((row) =>
    `  ${row
      .map((cell, k) => (k < texts ? cell.padEnd(widths[k]!) : cell.padStart(widths[k]!)))
      .join('  ')}`.trimEnd(),
  );
};

const rootLines = (report: Report): string[] => {
  const roots = Object.entries(report.stateRoots);
  if (roots.length === 0) return [];
  const distinct = new Set(roots.map(([, root]) => root)).size;
  const verdict = distinct === 1 ? 'equal' : `${distinct} different`;
  const rows = roots.map(([validator, root]) => `  ${validator}  ${root}`);
  return ['', `State roots (${verdict})`, ...rows];
};

const INCIDENTS_SHOWN = 20;

/** A table's clock can be so wrong that no date exists for it. */
const utc = (ms: number): string => (new Date(ms).toJSON() ?? '-').slice(0, 19).replace('T', ' ');

const incidentLines = ({ listed, omitted }: Incidents): string[] => {
  if (listed.length === 0) return [];
  const shown = listed.slice(0, INCIDENTS_SHOWN);
  const rows = shown.map((one) => [
    shortId(one.id),
    utc(one.firstSeenMs),
    one.threat,
    one.source || '-',
    one.target || '-',
    `${one.severity}`,
  ]);
  const total = listed.length + omitted;
  return [
    '',
    total > shown.length ? `Incidents (the ${shown.length} most severe of ${total})` : 'Incidents',
    ...columns([['id', 'first seen (UTC)', 'threat', 'source', 'target', 'severity'], ...rows], 5),
    '',
    '`explain <id>` says why an incident was reported. It needs a running node with',
    'the API; one that is started with --source none reads no traffic.',
  ];
};

/** The report as text for people. */
export const reportTable = (report: Report): string => {
  const { consensus, latencyMs, deadLetters } = report;
  const counts = STAGES.map(([stage]) => `${report.stages[stage]}`);
  const stages = columns([STAGES.map(([stage]) => stage), counts], 0);
  const actors = columns([
    ['actor', 'messages', 'deepest mailbox', 'restarts'],
    ...report.actors.map((one) => [
      one.name,
      `${one.messages}`,
      `${one.mailboxDepthMax}`,
      `${one.restarts}`,
    ]),
  ]);
  const letters = Object.entries(deadLetters.byReason).map(([reason, n]) => `${reason} ${n}`);
  return [
    'Stages',
    ...stages,
    '',
    'Consensus',
    `  height ${consensus.height}, blocks ${consensus.blocks}, views ${consensus.views}, view changes ${consensus.viewChanges}`,
    `  commit: ${quantiles(consensus.commitLatencyMs)}`,
    '',
    'Latency',
    `  flow to commit: ${quantiles(latencyMs.flowToCommit)}`,
    `  proposal to applied: ${quantiles(latencyMs.proposalToApplied)}`,
    `  commit to applied: ${quantiles(latencyMs.commitToApplied)}`,
    `  policy heard to applied: ${quantiles(latencyMs.heardToApplied)}`,
    `  commit to feedback: ${quantiles(latencyMs.commitToFeedback)}`,
    '',
    'Actors',
    ...actors,
    '',
    `Dead letters: ${deadLetters.total}${letters.length > 0 ? ` (${letters.join(', ')})` : ''}`,
    ...rootLines(report),
    ...incidentLines(report.incidents),
  ].join('\n');
};
