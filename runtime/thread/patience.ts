/**
 * How a thread without work waits: it spins where the next message is expected at once, dozes where nothing but messages can
 * come, and else parks in its event loop.
 *
 * It spins less often the more often that was in vain. Where other processes need the cores, whoever is to answer would wait for
 * the one that spins.
 *
 * A dozing thread blocks: it is woken in a third of the time that a turn of the event loop takes. So it dozes once after
 * each work, for a few milliseconds, and only where nobody needs the event loop meanwhile.
 */
import { performance } from 'node:perf_hooks'; // the global one is looked up each time
import type { Wakers } from '#native/lanes/wakers.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';

/** A gap shorter than this is worth spinning for. */
const SHORT_GAP_MS = 0.2;
const LUCK_MAX = 16;
const LUCK_MIN = -4;
/** A thread that had work so lately is expected to have some again. */
const BUSY_MS = 2;
/** Looks at the lanes between two readings of the clock while spinning. */
const SPIN_LOOKS = 24;
/** Calls from the main thread wait for so long at most. */
const DOZE_MS = 5;

/** After so many times in vain something is tried once in 256 times. */
const VAIN_MAX = 8;

/** Something that is done less often the more often it was in vain. */
export class Attempts {
  private vain = 0;
  private skipped = 0;

  /** Whether to make one now. Whoever does so says later how it has `ended`. */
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

/** What the shell asks of it. */
export type Waiting = {
  /** After each pass over all lanes. */
  judgeGap(handled: number, nowMs: number): void;
  /** There is no work; true when some has come. */
  spin(mailboxes: readonly Mailbox[], atMs: number): boolean;
  /** Something is expected from the event loop so soon that the thread goes round it without sleeping. */
  polls?(nowMs: number): boolean;
  /** As `spin`, for a thread that is armed. */
  doze(mailboxes: readonly Mailbox[]): boolean;
};

export class Patience implements Waiting {
  private readonly options: PatienceOptions;
  private readonly wakers: Wakers;
  /** It looks whether there is no work. */
  private readonly idle: () => boolean;
  private readonly looks = new Attempts();
  private luck = 0;
  private idleSinceMs = 0;
  /** It has worked since it dozed last. */
  private rested = true;

  constructor(options: PatienceOptions, wakers: Wakers, idle: () => boolean) {
    this.options = options;
    this.wakers = wakers;
    this.idle = idle;
  }

  /**
   * The gap between messages is judged before the success of spinning: two threads that both park see each other's
   * wake-up time, find spinning useless, and would never start. A long gap ends it at once: whoever asks then wakes
   * somebody, who gets the core sooner from one that parks.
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
    for (const m of mailboxes) if (m.held.length > 0) return false; // half a lane is worth a sleep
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

  /** The armed thread blocks until it is woken; false when nothing has come, or it may not block. */
  doze(mailboxes: readonly Mailbox[]): boolean {
    if (this.rested) return false;
    this.rested = true;
    for (const mailbox of mailboxes) if (!mailbox.mayBlock(DOZE_MS)) return false;
    return this.wakers.doze(this.options.thread, DOZE_MS);
  }
}
