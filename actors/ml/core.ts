/**
 * Scores finished flows with one model, and answers the batches in order. It abstains on what the model does not know: windows,
 * flows of other protocols or of one packet, and vectors that are not finite. It abstains on a whole batch if the run fails or is
 * late, or too many batches of a live source wait.
 */

import { ensemble } from '#actors/ensemble/protocol.ts';
import { floatsOf, recordsOf } from '#proto/flow-batch.ts';
import { encodeMeasure } from '#proto/model-reasons.ts';
import { unreachable } from '#proto/result.ts';
import { newScores, setScore, type Threat } from '#proto/threats.ts';
import { ABSTAINED, type EncodedVerdict, encodeVerdict } from '#proto/verdict.ts';
import type { Core, Effects, MessagesTo } from '#runtime/actor.ts';
import type { MlConfig } from './config.ts';
import type { Manifest, ModelEntry } from './manifest.ts';
import type { ml } from './protocol.ts';
import { type Selection, select, UNLIKE } from './selection.ts';

export type Self =
  | MessagesTo<typeof ml>
  /** The model is open and has answered a probe. */
  | { readonly kind: 'opened'; readonly manifest: Manifest; readonly model: ModelEntry }
  /** One score for each selected row. */
  | {
      readonly kind: 'scored';
      readonly ticket: number;
      readonly scores: Float32Array;
      readonly tookMs: number;
    }
  | { readonly kind: 'failed'; readonly ticket: number; readonly reason: string }
  | { readonly kind: 'late'; readonly ticket: number };

export type Commands = {
  describe: Record<never, never>;
  /** Scores `rows` of `vectors`, one run at a time. */
  score: {
    readonly ticket: number;
    readonly vectors: Uint8Array;
    readonly rows: Uint32Array;
  };
};

type Fx = Effects<Self, Commands>;
type Pending = {
  readonly ticket: number;
  readonly epoch: number;
  readonly seq: number;
  readonly subjects: number;
  readonly rows: Uint32Array;
  verdict: EncodedVerdict | undefined;
};

export type State = {
  readonly config: MlConfig;
  model: ModelEntry | undefined;
  /** The reference values from which the ensemble computes the model's reasons. */
  measure: Uint8Array | undefined;
  epoch: number;
  /** The reasons for abstaining that were logged in this epoch. Each is logged only once. */
  readonly said: Set<string>;
  tickets: number;
  /** The number of unfinished runs, including late ones. Limiting it bounds the shared memory that is held. */
  running: number;
  /** Oldest first. Verdicts are sent from the front, so that batches keep their order. */
  pending: Pending[];
};

const init = (config: MlConfig): State => ({
  config,
  model: undefined,
  measure: undefined,
  epoch: 0,
  said: new Set(),
  tickets: 0,
  running: 0,
  pending: [],
});

const timerOf = (ticket: number): string => `run-${ticket}`;

/** Sends the finished verdicts, up to the first batch that is still being scored. */
const answer = (state: State, fx: Fx): void => {
  while (state.pending[0]?.verdict !== undefined) {
    const { epoch, seq, verdict, ticket } = state.pending.shift()!;
    fx.cancel(timerOf(ticket));
    fx.tell(ensemble, { kind: 'verdict', engine: 'ml', epoch, seq, ...verdict! });
  }
};

const settle = (state: State, ticket: number, verdict: EncodedVerdict, fx: Fx): void => {
  const waiting = state.pending.find((entry) => entry.ticket === ticket);
  if (waiting === undefined || waiting.verdict !== undefined) return;
  waiting.verdict = verdict;
  answer(state, fx);
};

const count = ({ said }: State, selection: Selection, windows: number, fx: Fx): void => {
  const { rows, unknown, broken, unlike } = selection;
  for (const why of UNLIKE) {
    if (unlike[why] === 0) continue;
    fx.emit('flows_unlike', unlike[why]);
    if (said.has(why)) continue;
    said.add(why);
    fx.log('info', `the model abstains on flows unlike its training data: ${why}`);
  }
  if (rows.length > 0) fx.emit('flows_scored', rows.length);
  if (unknown > 0) fx.emit('flows_unknown', unknown);
  if (broken > 0) fx.emit('vectors_broken', broken);
  if (windows > 0) fx.emit('windows_abstained', windows);
};

const onBatch = (state: State, batch: Extract<Self, { readonly kind: 'batch' }>, fx: Fx): void => {
  if (batch.epoch < state.epoch) return;
  if (batch.epoch > state.epoch) {
    for (const { ticket } of state.pending) fx.cancel(timerOf(ticket));
    state.pending = [];
    state.said.clear();
    state.epoch = batch.epoch;
  }
  state.tickets += 1;
  const ticket = state.tickets;
  const { epoch, seq, flows, windows } = batch;
  const put = (rows: Uint32Array, verdict?: EncodedVerdict): void => {
    state.pending.push({ ticket, epoch, seq, subjects: flows + windows, rows, verdict });
  };
  const none = new Uint32Array(0);
  // For a recording, telemetry itself limits the number of batches that wait.
  const isFull = batch.isRecorded !== true && state.running >= state.config.inFlightMax;
  if (state.model === undefined || isFull) {
    fx.emit('batches_shed', 1);
    put(none, ABSTAINED);
    return answer(state, fx);
  }
  const { knows } = state.model;
  const selection = select(knows, floatsOf(batch.vectors), recordsOf(batch.columns), flows);
  count(state, selection, windows, fx);
  if (selection.rows.length === 0) {
    put(none, ABSTAINED);
    return answer(state, fx);
  }
  put(selection.rows);
  state.running += 1;
  fx.io('score', { ticket, vectors: batch.vectors, rows: selection.rows });
  // A recording needs no timeout here. The ensemble has its own deadline for a run that hangs.
  if (batch.isRecorded === true) return;
  fx.after(state.config.runTimeoutMs, { kind: 'late', ticket }, timerOf(ticket));
};

const verdictOf = (
  waiting: Pending,
  threat: Threat,
  measure: Uint8Array,
  scores: Float32Array,
): EncodedVerdict => {
  const matrix = newScores(waiting.subjects);
  const confidences = newScores(waiting.subjects);
  const { rows } = waiting;
  for (let k = 0; k < rows.length; k += 1) {
    const score = scores[k]!;
    setScore(matrix, rows[k]!, threat, score);
    // A calibrated score is the probability of an attack, so the confidence is the probability of the likelier class.
    setScore(confidences, rows[k]!, threat, Math.max(score, 1 - score));
  }
  return { ...encodeVerdict(matrix, confidences, []), measure };
};

const isUsable = (scores: Float32Array, rows: number): boolean =>
  scores.length === rows && scores.every((score) => score >= 0 && score <= 1);

const onScored = (
  state: State,
  message: Extract<Self, { readonly kind: 'scored' }>,
  fx: Fx,
): void => {
  const { ticket, scores, tookMs } = message;
  fx.emit('run_seconds', tookMs / 1000);
  const waiting = state.pending.find((entry) => entry.ticket === ticket);
  if (waiting === undefined || state.model === undefined || state.measure === undefined) return;
  if (!isUsable(scores, waiting.rows.length)) {
    fx.emit('runs_failed', 1);
    fx.log('error', 'the model returned an invalid score', { model: state.model.version });
    return settle(state, ticket, ABSTAINED, fx);
  }
  settle(state, ticket, verdictOf(waiting, state.model.threat, state.measure, scores), fx);
};

const step = (state: State, message: Self, fx: Fx): void => {
  switch (message.kind) {
    case 'batch':
      return onBatch(state, message, fx);
    case 'opened':
      state.model = message.model;
      state.measure = encodeMeasure({ ...message.model, ...message.manifest.benign });
      fx.signal({ kind: 'fact', name: 'model', value: message.model.version });
      fx.log('info', 'model opened', { model: message.model.version });
      return;
    case 'scored':
      state.running -= 1;
      return onScored(state, message, fx);
    case 'failed':
      state.running -= 1;
      fx.emit('runs_failed', 1);
      fx.log('error', 'a run of the model failed', { reason: message.reason });
      return settle(state, message.ticket, ABSTAINED, fx);
    case 'late':
      fx.emit('runs_late', 1);
      return settle(state, message.ticket, ABSTAINED, fx);
    default:
      return unreachable(message);
  }
};

export const core: Core<MlConfig, State, Self, Commands> = {
  init,
  start: (_state, fx) => fx.io('describe', {}),
  step,
};
