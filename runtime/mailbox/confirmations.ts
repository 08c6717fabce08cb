/**
 * The acknowledgements from a receiver of deliveries to their sender: the highest confirmed number, and which deliveries were
 * skipped as poison. They are kept in shared memory, so they survive a crash of either side, and a restarted sender gets the same
 * outcomes again.
 */
import { FailedRanges, failedRangesBytes } from './failed-ranges.ts';

/**
 * Size of the ring of poison delivery numbers. A sender has at most 1,024 unconfirmed deliveries, so it always reads an outcome
 * before its slot is reused. A restarted sender may ask about older deliveries, for which only the most recent poison numbers are
 * known.
 */
const POISON_MAX = 1024;
/** Array indices of the seven counters and of the first poison number. */
const UP_TO = 0;
const POISONED = 1;
const ROUTED = 2;
/** The highest poison number. It spares all later deliveries the search of the ring. */
const HIGHEST = 3;
/** The highest number that has been sent. Only the sender uses it, so it needs no atomic access. */
const SENT = 4;
/** The lowest number that may have been in the lane when the receiver ended; 0 once another is sent. Only the sender uses it. */
const LEFT = 5;
/** The highest number that had failed when a later one was sent. The receiver may handle that one even if it is reported as failed too. */
const OVERTAKEN = 6;
const FIRST = 7;

const WORDS = FIRST + POISON_MAX;
export const confirmationsBytes = 8 * WORDS + failedRangesBytes;

export class Confirmations {
  private readonly words: BigInt64Array;
  readonly failed: FailedRanges;

  constructor(memory: SharedArrayBuffer) {
    this.words = new BigInt64Array(memory, 0, WORDS);
    this.failed = new FailedRanges(memory, 8 * WORDS);
  }

  /** This number and all before it are confirmed. */
  get upTo(): number {
    return Number(Atomics.load(this.words, UP_TO));
  }

  publish(upTo: number): void {
    Atomics.store(this.words, UP_TO, BigInt(upTo));
  }

  /** The highest number that is confirmed or may be under way, also from an earlier incarnation of the sender. */
  get accepted(): number {
    return Math.max(this.upTo, Number(this.words[SENT]));
  }

  /** Records a delivery that is sent, for the first time or again. */
  accept(n: number): void {
    this.forgetHandled();
    this.words[LEFT] = 0n;
    this.failed.remove(n);
    const overtaken = this.failed.highestUpTo(n);
    if (overtaken > this.words[OVERTAKEN]!) this.words[OVERTAKEN] = BigInt(overtaken);
    if (n > this.words[SENT]!) this.words[SENT] = BigInt(n);
  }

  /** Records that the receiver has ended without `n`, which joins the failures above `after`. Nothing is under way any more. */
  fail(n: number, after = this.upTo): void {
    const { upTo, accepted, failed } = this;
    // Numbers that have failed before, for example as too many, never reached the lane.
    if (accepted > upTo)
      this.words[LEFT] = BigInt(Math.max(upTo, failed.highestUpTo(accepted)) + 1);
    failed.add([n, n], after);
    this.words[SENT] = 0n;
  }

  /** A receiver that returns handles what it finds in its lane, although those deliveries were reported as failed. */
  private forgetHandled(): void {
    const left = Number(this.words[LEFT]);
    if (left > 0 && this.upTo >= left) this.failed.remove(left, this.upTo);
  }

  /** Whether this number has failed and a later one was sent. The receiver would take it for a duplicate. */
  isOvertaken(n: number): boolean {
    this.forgetHandled();
    return this.failed.has(n) && (n <= this.accepted || n <= this.words[OVERTAKEN]!);
  }

  /** The highest number that the sender has routed to this receiver as a member of a pool. */
  get routedUpTo(): number {
    return Number(Atomics.load(this.words, ROUTED));
  }

  hasConfirmedRouted(n: number): boolean {
    return n <= this.upTo && n <= this.routedUpTo;
  }

  routed(n: number): void {
    if (n > this.routedUpTo) Atomics.store(this.words, ROUTED, BigInt(n));
  }

  /** Records this delivery as poison. Must be called before the delivery is confirmed. Sender and receiver may both call it. */
  poison(n: number): void {
    if (this.isPoison(n)) return;
    const count = Number(Atomics.add(this.words, POISONED, 1n));
    Atomics.store(this.words, FIRST + (count % POISON_MAX), BigInt(n));
    let highest = 0n;
    while (highest < n) highest = Atomics.compareExchange(this.words, HIGHEST, highest, BigInt(n));
  }

  isPoison(n: number): boolean {
    if (n > Number(Atomics.load(this.words, HIGHEST))) return false;
    const count = this.count();
    for (let k = count - 1; k >= Math.max(0, count - POISON_MAX); k--) {
      if (Number(Atomics.load(this.words, FIRST + (k % POISON_MAX))) === n) return true;
    }
    return false;
  }

  private count(): number {
    return Number(Atomics.load(this.words, POISONED));
  }
}
