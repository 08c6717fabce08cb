/**
 * What the runtime measures of each actor: messages, the time that they take, and the depth of the
 * mailbox. Reading the clock costs half as much as a short step. So short steps are timed together,
 * and single steps only where some take long.
 */
import type { MetricsWriter } from './metrics.ts';

/** A step that takes at least this time counts as long. */
const LONG_MS = 0.02;
/** This many steps are timed individually at the start, and again after each long step. */
const CLOSE_LOOK = 64;
/** Passes of short steps that are written together. */
const TURNS = 8;

export class Account {
  /** The largest number of messages that have waited. */
  depthMax = 0;
  /** Messages handled in all. */
  total = 0;
  declare private readonly metrics: MetricsWriter;
  /** Short steps that are not written yet, their time together, and the number of passes. */
  private handled = 0;
  private handledMs = 0;
  private turns = 0;
  /** Average time of a short step, when they were written last. */
  private shortMs = 0;
  private closely = CLOSE_LOOK;

  constructor(metrics: MetricsWriter) {
    this.metrics = metrics;
  }

  /** Steps have to be timed one by one now. */
  get each(): boolean {
    return this.closely > 0;
  }

  waiting(depth: number): void {
    if (depth > this.depthMax) this.depthMax = depth;
  }

  /** Records the total time of a batch of steps. */
  time(messages: number, elapsedMs: number): void {
    this.total += messages;
    this.closely -= messages;
    if (elapsedMs < LONG_MS * messages) {
      this.add(messages, elapsedMs);
      if (this.turns >= TURNS) this.settle();
      return;
    }
    // Only one of several steps can have been long: if there had been a long one recently, each
    // would have been timed.
    const othersMs = this.shortMs * (messages - 1);
    if (messages > 1) this.add(messages - 1, othersMs);
    this.settle();
    this.write(1, elapsedMs - othersMs);
    this.closely = CLOSE_LOOK;
  }

  /** Writes what has been counted. */
  settle(): void {
    const { handled } = this;
    if (handled === 0) return;
    this.shortMs = this.handledMs / handled;
    this.handled = 0;
    this.handledMs = 0;
    this.turns = 0;
    this.write(handled, this.shortMs);
  }

  private add(messages: number, elapsedMs: number): void {
    this.handled += messages;
    this.handledMs += elapsedMs;
    this.turns++;
  }

  private write(messages: number, messageMs: number): void {
    this.metrics.count('messages', messages);
    this.metrics.observe('handling_seconds', messageMs / 1000, messages);
    this.metrics.gauge('mailbox_depth_max', this.depthMax);
  }
}
