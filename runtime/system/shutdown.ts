/**
 * Coordinated shutdown. The actors drain phase by phase, and within a phase in start order; then all stop in reverse start order.
 * Each phase has its own time plus what earlier ones have left over. No actor gets more than half of the remaining time while others
 * wait, and one that does not stop in time is terminated. The children of a concurrent group overlap.
 */
import { unixMs } from '#native/clock.ts';
import type { RuntimeEvent } from '../events.ts';
import { COURIER } from '../mailbox/program-questions.ts';
import { PHASE_DEFAULT, SHUTDOWN_PHASES, type ShutdownPhase, type SystemSpec } from '../spec.ts';
import { withDeadline } from '../thread/port.ts';
import { inTurns, slotsOf } from './concurrency.ts';
import { parentOf } from './directory.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import type { Busy } from './quiescence.ts';
import { closeActor, closedAfterCrash, markLeaving } from './stopping.ts';
import type { Supervision } from './supervision.ts';
import { whileAlive } from './threads.ts';

export type ShutdownTimes = {
  readonly phases: readonly ShutdownPhase[];
  /** The time for stopping after all draining. Its last part is reserved for terminating actors that did not stop. */
  readonly stopMs: number;
  readonly settleMs?: number | undefined;
  /** How long the shutdown has waited for the courier. The phases do not lose that time. */
  readonly waitedMs?: number;
};
export const STOP_MS = 4000;
const RESERVE_PART = 0.375;
const HURRY_PHASES_MS = 600;
const HURRY_STOP_MS = 1000;
/**
 * Shorter times for a system that is still starting: the caller is waiting, and little work is in progress. Data that must survive is
 * durable, just as when the process dies.
 */
const hurried = (phases: readonly ShutdownPhase[]): ShutdownTimes => {
  const allMs = phases.reduce((sum, { deadlineMs }) => sum + deadlineMs, 0);
  const share = Math.min(1, HURRY_PHASES_MS / Math.max(1, allMs));
  const short = phases.map((one) => ({ ...one, deadlineMs: one.deadlineMs * share }));
  return { phases: short, stopMs: HURRY_STOP_MS };
};

/** How long a shutdown waits for supervision to halt: normally, and while the system is still starting. */
const [HALT_MS, HALT_HURRIED_MS] = [2000, 100];

/** Ends all starts and restarts, and returns the times for the rest of the shutdown. */
export const haltForShutdown = async (
  supervision: Supervision,
  deliveries: { close(ms: number): Promise<void> | undefined },
  { shutdown: phases = SHUTDOWN_PHASES, settleMs = 0 }: SystemSpec,
): Promise<ShutdownTimes> => {
  const { first } = supervision;
  const isPatient = first.isOver || (settleMs > 0 && supervision.isUp);
  const times = isPatient ? { phases, stopMs: STOP_MS, settleMs } : hurried(phases);
  first.fail(new Error('the system was stopped before it had started'));
  // The halt would cancel the start of the courier, and with it the program's first deliveries. In all other cases it comes at once.
  const closedMs = performance.now();
  const courier = deliveries.close(times.settleMs ?? 0);
  if (courier !== undefined) await courier;
  const waitedMs = performance.now() - closedMs;
  // A start in progress gets only a short time to finish. After that its thread is terminated.
  const haltMs = first.isOver ? HALT_MS : HALT_HURRIED_MS;
  await withDeadline(supervision.halt(), haltMs, 'halt').catch(() => {});
  return { ...times, waitedMs };
};

/** How long a busy thread has to begin a drain. A longer wait counts against the drain's time. */
const ASK_DRAIN_MS = 1000;
/** The part of `shutdownMs` that a step in progress may take. With the default, that is ASK_DRAIN_MS. */
const STEP_PART = 0.2;
/** How long the program's tells may take to leave for the children of other nodes. Stand-ins in the tree have as long. */
const PROXIES_MS = 500;
/** How long a thread with no running actors may take to end. */
const THREAD_END_MS = 5000;

/** An actor's share of the remaining time. An actor that hangs must not use up the time of those that wait behind it. */
const shareOf = (leftMs: number, isAwaited: boolean): number => (isAwaited ? leftMs / 2 : leftMs);

export type ShutdownReport = {
  /** Paths in the order in which they stopped, without those that had stopped before the shutdown. */
  readonly order: readonly string[];
  /** Paths that did not finish in their time. */
  readonly late: readonly string[];
  /** Paths whose thread could not be ended: only the end of the process helps. */
  readonly stuck: readonly string[];
  readonly elapsedMs: number;
};

export const budgetOf = (member: Member): number =>
  member.spec.shutdownMs === 'brutal_kill' ? 0 : member.spec.shutdownMs;

/** Whether an actor whose turn to drain has ended in time may have slept through it. A later drain can wake it, so it gets a second turn. */
export const mayHaveSlept = (member: Member): boolean =>
  member.spec.passivateMs !== undefined && member.state === 'running';

const hasCrashed = (member: Member): boolean => member.state === 'failed';

/**
 * Drains one actor. Resolves to false if it has crashed or has not finished in time. In a shutdown, `stepMs` lengthens the wait for a
 * step in progress, up to half of the actor's time.
 */
export const drainOne = async (
  population: Population,
  member: Member,
  mayMs: number,
  ended: (member: Member) => Promise<void>,
  stepMs = 0,
): Promise<boolean> => {
  const thread = population.thread(member);
  const leftMs = Math.min(budgetOf(member), mayMs);
  if (!thread?.alive() || member.state !== 'running' || leftMs <= 0) return leftMs > 0;
  const end = ended(member);
  const { index, path } = member.place;
  try {
    const [asked, what] = [thread.control.drain(index), `${path}: drain`];
    const [isShutdown, askedMs] = [Number.isFinite(mayMs), performance.now()];
    const askMs = Math.max(Math.min(ASK_DRAIN_MS, leftMs), Math.min(stepMs, leftMs / 2));
    // When only this actor is stopped, a long step may use its whole time limit.
    const answer = isShutdown ? withDeadline(asked, askMs, what) : asked;
    const drains = whileAlive(thread, answer, what, leftMs);
    if (!(await drains)) return true;
    const waitedMs = performance.now() - askedMs;
    const usedMs = isShutdown && waitedMs > ASK_DRAIN_MS ? waitedMs : 0;
    await whileAlive(thread, end, what, leftMs - usedMs);
    if (hasCrashed(member)) return false;
    member.state = 'stopped';
    return true;
  } catch {
    return false;
  }
};

/** The callbacks that a shutdown uses. */
export type ShutdownListener = {
  readonly report: (event: RuntimeEvent) => void;
  /** Resolves when the actor has ended by itself. */
  readonly ended: (member: Member) => Promise<void>;
  /** Resolves when the actor has begun to handle all of the program's tells, or no longer runs. Undefined if none are waiting. */
  readonly told: (member: Member) => Promise<void> | undefined;
  /** Waits until the actors are idle, and resolves to those that are still busy at the deadline. */
  readonly busyAfter: (deadlineMs: number) => Promise<readonly Busy[]>;
};

type Course = {
  readonly stoppedBefore: ReadonlySet<Member>;
  readonly order: string[];
  readonly late: Set<string>;
  readonly stuck: string[];
};

/** The courier has nothing to drain, and would halve the time of the actor before it. */
const membersIn = ({ members }: Population, phase: string): readonly Member[] =>
  members.filter((m) => (m.spec.phase ?? PHASE_DEFAULT) === phase && m.address !== COURIER);

/** A warning names this many busy actors. */
const NAMED_MAX = 5;

/**
 * Lets the actors finish their messages, and returns the time that this took. Those that have drained are not declared gone yet, although
 * their senders then wait in vain. Otherwise a sender would work off its whole durable backlog against failures.
 */
const settle = async (settleMs: number, on: ShutdownListener): Promise<number> => {
  const beganMs = performance.now();
  const busy = await on.busyAfter(settleMs);
  if (busy.length > 0) {
    const named = busy.slice(0, NAMED_MAX).map(({ path, reason }) => `${path} (${reason})`);
    const text = `the shutdown goes on although actors are busy after settleMs: ${named.join(', ')}`;
    const fields = { actors: busy.length };
    on.report({ kind: 'log', path: '', level: 'warn', text, fields, atMs: unixMs() });
  }
  return performance.now() - beganMs;
};

const drainAll = async (
  population: Population,
  members: readonly Member[],
  untilMs: number,
  course: Course,
  on: ShutdownListener,
): Promise<void> => {
  const { root } = population.census;
  await inTurns(root, members, async (member, isAwaited) => {
    const mayMs = (): number => shareOf(untilMs - performance.now(), isAwaited);
    // A shutdown starts nobody, so an actor that has never started will not read its tells.
    const told = member.starts === 0 ? undefined : on.told(member);
    // Half of the actor's time is for reading tells, and half for draining. Tells left unread become dead letters.
    const readMs = Math.min(budgetOf(member), mayMs()) / 2;
    if (told !== undefined) await withDeadline(told, readMs, member.place.path).catch(() => {});
    // A long step looks like an endless loop, and waiting for several of those would use up the time of the healthy actors.
    const stepMs = course.late.size === 0 ? budgetOf(member) * STEP_PART : 0;
    // In a concurrent group, the thread may be busy with the drains of siblings.
    const busyMs = slotsOf(root, member).length > 0 ? budgetOf(member) : stepMs;
    // An actor that has not started, or has ended, has nothing to finish and needs no time.
    const inTime =
      member.state !== 'running' || (await drainOne(population, member, mayMs(), on.ended, busyMs));
    if (course.stoppedBefore.has(member)) return;
    if (member.state === 'stopped' && inTime) course.order.push(member.place.path);
    if (!inTime && budgetOf(member) > 0) course.late.add(member.place.path);
  });
};

/** Names the remedy where several members of a pool, or several children that were started at run time, have run out of time. */
const warnOfLate = ({ members }: Population, { late }: Course, on: ShutdownListener): void => {
  const children = members.flatMap(({ place: { path, pool, origin } }) =>
    late.has(path) ? (pool === undefined ? (origin ?? []) : path) : [],
  );
  for (const [path, { length }] of Map.groupBy(new Set(children), parentOf)) {
    const text = `${length} children were cut short by the shutdown: run them in a group or pool with more concurrency, or give them more time`;
    if (length > 1)
      on.report({ kind: 'log', path, level: 'warn', text, fields: {}, atMs: unixMs() });
  }
};

/** Deadlines count from `beganMs`, a reading of `performance.now()`. */
export const shutDown = async (
  population: Population,
  beganMs: number,
  { phases, stopMs, settleMs = 0, waitedMs = 0 }: ShutdownTimes,
  on: ShutdownListener,
): Promise<ShutdownReport> => {
  const stoppedBefore = new Set(population.members.filter((m) => m.state === 'stopped'));
  const course: Course = { stoppedBefore, order: [], late: new Set(), stuck: [] };
  const { order, late, stuck } = course;
  markLeaving(population);
  const toProxies = population.census.proxies().flatMap((proxy) => on.told(proxy) ?? []);
  // Tells left unsent become dead letters.
  const sent = withDeadline(Promise.all(toProxies), PROXIES_MS, 'proxies').catch(() => {});
  let drainedMs = beganMs + waitedMs;
  for (const phase of phases) {
    // Nobody becomes idle before the sources have stopped.
    const mayWait = phase.name !== 'sources' && membersIn(population, phase.name).length > 0;
    if (settleMs > 0 && mayWait) drainedMs += await settle(settleMs, on);
    drainedMs += phase.deadlineMs;
    const due = membersIn(population, phase.name);
    if (due.length > 0) on.report({ kind: 'phase', phase: phase.name });
    await drainAll(population, due, drainedMs, course, on);
  }
  if (settleMs > 0) drainedMs += await settle(settleMs, on);
  const sleepers = phases
    .flatMap(({ name }) => membersIn(population, name))
    .filter((m) => mayHaveSlept(m) && !late.has(m.place.path));
  if (performance.now() < drainedMs) await drainAll(population, sleepers, drainedMs, course, on);
  await sent;
  on.report({ kind: 'phase', phase: 'stop' });
  const untilMs = drainedMs + stopMs * (1 - RESERVE_PART);
  const endings: Promise<void>[] = [];
  const { census, members } = population;
  await inTurns(census.root, members.toReversed(), async (member, isAwaited) => {
    const mayMs = Math.max(1, shareOf(untilMs - performance.now(), isAwaited));
    if (member.state === 'running' || member.state === 'stopping') {
      const stopped = withDeadline(closeActor(population, member), mayMs, member.place.path);
      if (!(await stopped.catch(() => false))) late.add(member.place.path);
      order.push(member.place.path);
    } else if (member.state === 'failed') {
      const closed = closedAfterCrash(population, member);
      await withDeadline(closed, mayMs, member.place.path).catch(() => {});
    }
    member.state = 'stopped';
    population.end(member, true);
    const thread = population.thread(member);
    const inside = thread === undefined ? [] : population.residents(thread.index);
    if (thread === undefined || inside.some((m) => m.state !== 'stopped')) return;
    const ended = withDeadline(thread.terminate('asked'), THREAD_END_MS, 'ending');
    const told = (hasEnded: boolean): void => void (hasEnded || stuck.push(member.place.path));
    endings.push(ended.then(told, () => told(false)));
  });
  warnOfLate(population, course, on);
  await Promise.all(endings);
  for (const proxy of population.census.proxies()) population.end(proxy, true);
  on.report({ kind: 'phase', phase: 'stopped' });
  return { order, late: [...late], stuck, elapsedMs: performance.now() - beganMs };
};
