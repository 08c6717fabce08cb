/**
 * The wait strategy of the thread that reads from the network. Sleeping and waking is the largest cost of a round trip, and an answer
 * often arrives in less time than that.
 *
 * A thread that spins or blocks cannot receive frames. So after sending a request or answer to another node, it polls its event loop
 * briefly before it sleeps. After passing a message to a local actor, it spins on the lanes and then blocks briefly. Each method is
 * tried less often when it does not pay off, as on a slow network.
 *
 * Requests and answers are sent at once, unless many messages arrive together. Tells are batched while the thread spins.
 */
import { performance } from 'node:perf_hooks'; // The global would be looked up on every use.
import type { Wakers } from '#native/lanes/wakers.ts';
import { Attempts, type PatienceOptions, type Waiting } from '../thread/patience.ts';

/** With at most this many messages in one pass, waiting for a larger batch gains nothing. */
const FEW = 4;
/** The time that a local actor needs to wake up and answer. */
const LOOK_MS = 0.05;
/** The time that a nearby node needs to answer. */
const POLL_MS = 0.1;
/** How long the thread blocks. Incoming frames may be delayed by this much. */
const NAP_MS = 0.1;
/** How often the lanes are checked between two readings of the clock. */
const LOOKS = 24;

/** The items that are waiting to be sent to other nodes. */
export type Outbox = {
  readonly isEmpty: boolean;
  /** Flushes the outbox if it contains a request or an answer. Returns whether it did. */
  hurry(): boolean;
};

export class Attention implements Waiting {
  private readonly outbox: Outbox;
  /** The wait strategy that the thread would use without a network. */
  private readonly patience: Waiting;
  private readonly looks = new Attempts();
  private readonly naps = new Attempts();
  private readonly polling = new Attempts();
  private readonly mayPoll: () => boolean;
  /** 0 while the thread is not polling. */
  private pollsUntilMs = 0;
  private readonly look: () => boolean;
  private readonly nap: () => boolean;
  /** Whether the thread has handled a message since its last wait, and whether it has sent a request or answer to another node. */
  private hasWorked = false;
  private hasWritten = false;

  constructor(
    wakers: Pick<Wakers, 'doze' | 'runnable'>,
    { thread, cores, spinUs }: PatienceOptions,
    given: {
      readonly outbox: Outbox;
      readonly patience: Waiting;
      /** True if no message is waiting. */
      readonly idle: () => boolean;
    },
  ) {
    const { idle } = given;
    this.outbox = given.outbox;
    this.patience = given.patience;
    this.mayPoll = () => spinUs > 0 && cores > 1 && wakers.runnable() <= cores;
    this.nap = () => wakers.doze(thread, NAP_MS);
    this.look = () => {
      if (cores === 1) return false; // The answering actor needs the only core.
      const untilMs = performance.now() + LOOK_MS;
      do {
        for (let k = 0; k < LOOKS; k++, Atomics.pause()) if (!idle()) return true;
      } while (performance.now() < untilMs);
      return false;
    };
  }

  judgeGap(handled: number, nowMs: number): void {
    if (handled > 0) {
      this.hasWorked = true;
      if (this.pollsUntilMs > 0) this.endPolling(nowMs < this.pollsUntilMs);
      if (handled <= FEW && this.outbox.hurry()) this.hasWritten = true;
    }
    this.patience.judgeGap(handled, nowMs);
  }

  spin(...now: Parameters<Waiting['spin']>): boolean {
    const { outbox } = this;
    const hasWritten = outbox.hurry() || this.hasWritten;
    this.hasWritten = false;
    if (!hasWritten && this.hasWorked && outbox.isEmpty) return this.looks.try(this.look); // The messages were for local actors.
    this.hasWorked = false;
    if (hasWritten && this.polling.begins()) this.pollsUntilMs = performance.now() + POLL_MS;
    return !hasWritten && this.pollsUntilMs === 0 && this.patience.spin(...now);
  }

  polls(nowMs: number): boolean {
    if (this.pollsUntilMs === 0) return false;
    if (nowMs < this.pollsUntilMs && this.mayPoll()) return true;
    return this.endPolling(false);
  }

  private endPolling(hasCome: boolean): boolean {
    this.pollsUntilMs = 0;
    return this.polling.ended(hasCome);
  }

  doze(): boolean {
    if (!this.hasWorked) return false;
    this.hasWorked = false;
    return this.naps.try(this.nap);
  }
}
