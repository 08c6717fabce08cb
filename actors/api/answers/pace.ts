/**
 * Limits the share of each actor's time that the API's queries take, so that no number of clients slows down detection or consensus.
 * Pure.
 *
 * Each actor has a lane. Time during which a query is outstanding adds to the lane's debt, which is repaid at `SHARE` of the elapsed
 * time. A lane that has been idle allows a burst.
 */

/** The share of an actor's time that the API may use. */
const SHARE = 0.2;
/** Queries wait only once the debt has reached this. */
const BURST_MS = 150;
/** Caps the debt, so that an actor that was unresponsive for a long time is queried again after a second. */
const OWED_MS_MAX = 350;
const OPEN_MAX = 4;

export type Lane<T> = {
  open: number;
  /** Time that is not paid back yet. */
  owedMs: number;
  atMs: number;
  /** Queued queries, oldest first, with the time at which each began to wait. */
  readonly waiting: { readonly question: T; readonly sinceMs: number }[];
};

export const newLane = <T>(atMs: number): Lane<T> => ({ open: 0, owedMs: 0, atMs, waiting: [] });

const pass = (lane: Lane<unknown>, atMs: number): void => {
  const passedMs = Math.max(0, atMs - lane.atMs);
  const usedMs = lane.open > 0 ? passedMs : 0;
  lane.owedMs = Math.min(OWED_MS_MAX, Math.max(0, lane.owedMs + usedMs - passedMs * SHARE));
  lane.atMs = atMs;
};

const mayAsk = ({ open, owedMs }: Lane<unknown>): boolean => open < OPEN_MAX && owedMs < BURST_MS;

/** Returns true if the query may be sent now, and otherwise queues it. */
export const enter = <T>(lane: Lane<T>, question: T, atMs: number): boolean => {
  pass(lane, atMs);
  if (lane.waiting.length === 0 && mayAsk(lane)) {
    lane.open += 1;
    return true;
  }
  lane.waiting.push({ question, sinceMs: atMs });
  return false;
};

/** Records that a query was answered or abandoned. */
export const leave = (lane: Lane<unknown>, atMs: number): void => {
  pass(lane, atMs);
  lane.open -= 1;
};

/** Dequeues the queries that may be sent now, and those that have passed their deadline. */
export const next = <T extends { readonly ms: number }>(
  lane: Lane<T>,
  atMs: number,
): { readonly ready: readonly T[]; readonly late: readonly T[] } => {
  pass(lane, atMs);
  const [ready, late]: [T[], T[]] = [[], []];
  for (;;) {
    const [first] = lane.waiting;
    if (first === undefined) break;
    const isLate = atMs - first.sinceMs >= first.question.ms;
    if (!isLate && !mayAsk(lane)) break;
    lane.waiting.shift();
    (isLate ? late : ready).push(first.question);
    if (!isLate) lane.open += 1;
  }
  return { ready, late };
};

/** The delay until the lane should be checked again; 0 if nothing waits or an answer is outstanding. */
export const pauseOf = ({ open, owedMs, waiting }: Lane<unknown>): number =>
  waiting.length === 0 || open > 0 ? 0 : Math.ceil((owedMs - BURST_MS) / SHARE) + 1;
