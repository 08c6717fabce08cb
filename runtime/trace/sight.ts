/**
 * Observes the steps of a thread for traces. The main thread switches it on and off in shared
 * memory; while it is off, a step costs one additional branch. When it is on, the spans of a share
 * of all traces are written into a ring, and live traces are sent to the main thread, each at a
 * limited rate.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { monotonicMs } from '#native/clock.ts';
import type { ActorContext } from '../mailbox/actor-context.ts';
import type { Message } from '../mailbox/message.ts';
import { type Trace, traceparentOf } from './context.ts';
import { CAUSE, SpanWriter } from './ring.ts';
import { innerKind, type Tap, type TapLine, type TapSpec, tapsOf } from './tap.ts';

/** Words of the control memory. */
export const SWITCHES = 0;
export const THRESHOLD = 1;
/** Bits of the first word. */
export const RECORDING = 1;
export const TAPPED = 2;
export const controlBytes = (): number => 64;

/**
 * An io command that is running. Messages that it delivers belong to the trace of the step that
 * gave the command.
 */
type Command = { readonly trace: Trace; over: boolean };
const commands = new AsyncLocalStorage<Command>();
/**
 * The command whose synchronous part is running. Messages that it delivers need no lookup of the
 * async context.
 */
let begun: Command | undefined;

const beginCommand = <R>(command: Command, call: () => R): R => {
  const before = begun;
  begun = command;
  try {
    return commands.run(command, call);
  } finally {
    begun = before;
  }
};

/**
 * What there is to wait for in the result of a command. A query builder, such as Drizzle's, runs its query at each call of `then`,
 * so only one promise may subscribe to it.
 */
const promiseOf = (result: unknown): Promise<void> | undefined => {
  const thenable = result as PromiseLike<void> | undefined;
  return typeof thenable?.then === 'function' ? Promise.resolve(thenable) : undefined;
};

/** The trace context of the io command that calls this; undefined outside of a command. */
export const commandTrace = (): Trace | undefined => {
  const command = begun ?? commands.getStore();
  return command === undefined || command.over ? undefined : command.trace;
};

/** The shared memory that controls what a thread observes and records. */
export type SightMemory = {
  readonly control: SharedArrayBuffer;
  readonly ring: SharedArrayBuffer;
  /** False: messages carry no trace context. */
  readonly carried: boolean;
};

export class Sight {
  declare readonly carried: boolean;
  /** The word at SWITCHES says what is switched on; 0 for nothing. */
  declare readonly switches: Int32Array;
  declare private readonly ring: SpanWriter;
  declare private readonly post: (line: TapLine) => void;
  private taps: readonly Tap[] = [];
  /**
   * When the last recorded step ended, in monotonic milliseconds; 0 when the thread has done
   * something else since.
   */
  private endedMs = 0;

  constructor(memory: SightMemory, post: (line: TapLine) => void) {
    this.carried = memory.carried;
    this.switches = new Int32Array(memory.control);
    this.ring = new SpanWriter(memory.ring);
    this.post = post;
  }

  /**
   * The thread does something other than steps now, so the next step does not begin where the last
   * one ended.
   */
  pause(): void {
    this.endedMs = 0;
  }

  /** Replaces the live traces of this thread. */
  tap(specs: readonly TapSpec[]): void {
    this.taps = tapsOf(specs);
  }

  /** Runs `body` so that every message it sends belongs to `trace`, or to a new trace if that is undefined. */
  under(mailbox: ActorContext, trace: Trace | undefined, body: () => void): void {
    const { out } = mailbox;
    if (!out.traced) return body();
    const { span1, cause, from } = out;
    const outer = out.origin();
    if (trace === undefined) out.newTrace();
    else out.setTrace(trace);
    out.nextSpan();
    out.cause = CAUSE.record;
    out.from = -1;
    const startMs = this.switches[SWITCHES]! & RECORDING ? monotonicMs() : 0;
    try {
      body();
    } finally {
      if (startMs > 0) this.record(mailbox, mailbox.kind, startMs);
      out.setTrace(outer);
      out.span1 = span1;
      out.cause = cause;
      out.from = from;
    }
  }

  /** Runs `start` or `drain`. It needs a span although it handles no message, because the steps that it causes name it as their parent. */
  phase(mailbox: ActorContext, kind: 'start' | 'drain', body: () => void): void {
    const { out } = mailbox;
    if (!this.isRecorded(out.trace3)) return body();
    out.cause = kind === 'start' ? CAUSE.start : CAUSE.own;
    out.from = -1;
    const startMs = monotonicMs();
    try {
      body();
    } finally {
      this.record(mailbox, kind, startMs);
    }
  }

  /**
   * Runs an io command. Messages that it delivers belong to the current step until its promise has
   * settled.
   */
  command<T>(mailbox: ActorContext, call: (argument: T) => void | Promise<void>, argument: T) {
    if (!this.carried) return promiseOf(call(argument));
    const command: Command = { trace: mailbox.out.trace(), over: false };
    const promise = beginCommand(command, () => promiseOf(call(argument)));
    const end = (): void => {
      command.over = true;
    };
    if (promise === undefined) end();
    else promise.then(end, end);
    return promise;
  }

  /**
   * The W3C header for requests that an io command sends to other processes; '' outside of a
   * command.
   */
  traceparent(): string {
    const trace = commandTrace();
    return trace === undefined ? '' : traceparentOf(trace, this.isRecorded(trace[3]));
  }

  private isRecorded(lastWord: number): boolean {
    const { switches } = this;
    return (switches[SWITCHES]! & RECORDING) !== 0 && lastWord >>> 0 <= switches[THRESHOLD]! >>> 0;
  }

  /**
   * Runs a step of the core while something is switched on. Otherwise the mailbox runs it directly.
   */
  step(mailbox: ActorContext, message: Message): void {
    const { core } = mailbox.actor;
    if (this.taps.length === 0 && !this.isRecorded(mailbox.out.trace3)) {
      this.endedMs = 0;
      core.step(mailbox.state, message, mailbox.fx, mailbox.atMs);
      return;
    }
    const kind = innerKind(message);
    const shown = this.taps.length === 0 ? undefined : this.shown(mailbox, message, kind);
    // Steps that follow each other share one reading of the clock, which is half of the cost of
    // recording.
    const startMs = this.endedMs > 0 ? this.endedMs : monotonicMs();
    try {
      core.step(mailbox.state, message, mailbox.fx, mailbox.atMs);
    } finally {
      const endMs = this.record(mailbox, kind, startMs);
      if (shown !== undefined) {
        for (const line of shown) this.post({ ...line, handledMs: endMs - startMs });
        this.endedMs = 0;
      }
    }
  }

  private record(mailbox: ActorContext, kind: string, startMs: number): number {
    const { out, index } = mailbox;
    const endMs = monotonicMs();
    this.endedMs = endMs;
    if (this.isRecorded(out.trace3)) {
      this.ring.write(out, index, out.from, kind, out.cause, startMs, endMs);
    }
    return endMs;
  }

  /**
   * The lines for live traces that match this message. They are made before the step, because the
   * step may give the memory of the message back.
   */
  private shown(mailbox: ActorContext, message: Message, kind: string): TapLine[] {
    const lines: TapLine[] = [];
    for (const tap of this.taps) {
      const { index, out } = mailbox;
      if (!tap.wants(index, out.from, kind, out)) continue;
      if (tap.allows(mailbox.atMs)) lines.push(tap.line(mailbox, message, kind));
      else this.ring.unshown(tap.counter);
    }
    return lines;
  }
}
