/**
 * The traces of all threads, on the main thread. It switches recording and live traces on and off,
 * and reads what the threads have recorded. Everything is bounded: one ring for each thread and one
 * buffer for each live trace. Recording and live traces end by themselves.
 */

import { monotonicMs, unixMs } from '#native/clock.ts';
import { longTimer } from '#native/long-timer.ts';
import { noActor, spellingsOf } from '../control/actor-names.ts';
import type { TraceSettings } from '../spec.ts';
import type { ActorPlace } from '../system/directory.ts';
import { spanIdOf, traceIdOf } from './context.ts';
import {
  type Cause,
  type RawSpan,
  readSpans,
  ringBytes,
  TAPS_MAX,
  unshownIn,
  writtenIn,
} from './ring.ts';
import { controlBytes, RECORDING, type SightMemory, SWITCHES, TAPPED, THRESHOLD } from './sight.ts';
import { RATE_MAX, type TapLine, type TapSpec } from './tap.ts';
import { Tenants } from './tenants.ts';

const LINES_MAX = 1000;
/** A live trace ends when it has not been read for this long. */
const LEASE_MS = 10_000;
/** Spans that one answer may have. */
const SPANS_SHOWN_MAX = 10_000;

/**
 * A step of an actor. Ids are hexadecimal. `parent` is '' when the step began its trace. Times are
 * Unix milliseconds.
 */
export type Span = {
  readonly trace: string;
  readonly span: string;
  readonly parent: string;
  /** Path of the actor. */
  readonly actor: string;
  /** Path of the sender, '' for none. */
  readonly from: string;
  readonly kind: string;
  readonly cause: Cause;
  readonly startMs: number;
  readonly handledMs: number;
};

/** A recorded trace; `actor` and `kind` are those of its first step. */
export type TraceSummary = {
  readonly trace: string;
  readonly startMs: number;
  readonly elapsedMs: number;
  readonly spans: number;
  readonly actors: number;
  readonly actor: string;
  readonly kind: string;
};

/**
 * Which messages a live trace shows. Parts that are left out match everything. Actors are named by
 * their path or the end of it.
 */
export type TapWish = {
  readonly actor?: string;
  readonly from?: string;
  readonly to?: string;
  readonly kinds?: readonly string[];
  readonly trace?: string;
  readonly perSecondMax: number;
};

/** A message of a live trace. A path is '' when the message came from a timer or from io. */
export type Shown = Omit<TapLine, 'tap' | 'from' | 'to'> & {
  readonly from: string;
  readonly to: string;
};
export type TapReading = {
  readonly lines: readonly Shown[];
  /** Messages that matched and were not shown, since the live trace began. */
  readonly leftOut: number;
};

type Tap = {
  readonly wish: TapWish;
  spec: TapSpec;
  lines: Shown[];
  leftOut: number;
  /** What the threads' own counters showed at the last reading. */
  unshownBefore: number;
  second: number;
  inSecond: number;
  lease: NodeJS.Timeout;
};

const hexParent = ([a, b]: readonly [number, number]): string =>
  a === 0 && b === 0 ? '' : spanIdOf(a, b);

export class Sightings {
  private readonly places: readonly ActorPlace[];
  private readonly settings: TraceSettings;
  private readonly control = new SharedArrayBuffer(controlBytes());
  private readonly words = new Int32Array(this.control);
  /** One for each thread that has begun. */
  private readonly rings: SharedArrayBuffer[] = [];
  private readonly install: (specs: readonly TapSpec[]) => void;
  private readonly taps = new Map<number, Tap>();
  private readonly tenants = new Tenants();
  private nextTap = 1;
  private offsetMs = performance.timeOrigin + performance.now() - monotonicMs();
  private ratio: number;
  private cancelEnd: (() => void) | undefined;

  /** `install` tells every living thread which live traces are open. */
  constructor(
    places: readonly ActorPlace[],
    settings: TraceSettings,
    install: (specs: readonly TapSpec[]) => void,
  ) {
    this.places = places;
    this.settings = settings;
    this.install = install;
    this.ratio = settings.carried ? settings.ratio : 0;
    this.switch();
  }

  memoryOf(thread: number): SightMemory {
    while (this.rings.length <= thread) this.rings.push(new SharedArrayBuffer(ringBytes()));
    return { control: this.control, ring: this.rings[thread]!, carried: this.settings.carried };
  }

  /** Must be called when actors get their places at run time, before their first steps. */
  seated(places: readonly ActorPlace[]): void {
    for (const place of places) this.tenants.add(place, monotonicMs());
    if (this.taps.size === 0) return;
    for (const tap of this.taps.values()) tap.spec = { ...tap.spec, ...this.placesOf(tap.wish) };
    this.renew();
  }

  /** Records this share of all traces for `forMs`, and then returns to the configured share. */
  record(ratio: number, forMs: number): void {
    if (!this.settings.carried)
      throw new RangeError('no trace context: node.trace.carried is false');
    if (!(ratio >= 0 && ratio <= 1)) throw new RangeError(`a share is 0 to 1, not ${ratio}`);
    this.ratio = ratio;
    this.cancelEnd?.();
    this.cancelEnd = longTimer(forMs, () => {
      this.ratio = this.settings.ratio;
      this.switch();
    });
    this.switch();
  }

  /** The share of traces that is being recorded. */
  recording(): number {
    return this.ratio;
  }

  /** Spans of the traces whose ids begin with these digits, oldest first, at most 10,000. */
  spansOf(prefix: string): readonly Span[] {
    const digits = prefix.slice(0, 8);
    const least = Number.parseInt(digits.padEnd(8, '0'), 16);
    const most = Number.parseInt(digits.padEnd(8, 'f'), 16);
    const found = this.rings.flatMap((ring) =>
      readSpans(ring, undefined, { least, most }).spans.filter(
        (span) => prefix.length <= 8 || traceIdOf(span.trace).startsWith(prefix),
      ),
    );
    return this.named(found).slice(-SPANS_SHOWN_MAX);
  }

  /** Recorded traces, those with the most actors first, then the newest. */
  traces(most: number): readonly TraceSummary[] {
    const byTrace = new Map<string, RawSpan[]>();
    for (const ring of this.rings) {
      for (const span of readSpans(ring).spans) {
        const key = span.trace.join(' ');
        const known = byTrace.get(key);
        if (known === undefined) byTrace.set(key, [span]);
        else known.push(span);
      }
    }
    const offsetMs = this.unixOffsetMs();
    return [...byTrace.values()]
      .map((spans) => ({ spans, actors: new Set(spans.map((span) => span.actor)).size }))
      .sort((a, b) => b.actors - a.actors || b.spans[0]!.startMs - a.spans[0]!.startMs)
      .slice(0, most)
      .map(({ spans, actors }) => this.summaryOf(spans, actors, offsetMs));
  }

  /**
   * Returns the spans written since the last call with the same marks, and how many were
   * overwritten before they were read. Moves the marks.
   */
  spansSince(marks: number[]): { readonly spans: readonly Span[]; readonly lost: number } {
    const found: RawSpan[] = [];
    let lost = 0;
    for (const [thread, ring] of this.rings.entries()) {
      const reading = readSpans(ring, marks[thread] ?? 0);
      marks[thread] = reading.written;
      lost += reading.lost;
      found.push(...reading.spans);
    }
    return { spans: this.named(found), lost };
  }

  /** Spans that each thread has recorded since the start. */
  written(): readonly number[] {
    return this.rings.map(writtenIn);
  }

  openTap(wish: TapWish): number {
    if (this.taps.size >= TAPS_MAX)
      throw new RangeError(`${TAPS_MAX} live traces are open already`);
    for (const name of [wish.actor, wish.from, wish.to]) {
      if (name === undefined || this.indicesOf(name)!.length > 0) continue;
      const paths = this.places.map(({ path }) => path);
      throw noActor(name, paths, 'branches');
    }
    const id = this.nextTap++;
    const spec: TapSpec = {
      id,
      counter: this.freeCounter(id),
      ...this.placesOf(wish),
      kinds: wish.kinds,
      trace: wish.trace,
      perSecondMax: Math.max(1, Math.min(RATE_MAX, Math.floor(wish.perSecondMax))),
    };
    this.taps.set(id, {
      wish,
      spec,
      lines: [],
      leftOut: 0,
      unshownBefore: this.unshown(spec),
      second: 0,
      inSecond: 0,
      lease: this.lease(id),
    });
    this.renew();
    return id;
  }

  /** Returns the messages since the last call. */
  readTap(id: number): TapReading {
    const tap = this.taps.get(id);
    if (tap === undefined)
      throw new RangeError('this live trace has ended: nobody read it for 10 s');
    clearTimeout(tap.lease);
    tap.lease = this.lease(id);
    // Threads send their lines when they have time, so the lines are sorted.
    const lines = tap.lines.sort((a, b) => a.atMs - b.atMs);
    tap.lines = [];
    // The threads count in 32 bits, which a live trace of a busy actor outlasts, so only their growth is used.
    const unshown = this.unshown(tap.spec);
    tap.leftOut += (unshown - tap.unshownBefore) >>> 0;
    tap.unshownBefore = unshown;
    return { lines, leftOut: tap.leftOut };
  }

  closeTap(id: number): void {
    clearTimeout(this.taps.get(id)?.lease);
    if (this.taps.delete(id)) this.renew();
  }

  /** Receives a line of a live trace from a thread. */
  tapped({ tap: id, from, to, ...line }: TapLine): void {
    const tap = this.taps.get(id);
    if (tap === undefined) return;
    const second = Math.floor(unixMs() / 1000);
    if (second !== tap.second) tap.inSecond = 0;
    tap.second = second;
    if (++tap.inSecond > tap.spec.perSecondMax || tap.lines.length >= LINES_MAX) tap.leftOut++;
    else tap.lines.push({ ...line, from: this.pathOf(from), to: this.pathOf(to) });
  }

  /** The live traces that a new thread has to be told about. */
  specs(): readonly TapSpec[] {
    return [...this.taps.values()].map((tap) => tap.spec);
  }

  close(): void {
    this.cancelEnd?.();
    for (const id of [...this.taps.keys()]) this.closeTap(id);
  }

  private summaryOf(spans: readonly RawSpan[], actors: number, offsetMs: number): TraceSummary {
    const first = spans.reduce((a, b) => (b.startMs < a.startMs ? b : a));
    const endMs = spans.reduce((latest, span) => Math.max(latest, span.endMs), 0);
    return {
      trace: traceIdOf(first.trace),
      startMs: first.startMs + offsetMs,
      elapsedMs: endMs - first.startMs,
      spans: spans.length,
      actors,
      actor: this.pathOf(first.actor, first.endMs),
      kind: first.kind,
    };
  }

  /**
   * What turns a monotonic time into a Unix time. The Unix clock tells whole milliseconds and most steps are shorter, so a new
   * difference at each reading would put effects before their causes. It is corrected only as far as the clock contradicts it.
   */
  private unixOffsetMs(): number {
    const [beforeMs, nowMs, afterMs] = [monotonicMs(), unixMs(), monotonicMs()];
    this.offsetMs = Math.min(Math.max(this.offsetMs, nowMs - afterMs), nowMs + 1 - beforeMs);
    return this.offsetMs;
  }

  private lease(id: number): NodeJS.Timeout {
    return setTimeout(() => this.closeTap(id), LEASE_MS).unref();
  }

  /** Counters are taken in turn, because a busy thread may still count for a live trace that has just ended. */
  private freeCounter(id: number): number {
    const taken = this.specs().map(({ counter }) => counter);
    let counter = (id - 1) % TAPS_MAX;
    while (taken.includes(counter)) counter = (counter + 1) % TAPS_MAX;
    return counter;
  }

  private unshown({ counter }: TapSpec): number {
    return this.rings.reduce((sum, ring) => sum + unshownIn(ring, counter), 0);
  }

  private renew(): void {
    this.install(this.specs());
    this.switch();
  }

  private switch(): void {
    const recorded = this.ratio > 0 ? RECORDING : 0;
    Atomics.store(this.words, THRESHOLD, Math.floor(this.ratio * 0xffffffff) | 0);
    Atomics.store(this.words, SWITCHES, recorded | (this.taps.size > 0 ? TAPPED : 0));
  }

  private placesOf({ actor, from, to }: TapWish): Pick<TapSpec, 'actors' | 'from' | 'to'> {
    return { actors: this.indicesOf(actor), from: this.indicesOf(from), to: this.indicesOf(to) };
  }

  private indicesOf(name: string | undefined): readonly number[] | undefined {
    if (name === undefined) return undefined;
    const found = this.places.filter(
      ({ path, actor }) =>
        actor === name || spellingsOf(path).some((one) => `.${one}.`.includes(`.${name}.`)),
    );
    return found.map((place) => place.index);
  }

  private pathOf(index: number, atMs = Number.POSITIVE_INFINITY): string {
    return this.tenants.pathAt(index, atMs) ?? this.places[index]?.path ?? '';
  }

  private named(spans: readonly RawSpan[]): readonly Span[] {
    const offsetMs = this.unixOffsetMs();
    return spans
      .map(
        (raw): Span => ({
          trace: traceIdOf(raw.trace),
          span: spanIdOf(...raw.span),
          parent: hexParent(raw.parent),
          actor: this.pathOf(raw.actor, raw.endMs),
          from: this.pathOf(raw.from, raw.endMs),
          kind: raw.kind,
          cause: raw.cause,
          startMs: raw.startMs + offsetMs,
          handledMs: raw.endMs - raw.startMs,
        }),
      )
      .sort((a, b) => a.startMs - b.startMs);
  }
}
