/**
 * The deliveries of one sender that have failed because their receiver had ended or did not exist. Once it runs, its confirmation
 * of a later number would cover them too, and a restarted sender that repeats one would be told that it was handled. So they become poison
 * when they are overtaken. Until then the sender may still retry them.
 */
import { renew } from '#proto/bounded-map.ts';
import type { Address } from '../actor.ts';
import { type Confirmations, POISON_MAX } from './confirmations.ts';

/** A program may build addresses from its input, so only the newest of those without a receiver are remembered. */
const ADDRESSES_MAX = 256;

const keyOf = ({ name, branch = '' }: Address): string => `${branch}/${name}`;

const withNumber = (n: number, numbers = new Set<number>()): Set<number> => {
  // The confirmations could not hold more marks.
  if (numbers.add(n).size > POISON_MAX) numbers.delete(numbers.values().next().value!);
  return numbers;
};

export class Missed {
  /** Numbers that a removed child leaves here do no harm, because only those that its successor never gets are marked. */
  private readonly byReceiver = new Map<number, Set<number>>();
  private readonly byAddress = new Map<string, Set<number>>();

  add(receiver: number, n: number): void {
    this.byReceiver.set(receiver, withNumber(n, this.byReceiver.get(receiver)));
  }

  /** Like `add`, for an address that has led to no actor, or to a pool without a living member. */
  addUnresolved(to: Address, n: number): void {
    const key = keyOf(to);
    renew(this.byAddress, key, withNumber(n, this.byAddress.get(key)), ADDRESSES_MAX);
  }

  /** The address now leads to these receivers. Any of them might have been the one for its failed deliveries. */
  resolve(to: Address, receivers: readonly { readonly target: number }[]): void {
    if (this.byAddress.size === 0) return;
    const key = keyOf(to);
    for (const n of this.byAddress.get(key) ?? []) {
      for (const { target } of receivers) this.add(target, n);
    }
    this.byAddress.delete(key);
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
