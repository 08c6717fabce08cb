/**
 * What travels with every message that an actor sends, besides its fields: deadline and W3C trace
 * context. One object for each actor, reused for every message.
 */
import type { Envelope } from '#native/lanes/record.ts';
import { type Trace, traceIdOf } from '../trace/context.ts';

export type { Trace } from '../trace/context.ts';

export class OutEnvelope implements Envelope {
  room = 0;
  deadline = 0;
  trace0 = 0;
  trace1 = 0;
  trace2 = 0;
  trace3 = 0;
  declare readonly span0: number;
  span1 = 0;
  /** The span that caused the current step. Both are 0 where the step began a new trace. */
  parent0 = 0;
  parent1 = 0;
  /**
   * `from` is the index of the current message's sender, or -1 if the actor sent it to itself. `cause` is the reason why the step
   * runs (see CAUSE).
   */
  from = -1;
  cause = 0;
  declare readonly incarnation: number;
  /** False when traces are switched off and messages carry no trace context. */
  declare readonly traced: boolean;
  declare private readonly random: () => number;
  private spans = 0;

  constructor(incarnation: number, random: () => number, traced = true) {
    this.incarnation = incarnation;
    this.random = random;
    this.traced = traced;
    this.span0 = random();
  }

  /** The trace context for everything that the current step causes. */
  trace(): Trace {
    return [this.trace0, this.trace1, this.trace2, this.trace3, this.span0, this.span1];
  }

  /** The trace context that the current step was caused by. */
  origin(): Trace {
    return [this.trace0, this.trace1, this.trace2, this.trace3, this.parent0, this.parent1];
  }

  /** The trace id in the notation of W3C. */
  traceId(): string {
    return traceIdOf(this.trace());
  }

  setTrace(trace: Trace): void {
    this.trace0 = trace[0];
    this.trace1 = trace[1];
    this.trace2 = trace[2];
    this.trace3 = trace[3];
    this.parent0 = trace[4];
    this.parent1 = trace[5];
  }

  /** Takes over the trace context of the record at word `at`. */
  readTrace(i: Int32Array, at: number): void {
    if (!this.traced) return;
    this.trace0 = i[at + 8]!;
    this.trace1 = i[at + 9]!;
    this.trace2 = i[at + 10]!;
    this.trace3 = i[at + 11]!;
  }

  /** Reads the record's sender and parent span. This is needed only while traces are being recorded or watched. */
  readOrigin(i: Int32Array, at: number, from: number, cause: number): void {
    this.from = from;
    this.cause = cause;
    this.parent0 = this.traced ? i[at + 12]! : 0;
    this.parent1 = this.traced ? i[at + 13]! : 0;
  }

  /** Begins a new trace. */
  newTrace(): void {
    if (!this.traced) return;
    this.trace0 = this.random();
    this.trace1 = this.random();
    this.trace2 = this.random();
    this.trace3 = this.random();
    this.parent0 = 0;
    this.parent1 = 0;
  }

  /** Each step is a span of its own. */
  nextSpan(): number {
    const span = (this.spans + 1) | 0;
    this.spans = span;
    this.span1 = span;
    return span;
  }
}
