/**
 * The outcome for each flow of a table: accused, cleared, or not judged. A flow is accused if the
 * engines' vote on it passes, or if an incident covers it (see `isNamed`).
 */
import { config as ensembleConfig } from '#actors/ensemble/config.ts';
import { ENGINES, type Engine } from '#actors/ensemble/protocol.ts';
import { type Opinion, vote } from '#actors/ensemble/vote.ts';
import { FLOW, floatsOf, flowFirstMs, flowLastMs, recordsOf } from '#proto/flow-batch.ts';
import { defaultParameters } from '#proto/genesis.ts';
import { formatIp } from '#proto/ip.ts';
import { scoreAt, THREATS } from '#proto/threats.ts';
import type { Tell } from '../chain.ts';
import type { Ends, Sighted } from './incidents.ts';

type Batch = { readonly seq: number; readonly flows: number; readonly columns: Uint8Array };
type Verdict = {
  readonly engine: Engine;
  readonly seq: number;
  readonly abstained: boolean;
  readonly scores: Uint8Array;
  readonly confidences: Uint8Array;
};

export type FlowVote = {
  readonly label: number;
  readonly source: string;
  readonly target: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly accused: boolean;
  readonly judged: boolean;
};

export type FlowVotes = {
  /** Sees every message to the ensemble. */
  watch(message: Tell): void;
  readonly votes: FlowVote[];
};

const settings = ensembleConfig.parse({});

const opinionsOn = (verdicts: readonly Verdict[], row: number): Opinion[][] =>
  THREATS.map((threat) =>
    verdicts.flatMap(({ engine, abstained, scores, confidences }) => {
      if (abstained) return [];
      const score = scoreAt(floatsOf(scores), row, threat);
      const confidence = scoreAt(floatsOf(confidences), row, threat);
      return Number.isNaN(score) ? [] : [{ engine, score, confidence, reasons: [] }];
    }),
  );

const decide = ({ flows, columns }: Batch, verdicts: readonly Verdict[]): FlowVote[] => {
  const view = recordsOf(columns);
  return Array.from({ length: flows }, (_, row) => {
    const opinions = opinionsOn(verdicts, row);
    const accused = opinions.some(
      (heard, k) => heard.length > 0 && vote(settings, THREATS[k]!, heard)?.publish === true,
    );
    return {
      label: FLOW.get.labelIndex(view, row),
      source: formatIp(FLOW.address.source(view, row)),
      target: formatIp(FLOW.address.destination(view, row)),
      fromMs: flowFirstMs(view, row),
      toMs: flowLastMs(view, row),
      accused,
      judged: opinions.some((heard) => heard.length > 0),
    };
  });
};

export const flowVotes = (): FlowVotes => {
  const batches = new Map<number, Batch>();
  const heard = new Map<number, Verdict[]>();
  const votes: FlowVote[] = [];
  const watch = (message: Tell): void => {
    if (message.kind === 'batch') {
      const batch = message as Tell & Batch;
      batches.set(batch.seq, batch);
      return;
    }
    if (message.kind !== 'verdict') return;
    const verdict = message as Tell & Verdict;
    const all = [...(heard.get(verdict.seq) ?? []), verdict];
    heard.set(verdict.seq, all);
    const batch = batches.get(verdict.seq);
    if (all.length < ENGINES.length || batch === undefined) return;
    votes.push(...decide(batch, all));
    batches.delete(verdict.seq);
    heard.delete(verdict.seq);
  };
  return { watch, votes };
};

/** The TTL of an address's first policy. Flows up to this long after an incident count too. */
const IN_FORCE_MS = defaultParameters.ttlLadderS[0]! * 1000;

const isBetween = (flow: FlowVote, { source, target }: Ends): boolean =>
  (source !== '' || target !== '') &&
  (source === '' || source === flow.source) &&
  (target === '' || target === flow.target);

/**
 * Whether the flow has the addresses that a report of an incident names, at the incident's time. Labels must play no part in this, so
 * a report that names only a victim covers its visitors too.
 */
export const isNamed = (flow: FlowVote, incidents: readonly Sighted[]): boolean =>
  incidents.some(
    (incident) =>
      flow.fromMs <= incident.toMs + IN_FORCE_MS &&
      flow.toMs >= incident.fromMs &&
      (isBetween(flow, incident) || incident.later?.some((ends) => isBetween(flow, ends))),
  );
