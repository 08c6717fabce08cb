/**
 * How an idle thread waits. It spins if the next message is expected at once, dozes if only messages can arrive, and otherwise parks
 * in its event loop.
 *
 * The more often spinning fails, the less often the thread spins. When other processes need the cores, a spinning thread would delay
 * the thread whose answer it waits for.
 *
 * Dozing is a blocking wait, from which a thread wakes in a third of the time of an event loop turn. Because it blocks, a thread
 * dozes only once after each burst of work, for a few milliseconds, and only if nothing needs the event loop meanwhile.
 */
import { performance } from 'node:perf_hooks'; // The global `performance` costs a lookup at each use.
import type { Wakers } from '#native/lanes/wakers.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';

/** A gap shorter than this is worth spinning for. */
const SHORT_GAP_MS = 0.2;
const LUCK_MAX = 16;
const LUCK_MIN = -4;
/** A thread that had work within this time is expected to have more. */
const BUSY_MS = 2;
/** How many times a spinning thread checks the lanes between two readings of the clock. */
const SPIN_LOOKS = 24;
/** The longest doze. A call from the main thread ends it sooner. */
const DOZE_MS = 5;

/** After this many failures in a row, only one attempt in 256 is made. */
const VAIN_MAX = 8;

/** Exponential back-off: the more often an attempt has failed, the more attempts are skipped. */
export class Attempts {
  private vain = 0;
  private skipped = 0;

  /** Whether to make an attempt now. If so, the caller reports the outcome with `ended`. */
  begins(): boolean {
    if (++this.skipped < 2 ** this.vain) return false;
    this.skipped = 0;
    return true;
  }

  ended(isGood: boolean): boolean {
    this.vain = isGood ? 0 : Math.min(VAIN_MAX, this.vain + 1);
    return isGood;
  }

  try(attempt: () => boolean): boolean {
    return this.begins() && this.ended(attempt());
  }
}

export type PatienceOptions = {
  readonly thread: number;
  readonly cores: number;
  readonly spinUs: number;
};

/** The waiting strategy that the shell uses. */
export type Waiting = {
  /** Called after each pass over all lanes. */
  judgeGap(handled: number, nowMs: number): void;
  /** Called when there is no work. Returns true if work has arrived. */
  spin(mailboxes: readonly Mailbox[], atMs: number): boolean;
  /** Whether an event is expected so soon that the thread should poll the event loop instead of sleeping. */
  polls?(nowMs: number): boolean;
  /** Like `spin`, for a thread whose waker is armed. */
  doze(mailboxes: readonly Mailbox[]): boolean;
};

export class Patience implements Waiting {
  private readonly options: PatienceOptions;
  private readonly wakers: Wakers;
  /** Returns true if there is no work. */
  private readonly idle: () => boolean;
  private readonly looks = new Attempts();
  private luck = 0;
  private idleSinceMs = 0;
  /** False if the thread has worked since it last dozed. */
  private rested = true;

  constructor(options: PatienceOptions, wakers: Wakers, idle: () => boolean) {
    this.options = options;
    this.wakers = wakers;
    this.idle = idle;
  }

  /**
   * The gap between messages is considered before the success of spinning. Otherwise two parking threads would each see the other's
   * wake-up time, find spinning useless, and never start. One long gap stops the spinning at once: the next question has to wake its
   * receiver, which gets a core sooner if the asker parks.
   */
  judgeGap(handled: number, nowMs: number): void {
    if (handled === 0) {
      if (this.idleSinceMs === 0) this.idleSinceMs = nowMs;
      return;
    }
    this.rested = false;
    if (this.idleSinceMs === 0) return;
    const short = nowMs - this.idleSinceMs < SHORT_GAP_MS;
    this.luck = short
      ? Math.min(LUCK_MAX, this.luck + 4)
      : Math.max(LUCK_MIN, Math.min(0, this.luck - 2));
    this.idleSinceMs = 0;
  }

  /** Spins only while the last gaps were short, and no more threads have work or are awake than there are cores. */
  spin(mailboxes: readonly Mailbox[], atMs: number): boolean {
    const { spinUs, cores } = this.options;
    if (spinUs === 0 || this.luck <= 0) return false;
    if (this.wakers.busy(atMs, BUSY_MS) > cores) return false;
    for (const m of mailboxes) if (m.held.length > 0) return false; // Waiting for half a lane to empty is too long to spin.
    return this.looks.try(this.look);
  }

  private readonly look = (): boolean => {
    const { spinUs, cores } = this.options;
    const untilMs = performance.now() + spinUs / 1000;
    do {
      if (this.wakers.runnable() > cores) return false;
      for (let k = 0; k < SPIN_LOOKS; k++, Atomics.pause()) if (!this.idle()) return true;
    } while (performance.now() < untilMs);
    return false;
  };

  /** Blocks the armed thread until it is woken. Returns false if nothing has arrived or the thread may not block. */
  doze(mailboxes: readonly Mailbox[]): boolean {
    if (this.rested) return false;
    this.rested = true;
    for (const mailbox of mailboxes) if (!mailbox.mayBlock(DOZE_MS)) return false;
    return this.wakers.doze(this.options.thread, DOZE_MS);
  }
}
