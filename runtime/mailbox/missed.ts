/**
 * The deliveries of one sender that have failed because their receiver had ended. If the receiver returns, its confirmation of a
 * later number would cover them too, and a restarted sender that repeats one would be told that it was handled. So they become poison
 * when they are overtaken. Until then the sender may still retry them.
 */
import { type Confirmations, POISON_MAX } from './confirmations.ts';

export class Missed {
  /** Numbers that a removed child leaves here do no harm, because only those that its successor never gets are marked. */
  private readonly byReceiver = new Map<number, Set<number>>();

  add(receiver: number, n: number): void {
    const numbers = this.byReceiver.get(receiver) ?? new Set();
    this.byReceiver.set(receiver, numbers.add(n));
    // The confirmations could not hold more marks.
    if (numbers.size > POISON_MAX) numbers.delete(numbers.values().next().value!);
  }

  /** The sender tries this number again, so its earlier failure at this receiver has no more meaning. */
  retry(receiver: number, n: number): void {
    this.byReceiver.get(receiver)?.delete(n);
  }

  /** Marks the failed deliveries before `n` as poison. It must be called before the receiver can see `n`. */
  overtake(receiver: number, n: number, confirmed: Confirmations): void {
    const numbers = this.byReceiver.get(receiver);
    if (numbers === undefined) return;
    numbers.delete(n);
    for (const missed of numbers) {
      if (missed > n) continue;
      if (missed > confirmed.upTo) confirmed.poison(missed);
      numbers.delete(missed);
    }
    if (numbers.size === 0) this.byReceiver.delete(receiver);
  }
}
