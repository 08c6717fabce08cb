/**
 * Coordinated shutdown. The actors drain phase by phase, and within a phase in start order; then all stop in reverse start order.
 * Each phase has its own time plus what earlier ones have left over. No actor gets more than half of the remaining time while others
 * wait, and one that does not stop in time is terminated.
 */
import type { RuntimeEvent } from '../events.ts';
import { PHASE_DEFAULT, type ShutdownPhase } from '../spec.ts';
import { withDeadline } from '../thread/port.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { closeActor } from './stopping.ts';
import { whileAlive } from './threads.ts';

export type ShutdownTimes = {
  readonly phases: readonly ShutdownPhase[];
  /** What ending may take, after all draining; the last part of it is kept for terminating what did not stop. */
  readonly stopMs: number;
};
export const STOP_MS = 4000;
const RESERVE_PART = 0.375;
const HURRY_PHASES_MS = 600;
const HURRY_STOP_MS = 1000;
/**
 * Of a system that has not quite started: whoever stops it waits for its end, and has little in hand. What must not be lost is
 * durable, as when the process dies.
 */
export const hurried = (phases: readonly ShutdownPhase[]): ShutdownTimes => {
  const allMs = phases.reduce((sum, { deadlineMs }) => sum + deadlineMs, 0);
  const share = Math.min(1, HURRY_PHASES_MS / Math.max(1, allMs));
  const short = phases.map((one) => ({ ...one, deadlineMs: one.deadlineMs * share }));
  return { phases: short, stopMs: HURRY_STOP_MS };
};
const ASK_DRAIN_MS = 1000;
/** What a thread may take to end on which nothing runs any more. */
const THREAD_END_MS = 5000;

/** What one may take of the time that is left while others wait for their turn: one that hangs must not use up theirs. */
const shareOf = (leftMs: number, waiting: number): number => (waiting > 0 ? leftMs / 2 : leftMs);

export type ShutdownReport = {
  /** Paths in the order in which they stopped. */
  readonly order: readonly string[];
  /** Paths that did not finish in their time. */
  readonly late: readonly string[];
  /** Paths whose thread could not be ended: only the end of the process helps. */
  readonly stuck: readonly string[];
  readonly elapsedMs: number;
};

const budgetOf = (member: Member): number =>
  member.spec.shutdownMs === 'brutal_kill' ? 0 : member.spec.shutdownMs;

/** False when it has not finished in its time. */
export const drainOne = async (
  population: Population,
  member: Member,
  mayMs: number,
  ended: (member: Member) => Promise<void>,
): Promise<boolean> => {
  const thread = population.thread(member);
  const leftMs = Math.min(budgetOf(member), mayMs);
  if (!thread?.alive() || member.state !== 'running' || leftMs <= 0) return leftMs > 0;
  const end = ended(member);
  const { index, path } = member.place;
  try {
    const [asked, what] = [thread.control.drain(index), `${path}: drain`];
    // Where nobody waits for a turn behind it, a long step may take all its time.
    const drains = Number.isFinite(mayMs)
      ? withDeadline(asked, Math.min(ASK_DRAIN_MS, leftMs), what)
      : whileAlive(thread, asked, what, leftMs);
    if (!(await drains)) return true;
    await whileAlive(thread, end, what, leftMs);
    member.state = 'stopped';
    return true;
  } catch {
    return false;
  }
};

/** What happens on the way. */
export type ShutdownListener = {
  readonly report: (event: RuntimeEvent) => void;
  /** Resolves when the actor has ended by itself. */
  readonly ended: (member: Member) => Promise<void>;
  /** Resolves when the actor has taken what the program has told it. Undefined when nothing waits. */
  readonly told: (member: Member) => Promise<void> | undefined;
};

type Course = {
  readonly order: string[];
  readonly late: Set<string>;
  readonly stuck: string[];
};

const drainPhase = async (
  population: Population,
  { name }: ShutdownPhase,
  untilMs: number,
  course: Course,
  on: ShutdownListener,
): Promise<void> => {
  const members = population.members.filter((m) => (m.spec.phase ?? PHASE_DEFAULT) === name);
  if (members.length > 0) on.report({ kind: 'phase', phase: name });
  for (const [k, member] of members.entries()) {
    const mayMs = (): number => shareOf(untilMs - performance.now(), members.length - k - 1);
    const told = on.told(member);
    // The other half of its time is for its drain. What it has not read by then becomes dead letters.
    const readMs = Math.min(budgetOf(member), mayMs()) / 2;
    if (told !== undefined) await withDeadline(told, readMs, member.place.path).catch(() => {});
    const inTime = await drainOne(population, member, mayMs(), on.ended);
    if (member.state === 'stopped' && inTime) course.order.push(member.place.path);
    if (!inTime && budgetOf(member) > 0) course.late.add(member.place.path);
  }
};

/** `beganMs` (performance clock): from when the time counts. */
export const shutDown = async (
  population: Population,
  beganMs: number,
  { phases, stopMs }: ShutdownTimes,
  on: ShutdownListener,
): Promise<ShutdownReport> => {
  const course: Course = { order: [], late: new Set(), stuck: [] };
  const { order, late, stuck } = course;
  for (const member of population.members) {
    if (!population.isGone(member)) population.register.leave(member.place.index);
  }
  let drainedMs = beganMs;
  for (const phase of phases) {
    drainedMs += phase.deadlineMs;
    await drainPhase(population, phase, drainedMs, course, on);
  }
  on.report({ kind: 'phase', phase: 'stop' });
  const untilMs = drainedMs + stopMs * (1 - RESERVE_PART);
  const endings: Promise<void>[] = [];
  for (const member of [...population.members].reverse()) {
    if (member.state === 'running') {
      const mayMs = Math.max(1, shareOf(untilMs - performance.now(), member.place.index));
      const stopped = withDeadline(closeActor(population, member), mayMs, member.place.path);
      if (!(await stopped.catch(() => false))) late.add(member.place.path);
      order.push(member.place.path);
    }
    member.state = 'stopped';
    population.end(member, true);
    const thread = population.thread(member);
    const inside = thread === undefined ? [] : population.residents(thread.index);
    if (thread === undefined || inside.some((m) => m.state !== 'stopped')) continue;
    const ended = withDeadline(thread.terminate('asked'), THREAD_END_MS, 'ending');
    const told = (hasEnded: boolean): void => void (hasEnded || stuck.push(member.place.path));
    endings.push(ended.then(told, () => told(false)));
  }
  await Promise.all(endings);
  on.report({ kind: 'phase', phase: 'stopped' });
  return { order, late: [...late], stuck, elapsedMs: performance.now() - beganMs };
};
