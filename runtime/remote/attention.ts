/**
 * How the thread waits that reads from the network. An answer is often there before the thread has gone to sleep and is woken
 * again, which takes longer than all else.
 *
 * A thread that spins or blocks sees no frames. So where it has just asked or answered somebody on another node, it polls: it goes
 * round its event loop for a moment, and only then sleeps in it. Where it has just told an actor here something, it looks at the
 * lanes, and then blocks for a moment. It does each of these less often where that was in vain, as it is over a slow network.
 *
 * Questions and answers leave at once, unless many messages come together. What is only told gathers while the thread spins.
 */
import { performance } from 'node:perf_hooks'; // the global one is looked up each time
import type { Wakers } from '#native/lanes/wakers.ts';
import { Attempts, type PatienceOptions, type Waiting } from '../thread/patience.ts';

/** So many messages in one pass are few: nothing is to be gained by waiting for more. */
const FEW = 4;
/** What an actor takes to wake up and to answer. */
const LOOK_MS = 0.05;
/** What a node nearby takes to answer. */
const POLL_MS = 0.1;
/** For so long frames may wait, too. */
const NAP_MS = 0.1;
/** Looks at the lanes between two readings of the clock. */
const LOOKS = 24;

/** What the thread has for other nodes. */
export type Outbox = {
  readonly isEmpty: boolean;
  /** Writes it, if questions or answers are among it: else false. */
  hurry(): boolean;
};

export class Attention implements Waiting {
  private readonly outbox: Outbox;
  /** How it would wait without a network. */
  private readonly patience: Waiting;
  private readonly looks = new Attempts();
  private readonly naps = new Attempts();
  private readonly polling = new Attempts();
  private readonly mayPoll: () => boolean;
  /** 0 while it does not poll. */
  private pollsUntilMs = 0;
  private readonly look: () => boolean;
  private readonly nap: () => boolean;
  /** Since it waited last it has handled something; and asked or answered somebody on another node. */
  private hasWorked = false;
  private hasWritten = false;

  constructor(
    wakers: Pick<Wakers, 'doze' | 'runnable'>,
    { thread, cores, spinUs }: PatienceOptions,
    given: {
      readonly outbox: Outbox;
      readonly patience: Waiting;
      /** There is no message. */
      readonly idle: () => boolean;
    },
  ) {
    const { idle } = given;
    this.outbox = given.outbox;
    this.patience = given.patience;
    this.mayPoll = () => spinUs > 0 && cores > 1 && wakers.runnable() <= cores;
    this.nap = () => wakers.doze(thread, NAP_MS);
    this.look = () => {
      if (cores === 1) return false; // whoever is to answer needs it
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
    if (!hasWritten && this.hasWorked && outbox.isEmpty) return this.looks.try(this.look); // it was for actors here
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
