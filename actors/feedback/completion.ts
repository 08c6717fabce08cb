/**
 * Decides when a finite run is complete: its source has ended, its anomalies have a final state, its policies are acknowledged, and
 * SQL has the corresponding blocks.
 */
import type { Answered } from '#runtime/actor.ts';
import { persistence } from '../persistence/protocol.ts';
import { newestHeight, unacked, unseenPolicies } from './ledger.ts';
import type { Fx, Self, State } from './state.ts';

const STATUS_DEADLINE_MS = 1000;

const isSettled = ({ drained, busCaughtUp, ledger }: State): boolean =>
  drained &&
  busCaughtUp &&
  ledger.open.size === 0 &&
  unacked(ledger) === 0 &&
  unseenPolicies(ledger) === 0;

/** Only a source of this node ends its run. A center goes on serving the other sites when one of them has read its recording. */
export const onDrained = (
  state: State,
  message: Extract<Self, { kind: 'drained' }>,
  fx: Fx,
): void => {
  if (state.node === undefined) return fx.stash(message);
  if (message.node !== state.node) return;
  state.drained = true;
  fx.after(0, { kind: 'sweep' }, 'sweep');
};

/** The first log line comes this long after the source has ended. The time doubles for each further line. */
const TELL_FIRST_MS = 30_000;

/** Logs what a finite run is still waiting for, if the wait is long. */
export const tellOpen = (state: State, fx: Fx, atMs: number): void => {
  const { drained, complete: isComplete, busCaughtUp, ledger, waiting } = state;
  if (!drained || isComplete) return;
  if (waiting.sinceMs === 0) Object.assign(waiting, { sinceMs: atMs, nextMs: TELL_FIRST_MS });
  const forMs = atMs - waiting.sinceMs;
  if (forMs < waiting.nextMs) return;
  waiting.nextMs = 2 * forMs;
  fx.log('info', 'the source has ended, and the run waits for its detections to be processed', {
    anomalies: ledger.open.size,
    anomaly: ledger.open.keys().next().value ?? '',
    acknowledgements: unacked(ledger),
    policies: unseenPolicies(ledger),
    ...{ busRead: busCaughtUp, sqlAlone: isSettled(state) },
  });
};

const complete = (state: State, fx: Fx): void => {
  state.complete = true;
  fx.signal({ kind: 'complete' });
};

/** Called after every change and for each sweep, so that a lagging projector is asked again. */
export const completeIfSettled = (state: State, fx: Fx, atMs: number): void => {
  if (state.complete || !isSettled(state)) return;
  if (state.config.projectionWaitMs === 0) return complete(state, fx);
  if (state.settledAtMs === 0) state.settledAtMs = atMs;
  if (state.asksProjector) return;
  state.asksProjector = true;
  // A projector that is still starting answers when it runs. Each question that it found expired would be a dead letter in the report.
  const leftMs = state.settledAtMs + state.config.projectionWaitMs - atMs;
  const deadlineMs = Math.max(leftMs, STATUS_DEADLINE_MS);
  fx.ask(persistence, { kind: 'status' }, { kind: 'projector' }, deadlineMs);
};

export const onProjector = (
  state: State,
  result: Answered<typeof persistence, 'status'>,
  fx: Fx,
  atMs: number,
): void => {
  state.asksProjector = false;
  if (state.complete || !isSettled(state)) return;
  const height = newestHeight(state.ledger);
  const isThere = result.ok ? result.value.height >= height : result.error === 'no-such-actor';
  if (!isThere && atMs - state.settledAtMs < state.config.projectionWaitMs) return;
  if (!isThere) {
    const text = 'the run ends before SQL has all of the chain; the rest follows at the next start';
    fx.log('warn', text, { chain: height, sql: result.ok ? result.value.height : result.error });
  }
  complete(state, fx);
};
