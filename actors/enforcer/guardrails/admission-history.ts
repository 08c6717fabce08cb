/**
 * Remembers when policies came into force at this agent, and how harsh each was, for the limits on their pace. Entries
 * are in order of time and every question is answered by binary search, so a new policy costs the same however many
 * came before it. Pure but for its memory.
 */
import type { Admission } from './admission.ts';

export const MINUTE_MS = 60_000;
/**
 * The history keeps this many of the newest admissions, at about 700 bytes each, and always keeps all admissions of the last minute.
 * `knowsSince` says whether a query reaches back further than the history.
 */
export const REMEMBERED_MAX = 32_768;
/** A list is compacted only when it has at least this many slots of forgotten admissions. */
const KEPT_MAX = 1024;

/** A list of admissions, oldest first. The items before index `next` are forgotten. */
type Line = { items: Admission[]; next: number };

/** Two monotonic queues for one target. An admission leaves a queue when a later one is at least as mild, or at least as short. */
type Target = {
  /** Packets per second decrease along this queue, so the first item after a given time is the mildest since then. */
  readonly mildest: Line;
  /** TTLs increase along this queue, so the first item after a given time is the shortest since then. */
  readonly shortest: Line;
};

export type AdmissionHistory = {
  readonly rememberedMax: number;
  readonly all: Line;
  readonly tenant: Map<string, Line>;
  readonly region: Map<string, Line>;
  readonly targets: Map<string, Target>;
};

/** Takes the first item up front, because most targets have only one, and a push would make the array reserve room for many. */
const newLine = (items: Admission[]): Line => ({ items, next: 0 });

const lengthOf = ({ items, next }: Line): number => items.length - next;

/** Returns the index of the first admission after `sinceMs`. */
const firstSince = ({ items, next }: Line, sinceMs: number): number => {
  let low = next;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (items[middle]!.atMs > sinceMs) high = middle;
    else low = middle + 1;
  }
  return low;
};

const forgetFirst = (line: Line): void => {
  line.next++;
  if (line.next < KEPT_MAX || line.next * 2 < line.items.length) return;
  line.items = line.items.slice(line.next);
  line.next = 0;
};

const join = (lines: Map<string, Line>, name: string, one: Admission): void => {
  const line = lines.get(name);
  if (line === undefined) lines.set(name, newLine([one]));
  else line.items.push(one);
};

/** Appends an admission, after dropping the trailing items that it makes redundant. */
const stand = (line: Line, one: Admission, isCovered: (last: Admission) => boolean): void => {
  while (lengthOf(line) > 0 && isCovered(line.items.at(-1)!)) line.items.pop();
  line.items.push(one);
};

const standFor = (targets: AdmissionHistory['targets'], one: Admission): void => {
  const target = targets.get(one.target);
  if (target === undefined) {
    targets.set(one.target, { mildest: newLine([one]), shortest: newLine([one]) });
    return;
  }
  stand(target.mildest, one, (last) => last.passesPerS <= one.passesPerS);
  stand(target.shortest, one, (last) => last.ttlS >= one.ttlS);
};

const forgetOf = (lines: Map<string, Line>, name: string): void => {
  const line = lines.get(name)!;
  forgetFirst(line);
  if (lengthOf(line) === 0) lines.delete(name);
};

const forgetOldest = (history: AdmissionHistory): void => {
  const oldest = history.all.items[history.all.next]!;
  forgetFirst(history.all);
  forgetOf(history.tenant, oldest.tenant);
  forgetOf(history.region, oldest.region);
  const target = history.targets.get(oldest.target)!;
  for (const line of [target.mildest, target.shortest]) {
    if (line.items[line.next] === oldest) forgetFirst(line);
  }
  // The newest admission of a target is in both queues, so they become empty together.
  if (lengthOf(target.mildest) === 0) history.targets.delete(oldest.target);
};

/** Keeps time monotonic, so that admissions stay in order: if the clock is set back, time stands still until it catches up. */
const steady = ({ all }: AdmissionHistory, atMs: number): number =>
  Math.max(atMs, all.items.at(-1)?.atMs ?? 0);

/** Returns the time `lengthMs` before now, on the history's monotonic clock. */
export const before = (history: AdmissionHistory, lengthMs: number, atMs: number): number =>
  steady(history, atMs) - lengthMs;

/** Records a policy that comes into force. Returns the admission with the time under which it was recorded. */
export const recordAdmission = (history: AdmissionHistory, said: Admission): Admission => {
  const atMs = steady(history, said.atMs);
  const one = atMs === said.atMs ? said : { ...said, atMs };
  history.all.items.push(one);
  join(history.tenant, one.tenant, one);
  join(history.region, one.region, one);
  standFor(history.targets, one);
  while (
    lengthOf(history.all) > history.rememberedMax &&
    history.all.items[history.all.next]!.atMs <= one.atMs - MINUTE_MS
  ) {
    forgetOldest(history);
  }
  return one;
};

/**
 * Rebuilds the history from stored admissions, oldest first. A timestamp later than now, or than the next admission, comes from a
 * clock that was ahead. It is lowered to that bound, so that the history's time no longer stands still after a restart.
 */
export const newHistory = (
  remembered: readonly Admission[],
  nowMs: number,
  rememberedMax = REMEMBERED_MAX,
): AdmissionHistory => {
  const history: AdmissionHistory = {
    rememberedMax,
    all: newLine([]),
    tenant: new Map(),
    region: new Map(),
    targets: new Map(),
  };
  let latestMs = nowMs;
  const corrected = remembered.toReversed().map((one) => {
    latestMs = Math.min(latestMs, one.atMs);
    return { ...one, atMs: latestMs };
  });
  for (const one of corrected.reverse()) recordAdmission(history, one);
  return history;
};

const countIn = (line: Line | undefined, sinceMs: number): number =>
  line === undefined ? 0 : line.items.length - firstSince(line, sinceMs);

/** Counts the remembered admissions after `sinceMs`. The count is complete if `knowsSince` returns true. */
export const countSince = ({ all }: AdmissionHistory, sinceMs: number): number =>
  countIn(all, sinceMs);

export const countLastMinute = (history: AdmissionHistory, atMs: number): number =>
  countSince(history, before(history, MINUTE_MS, atMs));

export const countLastMinuteOf = (
  history: AdmissionHistory,
  kind: 'tenant' | 'region',
  name: string,
  atMs: number,
): number => countIn(history[kind].get(name), before(history, MINUTE_MS, atMs));

/** Returns false if an admission after `sinceMs` may have been forgotten. */
export const knowsSince = ({ all, rememberedMax }: AdmissionHistory, sinceMs: number): boolean =>
  lengthOf(all) < rememberedMax || all.items[all.next]!.atMs <= sinceMs;

/** The mildest rate and the shortest TTL among a target's admissions after `sinceMs`; undefined if there are none. */
export const mildestSince = (
  { targets }: AdmissionHistory,
  name: string,
  sinceMs: number,
): { readonly passesPerS: number; readonly ttlS: number } | undefined => {
  const target = targets.get(name);
  if (target === undefined) return undefined;
  const { mildest, shortest } = target;
  const mild = mildest.items[firstSince(mildest, sinceMs)];
  const short = shortest.items[firstSince(shortest, sinceMs)];
  if (mild === undefined || short === undefined) return undefined;
  return { passesPerS: mild.passesPerS, ttlS: short.ttlS };
};
