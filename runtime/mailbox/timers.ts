/**
 * The timers of one actor: messages to itself that arrive later, and one coarse timer for the
 * deadlines of its questions.
 */

import { monotonicMs } from '#native/clock.ts';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import type { Ticket } from './own-messages.ts';

/** Deadlines are checked at most this often. */
const COARSE_MS = 5;
/** Searching more timers than this for the next one takes longer than a thread gains by knowing it. */
const SEARCHED_MAX = 256;

/** A timer's entry, which exists until its message is handled. */
type Entry = Ticket & {
  timer: NodeJS.Timeout | undefined;
  /** Monotonic milliseconds; Infinity while its message is waiting in the queue. */
  dueMs: number;
};

export class Timers {
  private readonly keyed = new Map<string, Entry>();
  private readonly running = new Set<Entry>();
  private readonly expire: () => void;
  private deadline: NodeJS.Timeout | undefined;
  private deadlineMs = Number.POSITIVE_INFINITY;
  /** No timer is due before this time. */
  private soonestMs = Number.POSITIVE_INFINITY;

  constructor(expire: () => void) {
    this.expire = expire;
  }

  /** Timers whose messages have not been handled. */
  get pending(): number {
    return this.running.size;
  }

  /**
   * True when a timer may be due within `spanMs`. A cancelled one counts until its time would have
   * come.
   */
  dueWithin(spanMs: number): boolean {
    const nowMs = monotonicMs();
    if (this.soonestMs < nowMs && this.running.size <= SEARCHED_MAX) {
      this.soonestMs = Number.POSITIVE_INFINITY;
      for (const { dueMs } of this.running) if (dueMs < this.soonestMs) this.soonestMs = dueMs;
    }
    return Math.min(this.soonestMs, this.deadlineMs) <= nowMs + spanMs;
  }

  /** `fire` queues the message. The ticket lets the timer withdraw it again. */
  after(delayMs: number, key: string | undefined, fire: (ticket: Ticket) => void): void {
    if (key !== undefined) this.cancel(key);
    const entry: Entry = {
      timer: undefined,
      dueMs: Number.POSITIVE_INFINITY,
      withdrawn: false,
      begun: () => this.end(key, entry),
    };
    this.begin(key, entry);
    this.wait(entry, delayMs, () => fire(entry));
  }

  /**
   * The next period begins when the last message has been handled, so that messages never pile up.
   */
  every(periodMs: number, key: string, fire: (ticket: Ticket) => void): void {
    this.cancel(key);
    const again = (): void => this.wait(entry, periodMs, () => fire(entry));
    const entry: Entry = {
      timer: undefined,
      dueMs: Number.POSITIVE_INFINITY,
      withdrawn: false,
      handled: () => {
        if (!entry.withdrawn) again();
      },
    };
    this.begin(key, entry);
    again();
  }

  cancel(key: string): void {
    const entry = this.keyed.get(key);
    if (entry === undefined) return;
    entry.withdrawn = true;
    clearTimeout(entry.timer);
    this.end(key, entry);
  }

  /** Calls `expire` at this monotonic time or a little later. */
  wakeAt(dueMs: number): void {
    if (dueMs >= this.deadlineMs) return;
    clearTimeout(this.deadline);
    this.deadlineMs = dueMs;
    const delayMs = Math.max(COARSE_MS, dueMs - monotonicMs() + 1);
    this.deadline = setTimeout(
      () => {
        this.deadlineMs = Number.POSITIVE_INFINITY;
        this.expire();
      },
      Math.min(delayMs, TIMER_MS_MAX),
    );
  }

  clear(): void {
    for (const entry of this.running) {
      entry.withdrawn = true;
      clearTimeout(entry.timer);
    }
    this.running.clear();
    this.keyed.clear();
    this.soonestMs = Number.POSITIVE_INFINITY;
    clearTimeout(this.deadline);
    this.deadlineMs = Number.POSITIVE_INFINITY;
  }

  private begin(key: string | undefined, entry: Entry): void {
    this.running.add(entry);
    if (key !== undefined) this.keyed.set(key, entry);
  }

  private end(key: string | undefined, entry: Entry): void {
    this.running.delete(entry);
    if (key !== undefined && this.keyed.get(key) === entry) this.keyed.delete(key);
  }

  private wait(entry: Entry, delayMs: number, done: () => void): void {
    // Node prints a warning for the negative delay of a timer that is overdue.
    const partMs = delayMs > 0 ? Math.min(delayMs, TIMER_MS_MAX) : 0;
    entry.dueMs = monotonicMs() + partMs;
    if (entry.dueMs < this.soonestMs) this.soonestMs = entry.dueMs;
    entry.timer = setTimeout(() => {
      entry.timer = undefined;
      entry.dueMs = Number.POSITIVE_INFINITY;
      if (delayMs > partMs) this.wait(entry, delayMs - partMs, done);
      else done();
    }, partMs);
  }
}
