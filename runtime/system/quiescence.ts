/**
 * Detects that no actor of this node has work. The threads cannot be asked at the same instant, so a message could pass from an actor
 * that has yet to be asked to one that has already answered. As in Mattern's termination detection, they are therefore asked in waves:
 * if nobody is busy in two waves, and nobody has taken a step between them, all were idle at once.
 */
import { pause } from '#native/pause.ts';
import { withDeadline } from '../thread/port.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import type { Activity, BusyReason } from './thread.ts';
import { type Thread, whileAlive } from './threads.ts';

export type Busy = { readonly path: string; readonly reason: BusyReason };
export type IdleOutcome =
  | { readonly ok: true }
  | { readonly ok: false; readonly error: 'timeout' | 'stopped'; readonly busy: readonly Busy[] };

export type Observed = {
  readonly population: Population;
  readonly children: { changing(): readonly string[] };
  /** The number of the program's tells, questions and deliveries that are open at this actor. */
  readonly callsAt: (member: Member) => number;
  readonly isStopping: () => boolean;
};

/** The pause after a wave that has found work. It grows with the number of actors, as the cost of a wave does. */
const PAUSE_MS = { least: 20, perActor: 0.1 };
/**
 * How long a thread has to answer. With less, a deadline in the middle of a wave would make every actor look busy. With more, the
 * answers of the other threads would be outdated.
 */
const ANSWER_MS = { least: 250, most: 1000 };

/** `progress` changes with each step and each restart. */
type Sighting = { readonly progress: string; readonly reason: BusyReason | undefined };
type Wave = ReadonlyMap<string, Sighting>;
type Report = ReadonlyMap<number, Activity>;

/** Undefined if the thread has died or stays in a step. Its events are read too, because they tell of crashes and of new lanes. */
const reportOf = (thread: Thread, ms: number): Promise<Report | undefined> => {
  const asked = Promise.all([thread.control.activity(), thread.eventsRead()]);
  const answered = whileAlive(thread, asked, 'activity', ms).then(([report]) => report);
  return withDeadline(answered, ms, 'activity').catch(() => undefined);
};

const sightingOf = (
  { population, callsAt }: Observed,
  member: Member,
  report: Report | undefined,
): Sighting => {
  const activity = report?.get(member.place.index);
  const progress = `${population.incarnation(member)} ${activity?.steps}`;
  const hasMessages = report === undefined || population.depth(member) + callsAt(member) > 0;
  // A stand-in has no mailbox while its node is unreachable, which is no work.
  const isDown = member.place.at === undefined && member.state !== 'running';
  const reason = isDown ? 'lifecycle' : activity?.reason;
  return { progress, reason: reason ?? (hasMessages ? 'messages' : undefined) };
};

/** Returns a sighting for the path of each actor that may have work. */
const waveOf = async (observed: Observed, ms: number): Promise<Wave> => {
  const { population, children, isStopping } = observed;
  const asked = population.threads().map(async (t) => [t, await reportOf(t, ms)] as const);
  const reports = new Map<Thread | undefined, Report | undefined>(await Promise.all(asked));
  const wave = new Map<string, Sighting>();
  for (const member of [...population.members, ...population.census.proxies()]) {
    if (isStopping() && member.state !== 'running') continue; // A shutdown starts nobody.
    const report = reports.get(population.thread(member));
    const isClosing = report?.get(member.place.index)?.reason === 'lifecycle';
    if (isClosing || !population.isGone(member))
      wave.set(member.place.path, sightingOf(observed, member, report));
  }
  if (isStopping()) return wave;
  for (const path of children.changing()) wave.set(path, { progress: '', reason: 'lifecycle' });
  return wave;
};

const busyIn = (wave: Wave): readonly Busy[] =>
  [...wave].flatMap(([path, { reason }]) => (reason ? { path, reason } : []));

const steppedBetween = (first: Wave, second: Wave): readonly Busy[] =>
  [...new Set([...first.keys(), ...second.keys()])]
    .filter((path) => first.get(path)?.progress !== second.get(path)?.progress)
    .map((path) => ({ path, reason: 'messages' }));

const busyNow = async (observed: Observed, leftMs: number): Promise<readonly Busy[]> => {
  const ms = Math.min(ANSWER_MS.most, Math.max(ANSWER_MS.least, leftMs / 2));
  const first = await waveOf(observed, ms);
  const busyFirst = busyIn(first);
  if (busyFirst.length > 0) return busyFirst;
  const second = await waveOf(observed, ms);
  const busySecond = busyIn(second);
  return busySecond.length > 0 ? busySecond : steppedBetween(first, second);
};

/** Resolves to an empty list as soon as the actors are idle or `isOver` is true, and at the deadline to the busy actors. */
export const busyAfter = async (
  observed: Observed,
  deadlineMs: number,
  isOver = (): boolean => false,
): Promise<readonly Busy[]> => {
  const untilMs = performance.now() + deadlineMs;
  while (!isOver()) {
    const busy = await busyNow(observed, untilMs - performance.now());
    const leftMs = untilMs - performance.now();
    if (busy.length === 0 || leftMs <= 0) return busy;
    const actors = observed.population.members.length;
    await pause(Math.min(leftMs, PAUSE_MS.least + PAUSE_MS.perActor * actors));
  }
  return [];
};

export const checkDuration = (name: string, ms: number): void => {
  if (typeof ms === 'number' && ms >= 0) return;
  throw new TypeError(`${name}: expected a number of milliseconds, not ${typeof ms} ${ms}`);
};

export const whenIdle = async (observed: Observed, deadlineMs: number): Promise<IdleOutcome> => {
  checkDuration('whenIdle', deadlineMs);
  const { isStopping } = observed;
  const busy = await busyAfter(observed, deadlineMs, isStopping);
  if (isStopping()) return { ok: false, error: 'stopped', busy: [] };
  return busy.length === 0 ? { ok: true } : { ok: false, error: 'timeout', busy };
};
