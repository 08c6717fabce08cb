/**
 * The seven states of an anomaly's lifecycle, as pure functions. A state that validators report counts only when f+1 distinct
 * validators agree, so a faulty one cannot change it.
 */
import type { Band } from './learning/calibration.ts';
import { type Judgement, type LifecycleState, shortText } from './protocol.ts';

/** A block outweighs any other end: validators that were away commit what has waited, and some may refuse what the others commit. */
const NEXT: { readonly [S in LifecycleState]: readonly LifecycleState[] } = {
  DETECTED: ['PUBLISHED'],
  PUBLISHED: ['ADMITTED', 'REJECTED', 'TIMEOUT', 'EXPIRED'],
  ADMITTED: ['COMMITTED', 'REJECTED', 'EXPIRED'],
  COMMITTED: [],
  REJECTED: ['COMMITTED'],
  TIMEOUT: ['COMMITTED'],
  EXPIRED: ['COMMITTED'],
};

const OPEN: readonly LifecycleState[] = ['DETECTED', 'PUBLISHED', 'ADMITTED'];

/** Whether no report is awaited any more in this state. */
export const isTerminal = (state: LifecycleState): boolean => !OPEN.includes(state);
export const mayFollow = (from: LifecycleState, to: LifecycleState): boolean =>
  NEXT[from].includes(to);

export type Transition = {
  readonly state: LifecycleState;
  readonly atMs: number;
  /** Why: 'bus', 'validators 2/4', a rejection code, 'deadline'. */
  readonly cause: string;
};

/** One anomaly as feedback keeps it. Sets of validators are arrays of ids, each id once. */
export type Anomaly = {
  readonly id: string;
  readonly type: string;
  readonly source: string;
  readonly srcIp: string;
  readonly dstIp: string;
  readonly severity: number;
  readonly confidence: number;
  /** The engines' score, if the confidence was limited to less. Thresholds apply to the score. */
  readonly score?: number;
  readonly detectedAtMs: number;
  state: LifecycleState;
  readonly transitions: Transition[];
  readonly admittedBy: string[];
  readonly rejectedBy: { readonly validator: string; readonly reason: string }[];
  readonly committedBy: { readonly validator: string; readonly height: number }[];
  height: number;
};

/** An anomaly as the API shows it. */
export type AnomalyView = Omit<Anomaly, 'admittedBy' | 'rejectedBy' | 'committedBy' | 'score'> & {
  readonly validators: {
    readonly admitted: number;
    readonly rejected: number;
    readonly committed: number;
  };
  /** Absent until an operator has judged the anomaly. */
  readonly judgement?: Judgement;
  /** How often such incidents were right. Absent in lists, and while too few have been judged. */
  readonly calibration?: Band;
};

export const viewOf = (anomaly: Anomaly): AnomalyView => {
  const { admittedBy, rejectedBy, committedBy, score: _, ...rest } = anomaly;
  return {
    ...rest,
    // Earlier releases stored these at any length.
    srcIp: shortText(rest.srcIp),
    dstIp: shortText(rest.dstIp),
    validators: {
      admitted: admittedBy.length,
      rejected: rejectedBy.length,
      committed: committedBy.length,
    },
  };
};

/** Moves an anomaly; false (and nothing changes) when the transition is not legal. */
export const transition = (
  anomaly: Anomaly,
  state: LifecycleState,
  atMs: number,
  cause: string,
): boolean => {
  if (!mayFollow(anomaly.state, state)) return false;
  anomaly.state = state;
  anomaly.transitions.push({ state, atMs, cause });
  return true;
};

/** How many validators must agree before a report counts: f+1 of n, so at least one is honest. */
export const believersNeeded = (validators: number): number => Math.floor((validators - 1) / 3) + 1;

export type Report =
  | { readonly kind: 'admitted'; readonly validator: string }
  | { readonly kind: 'rejected'; readonly validator: string; readonly reason: string }
  | { readonly kind: 'committed'; readonly validator: string; readonly height: number };

/** Only a validator's first report of each kind counts. */
export const hasCounted = (anomaly: Anomaly, { kind, validator }: Report): boolean => {
  if (kind === 'admitted') return anomaly.admittedBy.includes(validator);
  const counted = kind === 'rejected' ? anomaly.rejectedBy : anomaly.committedBy;
  return counted.some((known) => known.validator === validator);
};

const count = (anomaly: Anomaly, report: Report): void => {
  if (hasCounted(anomaly, report)) return;
  if (report.kind === 'admitted') anomaly.admittedBy.push(report.validator);
  else if (report.kind === 'rejected') anomaly.rejectedBy.push(report);
  else anomaly.committedBy.push(report);
};

/** Counts one validator's report, and makes every transition that f+1 reports support. Returns the new states. */
export const report = (
  anomaly: Anomaly,
  word: Report,
  validators: number,
  atMs: number,
): readonly LifecycleState[] => {
  if (anomaly.state === 'COMMITTED') return [];
  if (isTerminal(anomaly.state) && word.kind !== 'committed') return [];
  count(anomaly, word);
  const needed = believersNeeded(validators);
  const moved: LifecycleState[] = [];
  const move = (
    state: LifecycleState,
    words: number,
    cause = `validators ${words}/${validators}`,
  ) => {
    if (transition(anomaly, state, atMs, cause)) moved.push(state);
  };
  const height = word.kind === 'committed' ? word.height : 0;
  const commits = anomaly.committedBy.filter((c) => c.height === height).length;
  // A committed anomaly must have been admitted, even if those reports have not arrived yet.
  if (anomaly.admittedBy.length >= needed || (height > 0 && commits >= needed)) {
    move('ADMITTED', Math.max(anomaly.admittedBy.length, commits));
  }
  if (height > 0 && commits >= needed) {
    anomaly.height = height;
    move('COMMITTED', commits);
  }
  if (word.kind === 'rejected') {
    const same = anomaly.rejectedBy.filter((r) => r.reason === word.reason).length;
    if (same >= needed) move('REJECTED', same, word.reason);
  }
  return moved;
};

export type Deadlines = { readonly timeoutMs: number; readonly expiryMs: number };

/** The state that a missed deadline leads to: PUBLISHED times out without an answer, and both open states expire. */
export const overdue = (
  anomaly: Anomaly,
  deadlines: Deadlines,
  atMs: number,
): LifecycleState | undefined => {
  const since = anomaly.transitions.at(-1)?.atMs ?? anomaly.detectedAtMs;
  const age = atMs - since;
  const to: LifecycleState = age >= deadlines.expiryMs ? 'EXPIRED' : 'TIMEOUT';
  const due = to === 'EXPIRED' || (anomaly.state === 'PUBLISHED' && age >= deadlines.timeoutMs);
  return due ? to : undefined;
};

/** Applies the deadlines, and returns the new state if there is one. */
export const elapse = (
  anomaly: Anomaly,
  deadlines: Deadlines,
  atMs: number,
): LifecycleState | undefined => {
  const to = overdue(anomaly, deadlines, atMs);
  return to !== undefined && transition(anomaly, to, atMs, 'deadline') ? to : undefined;
};
