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
  /** The number of the program's tells and questions that are open at this actor. */
  readonly callsAt: (member: Member) => number;
  readonly isStopping: () => boolean;
};

/** The pause after a wave that has found work. */
const AGAIN_MS = 20;
/** A thread has at least this long to answer. Otherwise a deadline in the middle of a wave would make every actor look busy. */
const ANSWER_MS = 250;

/** `progress` changes with each step and each restart. */
type Sighting = { readonly progress: string; readonly reason: BusyReason | undefined };
type Wave = ReadonlyMap<Member, Sighting>;
type Report = ReadonlyMap<number, Activity>;

/** Undefined if the thread has died or stays in a step. Its events are read too, because they tell of crashes and of new lanes. */
const reportOf = (thread: Thread, ms: number): Promise<Report | undefined> => {
  const asked = Promise.all([thread.control.activity(), thread.eventsRead()]);
  const answered = withDeadline(asked, ms, 'activity').then(([report]) => report);
  return whileAlive(thread, answered, 'activity', ms).catch(() => undefined);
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

const waveOf = async (observed: Observed, ms: number): Promise<Wave> => {
  const { population, isStopping } = observed;
  const asked = population.threads().map(async (t) => [t, await reportOf(t, ms)] as const);
  const reports = new Map<Thread | undefined, Report | undefined>(await Promise.all(asked));
  // A shutdown restarts nobody.
  const mayWork = (m: Member): boolean =>
    !population.isGone(m) && (m.state === 'running' || !isStopping());
  const members = [...population.members, ...population.census.proxies()].filter(mayWork);
  return new Map(
    members.map((m) => [m, sightingOf(observed, m, reports.get(population.thread(m)))]),
  );
};

const busyIn = (wave: Wave): readonly Busy[] =>
  [...wave].flatMap(([{ place }, { reason }]) => (reason ? { path: place.path, reason } : []));

const steppedBetween = (first: Wave, second: Wave): readonly Busy[] =>
  [...new Set([...first.keys(), ...second.keys()])]
    .filter((member) => first.get(member)?.progress !== second.get(member)?.progress)
    .map(({ place }) => ({ path: place.path, reason: 'messages' }));

/** Resolves to an empty list as soon as the actors are idle. At the deadline, or once `isOver`, it resolves to those that are busy. */
export const busyAfter = async (
  observed: Observed,
  deadlineMs: number,
  isOver = (): boolean => false,
): Promise<readonly Busy[]> => {
  const untilMs = performance.now() + deadlineMs;
  const wave = (): Promise<Wave> =>
    waveOf(observed, Math.max(ANSWER_MS, untilMs - performance.now()));
  for (;;) {
    const first = await wave();
    let busy = busyIn(first);
    if (busy.length === 0) {
      const second = await wave();
      busy = busyIn(second);
      if (busy.length === 0) busy = steppedBetween(first, second);
    }
    if (busy.length === 0 || isOver() || performance.now() >= untilMs) return busy;
    await pause(AGAIN_MS);
  }
};

export const checkDuration = (name: string, ms: number): void => {
  if (typeof ms === 'number' && ms >= 0) return;
  throw new TypeError(`${name}: expected a number of milliseconds, not ${typeof ms} ${ms}`);
};

export const whenIdle = async (observed: Observed, deadlineMs: number): Promise<IdleOutcome> => {
  checkDuration('whenIdle', deadlineMs);
  const { isStopping } = observed;
  const busy = isStopping() ? [] : await busyAfter(observed, deadlineMs, isStopping);
  if (isStopping()) return { ok: false, error: 'stopped', busy };
  return busy.length === 0 ? { ok: true } : { ok: false, error: 'timeout', busy };
};
