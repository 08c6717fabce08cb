/**
 * Checks the threads once a second, and idle ones less often. A thread is treated as crashed if it does not respond for half a
 * minute outside native code, if no native call returns for two minutes, or if it exceeds its limit of memory outside the heap. For
 * a silent thread, the report says where it was. Time spent waiting for a processor does not count. The watchdog also breaks
 * deadlocks between actors, names those that wait for a slab, and sweeps the slabs after a thread has died.
 */

import { monotonicMs } from '#native/clock.ts';
import { exceedsOffHeap } from '../thread/beat.ts';
import { withDeadline } from '../thread/port.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import type { Beat, Circle } from './thread.ts';
import type { Thread } from './threads.ts';

const BEAT_MS = 1000;
/** The number of ticks between pings of an idle thread. */
const RESTING_TICKS = 5;
/** This is long because, on an overloaded machine, a healthy thread may be waiting for others that get no processor. */
export const SILENT_MS = 30_000;
/**
 * The longest known native call opens a model and takes under a second. Ending a thread in a native call ends the process, so this
 * limit is meant for calls that hang, not for those that a slow machine makes a hundred times slower.
 */
export const NATIVE_MS = 120_000;
/** If actors wait this long for each other or for a slab, the cause is not temporary back-pressure. */
const CIRCLE_MS = 2000;

/** A lag is reported for a minute, so that a reader that scrapes the gauges once a minute misses no peak. */
const LAG_TICKS = 60;

export type Watchdog = {
  /** Schedules a sweep for leaked slabs, such as those of a dead thread. */
  sweep(): void;
  /** The latest heartbeat of each thread, with its longest lag of the last minute. */
  beats(): ReadonlyMap<number, Beat>;
  stop(): void;
};

/** The members of a circle of actors each of which waits for the next, or nothing. */
export const circleIn = (waits: ReadonlyMap<number, number>): readonly number[] => {
  for (const start of waits.keys()) {
    const seen: number[] = [];
    let at: number | undefined = start;
    while (at !== undefined && !seen.includes(at)) {
      seen.push(at);
      at = waits.get(at);
    }
    if (at !== undefined) return seen.slice(seen.indexOf(at));
  }
  return [];
};

/** Reports the actors that have waited too long for a slab, once per stall. */
const tellStarved = (
  beats: ReadonlyMap<number, Beat>,
  known: Set<number>,
  told: (actor: number, forMs: number) => void,
): void => {
  const waits = [...beats.values()].flatMap(({ suspended }) => suspended.filter((s) => s.on < 0));
  const starved = new Map(waits.map((s) => [s.actor, s.forMs]));
  for (const actor of known) if (!starved.has(actor)) known.delete(actor);
  for (const [actor, forMs] of starved) {
    if (forMs <= CIRCLE_MS || known.has(actor)) continue;
    known.add(actor);
    told(actor, forMs);
  }
};

/** Looks for a circle within this node, and then for one through other nodes. */
const circleOf = async (
  population: Population,
  waits: ReadonlyMap<number, number>,
): Promise<Circle | undefined> => {
  const { places } = population.census;
  const local = circleIn(waits);
  if (local.length > 0) return { first: local[0]!, paths: local.map((at) => places[at]!.path) };
  const standIn = [...waits].flat().find((actor) => places[actor]!.at !== undefined);
  if (standIn === undefined) return undefined;
  const network = population.threads().find(({ index }) => index === places[standIn]!.thread);
  return (
    network && withDeadline(network.control.circle(waits), BEAT_MS, 'circle', { holds: false })
  );
};

/** Breaks a circle of actors that have waited for each other for too long. */
const relieve = async (
  population: Population,
  beats: Map<number, Beat>,
  told: (paths: readonly string[], discarded: number) => void,
): Promise<void> => {
  const waits = new Map<number, number>();
  for (const beat of beats.values()) {
    for (const s of beat.suspended) if (s.on >= 0 && s.forMs > CIRCLE_MS) waits.set(s.actor, s.on);
  }
  const circle = await circleOf(population, waits);
  const thread = circle && population.thread(population.census.member(circle.first));
  if (circle === undefined || !thread?.alive()) return;
  beats.delete(thread.index);
  told(circle.paths, await withDeadline(thread.control.relieve(circle.first), BEAT_MS, 'relieve'));
};

export type Limits = {
  readonly silentMs: number;
  /** Undefined: no limit. */
  readonly offHeapMb: number | undefined;
};
const MIB = 2 ** 20;

type Faulty = (thread: Thread, text: string, stack?: string) => void;

/** Ends a thread that hangs, and says where it was. */
const endHung = async (thread: Thread, what: string, faulty: Faulty): Promise<void> => {
  // A thread that cannot be profiled is ended without a stack.
  const stack = await thread.whereabouts().catch((): readonly string[] => []);
  if (!thread.alive()) return;
  const text = stack.length === 0 ? what : `${what} in ${stack[0]}`;
  faulty(thread, text, [text, ...stack.map((frame) => `    at ${frame}`)].join('\n'));
};

/** Measures how long a thread has been unresponsive. */
class Stillness {
  /** Ticks are counted instead of time, because a busy machine that delays the watchdog also delays the threads. */
  private ticks = 0;
  private waitedBeforeMs = 0;

  end(): void {
    this.ticks = 0;
  }

  /** Counts a tick. Returns whether the stall has lasted longer than `ms`, excluding time spent waiting for a processor. */
  lasts(thread: Thread, ms: number): boolean {
    if (this.ticks++ === 0) this.waitedBeforeMs = thread.waitedMs();
    const lastedMs = this.ticks * BEAT_MS;
    return lastedMs > ms && lastedMs - (thread.waitedMs() - this.waitedBeforeMs) > ms;
  }

  get isOver(): boolean {
    return this.ticks === 0;
  }
}

/** The longest lag of a thread in the last minute. */
class LongestLag {
  /** Each lag in the list is longer than all later ones. */
  private lags: { readonly tick: number; readonly ms: number }[] = [];

  with(ms: number, tick: number): number {
    const kept = this.lags.filter((lag) => lag.ms > ms && tick - lag.tick < LAG_TICKS);
    this.lags = [...kept, { tick, ms }];
    return this.lags[0]!.ms;
  }
}

/** What is known of a thread under watch. */
type Watched = {
  asking: boolean;
  /** How long the thread has not answered. */
  readonly silent: Stillness;
  /** The time in native code since a call last returned, the count of returns, and whether the hang has been reported. */
  readonly native: Stillness;
  returned: number;
  toldNative: boolean;
  /** The tick of the last ping, and the thread's `worked` value at that time. */
  askedAtTick: number;
  worked: number;
  readonly lag: LongestLag;
};

/** Asks the threads whether they are alive, and judges their answers and their silence. */
class Pulse {
  readonly beats = new Map<number, Beat>();
  private readonly watched = new Map<Thread, Watched>();
  private readonly population: Population;
  private readonly limits: Limits;
  private readonly faulty: Faulty;
  private ticks = 0;

  constructor(population: Population, limits: Limits, faulty: Faulty) {
    this.population = population;
    this.limits = limits;
    this.faulty = faulty;
  }

  tick(): void {
    this.ticks++;
    for (const known of this.watched.keys()) {
      if (known.alive()) continue;
      this.watched.delete(known);
      this.beats.delete(known.index);
    }
    for (const thread of this.population.threads()) {
      if (!thread.alive()) continue;
      const watched = this.watched.get(thread) ?? this.begin(thread);
      this.judgeNative(thread, watched);
      if (watched.asking || !watched.silent.isOver) this.judge(thread, watched);
      if (thread.alive() && !watched.asking && this.isDue(thread, watched))
        void this.ask(thread, watched);
    }
  }

  private begin(thread: Thread): Watched {
    const askedAtTick = Number.NEGATIVE_INFINITY;
    const watched = {
      ...{ asking: false, silent: new Stillness(), askedAtTick, worked: 0 },
      ...{ native: new Stillness(), returned: 0, toldNative: false, lag: new LongestLag() },
    };
    this.watched.set(thread, watched);
    return watched;
  }

  private isDue(thread: Thread, { askedAtTick, worked }: Watched): boolean {
    if (this.ticks - askedAtTick >= RESTING_TICKS) return true;
    if (this.population.worked(thread.index) !== worked) return true;
    return (this.beats.get(thread.index)?.suspended.length ?? 0) > 0; // Blocked actors may be in a deadlock.
  }

  private async ask(thread: Thread, watched: Watched): Promise<void> {
    watched.asking = true;
    watched.askedAtTick = this.ticks;
    watched.worked = this.population.worked(thread.index);
    try {
      // A thread that is ended meanwhile never answers, and the process must not wait for that.
      const answer = thread.control.ping(monotonicMs());
      // The next tick must still find the ping open, or the silence would never be counted.
      const waitMs = Math.max(this.limits.silentMs, 2 * BEAT_MS);
      const beat = await withDeadline(answer, waitMs, 'ping', { holds: false });
      const lagMs = watched.lag.with(beat.lagMs, this.ticks);
      this.beats.set(thread.index, { ...beat, lagMs });
      watched.silent.end();
      this.weigh(thread, beat);
    } catch {
      // An unanswered ping is handled by `judge`, which counts ticks.
    }
    watched.asking = false;
  }

  private weigh(thread: Thread, beat: Beat): void {
    const { offHeapMb } = this.limits;
    if (!exceedsOffHeap(beat, offHeapMb) || !thread.alive()) return;
    const holds = Math.round(beat.arrayBufferBytes / MIB);
    this.faulty(thread, `holds ${holds} MiB outside its heap, above its limit of ${offHeapMb}`);
  }

  /** A thread that still loads its modules or opens its io has a deadline of its own (threads.ts). */
  private isUp(thread: Thread): boolean {
    return this.population.residents(thread.index).some((member) => member.state === 'running');
  }

  /** Checks a thread that has not answered its ping. */
  private judge(thread: Thread, watched: Watched): void {
    // One tick proves nothing, because a busy main thread may not have read the answer yet.
    const silentMs = Math.max(this.limits.silentMs, BEAT_MS);
    if (thread.native() || !this.isUp(thread)) watched.silent.end();
    else if (!thread.mayBePaused() && watched.silent.lasts(thread, silentMs)) {
      watched.silent.end();
      const what = `silent for ${Math.round(silentMs / 1000)} s: an endless loop`;
      void endHung(thread, what, this.faulty);
    }
  }

  /** Reports a hung native call only once, because the thread cannot be ended before the call returns. */
  private judgeNative(thread: Thread, watched: Watched): void {
    const returned = thread.nativeReturns();
    if (!thread.native() || returned !== watched.returned || !this.isUp(thread)) {
      watched.native.end();
      watched.returned = returned;
      watched.toldNative = false;
    } else if (!watched.toldNative && watched.native.lasts(thread, NATIVE_MS)) {
      watched.toldNative = true;
      const what = `no native call has come back for ${NATIVE_MS / 1000} s`;
      void endHung(thread, what, this.faulty);
    }
  }
}

export const watchOver = (
  population: Population,
  limits: Limits,
  on: {
    /** Called with a thread that must be terminated and treated as crashed. */
    readonly faulty: Faulty;
    readonly circle: (paths: readonly string[], discarded: number) => void;
    /** Called with an actor that has waited too long for a slab. */
    readonly starved: (member: Member, forMs: number) => void;
  },
): Watchdog => {
  const pulse = new Pulse(population, limits, on.faulty);
  const starved = new Set<number>();
  let sweeping = false;
  let tickedS = process.uptime();
  const tick = (): void => {
    // The fake timers of a program's tests fire a minute's ticks before any thread can answer. They leave this clock alone.
    if ((process.uptime() - tickedS) * 1000 < BEAT_MS / 2) return;
    tickedS = process.uptime();
    pulse.tick();
    tellStarved(pulse.beats, starved, (actor, forMs) =>
      on.starved(population.census.member(actor), forMs),
    );
    void relieve(population, pulse.beats, on.circle).catch(() => {}); // If the thread has ended, the next tick notices.
    // Not every lost slab is announced: a late answer is dropped unread, and reports of dead letters have a rate limit.
    sweeping ||= starved.size > 0;
    if (sweeping || population.links.hasDropped) sweeping = population.sweepSlabs() > 0;
  };
  const timer = setInterval(tick, BEAT_MS);
  return {
    sweep: () => {
      sweeping = true;
    },
    beats: () => pulse.beats,
    stop: () => clearInterval(timer),
  };
};

export const starvedText = (forMs: number, slabsFree: number): string =>
  `has waited ${Math.round(forMs / 1000)} s for shared memory for a large message: ${slabsFree} slabs are free`;
