/**
 * Supervision as a function: (tree, history, exit) -> what to do. Nothing here starts or stops anything.
 *
 * Restarts are counted by the supervisor whose children they are; above its intensity it gives up, which is the crash of
 * a child one level higher. The root giving up is the end of the system. An end for want of room on a disk is not
 * counted: the child comes back after its back-off for as long as it takes.
 *
 * The period is time in which a child could prove itself: what its restarts wait is no part of it, nor is, one level higher,
 * the time that a supervisor took to fail. Otherwise a crash loop that waits longer and longer would never end.
 */
import { type Attempts, attempt, BACKOFF, type Backoff, delayMs, seedOf } from './backoff.ts';
import { affected, comesBack, type Reason, shutsDown } from './strategy.ts';
import { type Child, parentOf, type Supervisor, startOrder } from './tree.ts';

/** Actors that died together: siblings (a thread takes all its actors along). */
export type Exit = {
  readonly paths: readonly string[];
  readonly reason: Reason;
  readonly atMs: number;
  /** What was thrown, or why the thread ended. */
  readonly error?: string;
};

/** A failure as it is told to the code that a supervisor asks. */
export type Failure = {
  /** The child: an actor, or a group that has given up. */
  readonly path: string;
  /** What was thrown, or why the thread ended. */
  readonly error: string;
  /** How often the child has failed in a row, this time included. `resetMs` of the backoff ends a row. */
  readonly count: number;
};
/** restart: as without that code, within the same limits. stop: never again. escalate: the supervisor itself gives up. */
export type Directive = 'restart' | 'stop' | 'escalate';

/** A restart that its supervisor counts. */
export type Counted = {
  readonly child: string;
  /** When the child began to fail: at its crash, or at the first of those that made a supervisor give up. */
  readonly sinceMs: number;
  /** Its age counts from here: moved on by what the child has waited and failed since. */
  readonly fromMs: number;
};

export type History = {
  /** Restarts within the period, by supervisor. */
  readonly restarts: { readonly [supervisor: string]: readonly Counted[] };
  /** Restarts in a row, by the child that died. */
  readonly attempts: { readonly [path: string]: Attempts };
  /** Children never to be started again: halted or temporary, or below a supervisor that is. */
  readonly gone: readonly string[];
  /** Children (actors and supervisors) that ended, did not come back, and were not started again with their group. */
  readonly ended: readonly string[];
};

export const NO_HISTORY: History = { restarts: {}, attempts: {}, gone: [], ended: [] };

export type Plan = {
  /** Actors to stop first, in this order; the dead are not among them. */
  readonly stop: readonly string[];
  /** Actors that have ended for good, in start order. */
  readonly gone: readonly string[];
  /** Actors to start after `delayMs`, in this order. */
  readonly start: readonly string[];
  readonly delayMs: number;
  /** Supervisors that gave up. */
  readonly escalated: readonly string[];
  /** shutdown: the root shut down by its own rule; failed: the root gave up. */
  readonly system: 'goes on' | 'shutdown' | 'failed';
  readonly history: History;
};

export type Settings = {
  readonly seed: number;
  readonly backoff?: Backoff;
  /** Asks the code of the supervisor at this path. */
  readonly direct?: (supervisor: string, failure: Failure) => Directive;
};

type Situation = {
  readonly tree: Supervisor;
  /** As it was at the exit: it tells what runs. */
  readonly before: History;
  /** As it is by now. */
  readonly history: History;
  readonly exit: Exit;
  readonly settings: Settings;
  readonly escalated: readonly string[];
  /** When what ended now began to fail. */
  readonly sinceMs: number;
};

const pathsOf = (children: readonly Child[]): string[] =>
  children.flatMap((c) => startOrder(c).map((leaf) => leaf.path));

/** The children, and all actors and supervisors below them. */
const allPaths = (children: readonly Child[]): string[] =>
  children.flatMap((c) => [c.path, ...(c.kind === 'actor' ? [] : allPaths(c.children))]);

const added = (list: readonly string[], more: readonly string[]): readonly string[] => [
  ...new Set([...list, ...more]),
];

/** These children have ended; `forGood`: and are never started again. */
const withEnded = (
  history: History,
  ended: readonly Child[],
  forGood: readonly Child[],
): History => ({
  ...history,
  gone: added(history.gone, allPaths(forGood)),
  ended: added(history.ended, allPaths(ended)),
});

const wasAway = ({ before }: Situation, path: string): boolean =>
  before.gone.includes(path) || before.ended.includes(path);

/** What runs of these, in reverse start order. */
const stops = (s: Situation, children: readonly Child[]): string[] =>
  pathsOf(children)
    .reverse()
    .filter((path) => !s.exit.paths.includes(path) && !wasAway(s, path));

/** What has not been known to be away before. */
const leaving = (s: Situation, children: readonly Child[]): string[] =>
  pathsOf(children).filter((path) => !wasAway(s, path));

const nothing = (s: Situation): Plan => ({
  stop: [],
  gone: [],
  start: [],
  delayMs: 0,
  escalated: s.escalated,
  system: 'goes on',
  history: s.history,
});

/** The whole tree ends. */
const over = (s: Situation, system: 'shutdown' | 'failed'): Plan => ({
  ...nothing(s),
  stop: stops(s, [s.tree]),
  gone: leaving(s, [s.tree]),
  system,
  history: withEnded(s.history, [s.tree], [s.tree]),
});

/** The supervisor ends with all its children: normally, or because it gave up. */
const ends = (s: Situation, supervisor: Supervisor, reason: Reason): Plan => {
  const parent = parentOf(s.tree, supervisor.path);
  if (supervisor === s.tree || parent === undefined) {
    return over(s, reason === 'crash' ? 'failed' : 'shutdown');
  }
  return handle(s, parent, [supervisor], reason);
};

const giveUp = (s: Situation, supervisor: Supervisor, counted: readonly Counted[]): Plan => {
  const sinceMs = Math.min(...counted.map((one) => one.sinceMs));
  return ends({ ...s, sinceMs, escalated: [...s.escalated, supervisor.path] }, supervisor, 'crash');
};

/** The restarts that count now, with that of `child` unless it had no room. */
const countedNow = (s: Situation, { path, intensity }: Supervisor, child: string): Counted[] => {
  const { atMs, reason } = s.exit;
  const failedMs = atMs - s.sinceMs;
  const recent = (s.history.restarts[path] ?? [])
    .map((one) =>
      one.child === child ? { ...one, fromMs: Math.min(atMs, one.fromMs + failedMs) } : one,
    )
    .filter((one) => one.fromMs > atMs - intensity.periodS * 1000);
  return reason === 'no-room' ? recent : [...recent, { child, sinceMs: s.sinceMs, fromMs: atMs }];
};

const without = <T>(record: { readonly [path: string]: T }, paths: readonly string[]) =>
  Object.fromEntries(Object.entries(record).filter(([path]) => !paths.includes(path)));

/** Supervisors that are started anew know nothing of what was below them. */
const renewed = (history: History, children: readonly Child[]): History => {
  const groups = children.filter((c) => c.kind === 'supervisor');
  if (groups.length === 0) return history;
  const { restarts, attempts } = history;
  return {
    ...history,
    restarts: without(restarts, allPaths(groups)),
    attempts: without(attempts, allPaths(groups.flatMap((c) => c.children))),
  };
};

/** Without these children, which are not in the tree any more. */
export const forgotten = (history: History, paths: ReadonlySet<string>): History => ({
  restarts: without(history.restarts, [...paths]),
  attempts: without(history.attempts, [...paths]),
  gone: history.gone.filter((path) => !paths.has(path)),
  ended: history.ended.filter((path) => !paths.has(path)),
});

const restart = (s: Situation, supervisor: Supervisor, back: readonly Child[]): Plan => {
  const { atMs, reason } = s.exit;
  const key = back[0]!.path;
  const counted = countedNow(s, supervisor, key);
  if (counted.length > supervisor.intensity.restarts) return giveUp(s, supervisor, counted);
  const backoff = supervisor.backoff ?? s.settings.backoff ?? BACKOFF;
  const attempts = attempt(s.history.attempts[key], atMs, backoff);
  const waitMs = delayMs(attempts.count, seedOf(s.settings.seed, key), backoff);
  const group = affected(supervisor, back);
  const restarts = counted.map((one) =>
    reason !== 'no-room' && group.some((c) => c.path === one.child)
      ? { ...one, fromMs: Math.min(atMs, one.fromMs) + waitMs }
      : one,
  );
  // Temporary children that are stopped with the group do not come back, nor does what has gone before.
  const temporary = group.filter((c) => c.restart === 'temporary' && !back.includes(c));
  const known = renewed(s.history, group);
  const before = {
    ...known,
    restarts: { ...known.restarts, [supervisor.path]: restarts },
    attempts: { ...known.attempts, [key]: attempts },
  };
  const marked = withEnded(before, temporary, temporary);
  const again = allPaths(group.filter((c) => !temporary.includes(c)));
  const history = {
    ...marked,
    ended: marked.ended.filter((p) => !again.includes(p) || marked.gone.includes(p)),
  };
  return {
    ...nothing(s),
    stop: stops(s, group),
    gone: leaving(s, temporary),
    start: pathsOf(group).filter((p) => !history.gone.includes(p)),
    delayMs: waitMs,
    history,
  };
};

/** What the supervisor's own code says of each of these, which would be restarted. A full disk is no fault of theirs. */
const directives = (
  { exit, history, settings }: Situation,
  { path: supervisor, asks, backoff = settings.backoff }: Supervisor,
  back: readonly Child[],
  reason: Reason,
): readonly Directive[] =>
  back.map(({ path }) => {
    if (!asks || reason !== 'crash') return 'restart';
    const { count } = attempt(history.attempts[path], exit.atMs, backoff);
    const failure = { path, error: exit.error ?? '', count };
    return settings.direct?.(supervisor, failure) ?? 'restart';
  });

const handle = (
  s: Situation,
  supervisor: Supervisor,
  dead: readonly Child[],
  reason: Reason,
): Plan => {
  const failed = dead.filter((c) => comesBack(c.restart, reason));
  const said = directives(s, supervisor, failed, reason);
  if (said.includes('escalate')) {
    return ends({ ...s, escalated: [...s.escalated, supervisor.path] }, supervisor, 'crash');
  }
  const back = failed.filter((_, k) => said[k] === 'restart');
  const left = dead.filter((c) => !back.includes(c));
  // As in OTP, a transient child that ended normally stays known: a group restart starts it again.
  const never = left.filter(
    (c) => reason === 'halt' || c.restart === 'temporary' || failed.includes(c),
  );
  const now = { ...s, history: withEnded(s.history, left, never) };
  // A supervisor that shuts down may be started again, but without the children that have just left it for good.
  const plan = shutsDown(supervisor, left, now.history.ended)
    ? ends(now, supervisor, 'normal')
    : back.length === 0
      ? nothing(now)
      : restart(now, supervisor, back);
  const started = new Set(plan.start);
  const sorted = (paths: string[]): string[] =>
    paths.length < 2 ? paths : pathsOf([s.tree]).filter((p) => paths.includes(p));
  return {
    ...plan,
    stop: sorted([...plan.stop, ...stops(s, left)]).reverse(),
    gone: sorted([...plan.gone, ...leaving(s, left)]).filter((p) => !started.has(p)),
  };
};

/** What follows from an exit. Throws when its paths are not siblings in the tree: a bug of the caller. */
export const decide = (
  tree: Supervisor,
  history: History,
  exit: Exit,
  settings: Settings,
): Plan => {
  const supervisor = parentOf(tree, exit.paths[0] ?? '');
  const dead = supervisor?.children.filter((c) => exit.paths.includes(c.path)) ?? [];
  if (supervisor === undefined || dead.length !== exit.paths.length) {
    throw new Error(`not siblings: ${exit.paths.join(', ')}`);
  }
  const now = { before: history, history, sinceMs: exit.atMs, escalated: [] };
  return handle({ tree, exit, settings, ...now }, supervisor, dead, exit.reason);
};
