/**
 * Decides what is reported, and when. A matter is reported once, and again when it changes. If there are many within a minute, the
 * most severe are sent singly and the rest as a summary.
 */
import { utf8 } from '#proto/bytes.ts';
import { uuidOf } from '#proto/wire/ai-signature.ts';
import { LATE_MS, minuteText, type Notice } from './notice.ts';
import { channelsFor, enqueue } from './outbox.ts';
import { isQuiet } from './quiet.ts';
import { drop, type Fx, type Kept, keep, type Matter, type Minute, type State } from './state.ts';

const MATTERS_MAX = 5000;
/** A retired agent stays silent for ever. At the limit, the matters of silent agents keep only this much of the room. */
const SILENT_MAX = MATTERS_MAX / 2;
const POLICIES_MAX = 64;
const MINUTE_MS = 60_000;
/** A matter that has not changed for this long is deleted. A later event starts a new matter. */
const FORGET_MS = 24 * 60 * MINUTE_MS;
/** A detector reports an ongoing attack more often than this, unless `ensemble.repeatS` was raised. */
const ONGOING_MS = 15 * MINUTE_MS;
/** An update waits at most this long for what follows it. A longer `gatherMs` is for first messages. */
const UPDATE_GATHER_MAX_MS = 5_000;

export type News = Pick<Matter, 'kind' | 'severity' | 'text' | 'facts' | 'sign' | 'alias'> & {
  /** The affected policy, for a matter that can cover several. */
  readonly policy?: string;
};

/** When the matter is reported next: soon if it is new or more severe, and after `repeatMs` for other changes. */
const dueOf = (matter: Matter, state: State, atMs: number): number => {
  const { gatherMs, repeatMs } = state.config;
  if (matter.sign === matter.toldSign) return 0;
  if (matter.toldMs === 0) return matter.dueMs || atMs + gatherMs;
  const soonMs = atMs + Math.min(gatherMs, UPDATE_GATHER_MAX_MS);
  if (matter.severity > matter.toldSeverity) return Math.min(matter.dueMs || soonMs, soonMs);
  return matter.dueMs || Math.max(matter.toldMs + repeatMs, soonMs);
};

/** Stored due times may come from a longer `repeatMs` or `gatherMs` than this start has. */
export const bringForward = (state: State): void => {
  for (const [key, matter] of state.kept.matters) {
    const dueMs = dueOf({ ...matter, dueMs: 0 }, state, matter.changedMs);
    if (!matter.isOver && dueMs < matter.dueMs) keep(state, 'matters', key, { ...matter, dueMs });
  }
};

/** Whether the matter has been reported and needs no recovery message. One that does is kept, even for days. */
const isDone = ({ kind, dueMs }: Matter): boolean =>
  dueMs === 0 && kind !== 'agent-silent' && kind !== 'no-quorum';

const isToldSilence = ({ kind, dueMs }: Matter): boolean => kind === 'agent-silent' && dueMs === 0;

/** The oldest reported silence, if they are too many. One that was only counted goes first, because no receiver waits for its end. */
const spareSilence = (matters: Kept['matters']): [string, Matter] | undefined => {
  // This runs for each incident of a flood, so it counts without copying.
  let count = 0;
  for (const matter of matters.values()) if (isToldSilence(matter)) count++;
  if (count <= SILENT_MAX) return undefined;
  const silent = [...matters].filter(([, one]) => isToldSilence(one));
  return silent.find(([, one]) => one.wasLeftOut === true) ?? silent[0];
};

/**
 * The oldest reported matter that has ended, or else the newest of the least severe. Ongoing attacks are reported in turns, so the oldest
 * of them comes next. It would be reported as new and evict the one after it, and so on through all of them.
 */
const spareDone = (matters: Kept['matters'], atMs: number): [string, Matter] | undefined => {
  let least: [string, Matter] | undefined;
  for (const [key, matter] of matters) {
    if (!isDone(matter)) continue;
    if (atMs - matter.changedMs > ONGOING_MS) return [key, matter];
    if (least === undefined || matter.severity <= least[1].severity) least = [key, matter];
  }
  return least;
};

/** At the limit, evicts a spare silence, a reported matter, or else the least severe. An unreported one is counted in the summary. */
const makeRoom = (state: State, atMs: number): void => {
  const { matters, minute } = state.kept;
  if (matters.size <= MATTERS_MAX) return;
  const [key, matter] =
    spareSilence(matters) ??
    spareDone(matters, atMs) ??
    matters.entries().reduce((least, one) => (one[1].severity < least[1].severity ? one : least));
  drop(state, 'matters', key);
  if (matter.dueMs === 0 || channelsFor(state, matter.severity).length === 0) return;
  const now = minute.get('now') ?? { ...NO_MINUTE, leftOut: {} };
  leaveOut(now, matter);
  keep(state, 'minute', 'now', now);
};

/** Creates or updates a matter. `sign` is a fingerprint of its notable facts; no message is repeated while it stays the same. */
export const raise = (state: State, key: string, news: News, atMs: number): void => {
  const { policy, ...said } = news;
  const known = state.kept.matters.get(key);
  if (policy !== undefined && known?.policies.includes(policy) === true) return;
  const beginning = { policies: [], count: 0, dueMs: 0, toldMs: 0, toldSign: '', toldSeverity: 0 };
  const matter: Matter = { ...beginning, ...known, ...said, isOver: false, changedMs: atMs };
  if (policy !== undefined) {
    matter.count++;
    matter.policies = [...matter.policies, policy].slice(-POLICIES_MAX);
    matter.sign = `${said.sign} ${matter.count}`;
  }
  matter.dueMs = dueOf(matter, state, atMs);
  keep(state, 'matters', key, matter);
  makeRoom(state, atMs);
};

/** Ends a matter. Its end is reported only if its beginning was. */
export const settle = (state: State, key: string, text: string, atMs: number): void => {
  const matter = state.kept.matters.get(key);
  if (matter === undefined || matter.isOver) return;
  if (matter.toldMs === 0) return drop(state, 'matters', key);
  keep(state, 'matters', key, {
    ...{ ...matter, text, sign: 'over', isOver: true, changedMs: atMs },
    dueMs: atMs + state.config.gatherMs,
  });
};

const changeOf = ({ isOver, toldMs }: Matter): Notice['change'] => {
  if (isOver) return 'over';
  return toldMs === 0 ? 'new' : 'changed';
};

const idOf = ({ crypto }: State, key: string, atMs: number): string =>
  uuidOf(crypto.sha256(utf8(`${key} ${atMs}`)));

const noticeOf = (state: State, key: string, matter: Matter, atMs: number): Notice => {
  const { kind, severity, count, toldCount = 0 } = matter;
  // The policies of earlier messages may have been approved or have ended long ago.
  const more = count - toldCount - 1;
  const others = more > 0 && !matter.isOver ? ` (and ${more} more)` : '';
  const facts = count > 0 ? { ...matter.facts, policies: count } : matter.facts;
  const isLate = atMs - matter.dueMs > LATE_MS;
  const when = isLate ? ` (as of ${minuteText(matter.changedMs - state.aheadMs)})` : '';
  const text = `${matter.text}${others}${when}`;
  const change = changeOf(matter);
  return { id: idOf(state, key, atMs), kind, matter: key, change, severity, atMs, text, facts };
};

const WORDS: { readonly [kind: string]: string } = {
  incident: 'incidents',
  'policy-held': 'held policies',
  'policy-taken-back': 'policies taken back',
  'agent-refuses': 'refusals of agents',
  'agent-silent': 'silent agents',
  'no-quorum': 'times without a quorum',
  over: 'conditions that have cleared',
};

/** Builds the summary of the messages that were left out. */
const summaryOf = (state: State, { leftOut, worst }: Minute, atMs: number): Notice => {
  const counts = Object.entries(leftOut).map(([kind, n]) => `${WORDS[kind] ?? kind}: ${n}`);
  const total = Object.values(leftOut).reduce((sum, n) => sum + n, 0);
  return {
    id: idOf(state, 'left-out', atMs),
    ...{ kind: 'left-out', matter: 'left-out', change: 'new' },
    ...{ severity: worst.severity, atMs },
    text: `${total} more messages were left out (${counts.join(', ')}); the most severe: ${worst.text}`,
    facts: { ...leftOut, total },
  };
};

const NO_MINUTE: Minute = { beganMs: 0, told: 0, leftOut: {}, worst: { severity: 0, text: '' } };

/** A stored minute may begin in the future if the clock was set back. */
const isPast = ({ beganMs }: Minute, atMs: number): boolean =>
  Math.abs(atMs - beganMs) >= MINUTE_MS;

/** Returns a test of whether a severity is reported at this time, given the quiet hours. */
const isToldAt = ({ config: { quiet }, aheadMs }: State, atMs: number) => {
  const loudest = isQuiet(quiet, atMs - aheadMs) ? quiet!.severityMin : 0;
  return ({ severity }: Pick<Matter, 'severity'>): boolean => severity >= loudest;
};

/** Returns the current rate limit window. An expired window first queues its summary, or carries it over during quiet hours. */
const minuteAt = (state: State, minute: Minute, fx: Fx, atMs: number): Minute => {
  if (!isPast(minute, atMs)) return minute;
  const isShort = Object.keys(minute.leftOut).length > 0;
  if (isShort && !isToldAt(state, atMs)(minute.worst)) return { ...minute, beganMs: atMs, told: 0 };
  if (isShort) enqueue(state, summaryOf(state, minute, atMs), fx);
  return { ...NO_MINUTE, beganMs: atMs, told: isShort ? 1 : 0, leftOut: {} };
};

const leaveOut = (minute: Minute, { kind, isOver, severity, text }: Matter): void => {
  const what = isOver ? 'over' : kind;
  minute.leftOut[what] = (minute.leftOut[what] ?? 0) + 1;
  if (severity > minute.worst.severity) minute.worst = { severity, text };
};

/** An incident is kept for as long as the same attack counts as part of it. */
const isForgotten = ({ config }: State, matter: Matter, atMs: number): boolean => {
  const keptMs = matter.kind === 'incident' ? Math.max(FORGET_MS, config.repeatMs) : FORGET_MS;
  return isDone(matter) && atMs - matter.changedMs > keptMs;
};

/** Returns the matters that are due, most severe first. It also deletes those that have long been unchanged. */
const takeDue = (state: State, atMs: number): [string, Matter][] => {
  const due: [string, Matter][] = [];
  for (const [key, matter] of state.kept.matters) {
    if (matter.dueMs > 0 && matter.dueMs <= atMs) due.push([key, matter]);
    else if (isForgotten(state, matter, atMs)) drop(state, 'matters', key);
  }
  if (due.length === 0) return due;
  const isTold = isToldAt(state, atMs);
  return due.filter(([, matter]) => isTold(matter)).sort(([, a], [, b]) => b.severity - a.severity);
};

/** Marks a matter as reported, either singly or in a summary. */
const told = (state: State, key: string, matter: Matter, atMs: number): void => {
  if (matter.isOver) return drop(state, 'matters', key);
  const { sign, severity, count } = matter;
  const now = { dueMs: 0, toldMs: atMs, toldSign: sign, toldSeverity: severity, toldCount: count };
  keep(state, 'matters', key, { ...matter, ...now });
};

export const tellDue = (state: State, fx: Fx, atMs: number): void => {
  const due = takeDue(state, atMs);
  const last = state.kept.minute.get('now') ?? NO_MINUTE;
  const owesSummary = Object.keys(last.leftOut).length > 0 && isPast(last, atMs);
  if (due.length === 0 && !owesSummary) return;
  const minute = minuteAt(state, last, fx, atMs);
  for (const [key, matter] of due) {
    if (channelsFor(state, matter.severity).length === 0) {
      told(state, key, matter, atMs);
      continue;
    }
    const isFull = minute.told >= state.config.perMinuteMax;
    // A count closes no alert at the receiver, so the end of a matter that was sent singly waits for the next minute.
    if (isFull && matter.isOver && matter.wasLeftOut === false) continue;
    if (isFull) leaveOut(minute, matter);
    else {
      minute.told++;
      enqueue(state, noticeOf(state, key, matter, atMs), fx);
    }
    told(state, key, { ...matter, wasLeftOut: isFull }, atMs);
  }
  keep(state, 'minute', 'now', minute);
};

/** Reports what only waits for more to follow, and the summary of this minute so far. The limit and the quiet hours still hold. */
export const tellGathered = (state: State, fx: Fx, atMs: number): void => {
  for (const [key, matter] of state.kept.matters) {
    const isGathering = matter.dueMs > atMs && matter.dueMs <= atMs + state.config.gatherMs;
    if (isGathering) keep(state, 'matters', key, { ...matter, dueMs: atMs });
  }
  tellDue(state, fx, atMs);
  const minute = state.kept.minute.get('now') ?? NO_MINUTE;
  if (Object.keys(minute.leftOut).length === 0 || !isToldAt(state, atMs)(minute.worst)) return;
  // The summary of the previous minute may have been queued in this step, and the time makes the id.
  enqueue(state, summaryOf(state, minute, atMs + 1), fx);
  keep(state, 'minute', 'now', { ...minute, leftOut: {}, worst: NO_MINUTE.worst });
};
