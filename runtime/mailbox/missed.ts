/**
 * The deliveries of one sender that have failed before it had a lane to their receiver, and so before there was shared memory to
 * record them in (failed-ranges.ts). They are moved there with the first delivery that finds a lane.
 */
import { renew } from '#proto/bounded-map.ts';
import type { Address } from '../actor.ts';
import { type Range, spanning } from './failed-ranges.ts';
import type { Route } from './routes.ts';

/** A program may build addresses from its input, so only the newest of those without a receiver are remembered. */
const ADDRESSES_MAX = 256;

const keyOf = ({ name, branch = '' }: Address): string => `${branch}/${name}`;

const withNumber = (n: number, range: Range = [n, n]): Range => spanning(range, [n, n]);

export class Missed {
  /** Numbers that a removed child leaves here do no harm, because only those that its successor never gets stay marked. */
  private readonly byReceiver = new Map<number, Range>();
  private readonly byAddress = new Map<string, Range>();

  /** The route has no target if the address has led to no actor, or to a pool without a living member. */
  add({ target }: Route, to: Address, n: number): void {
    const key = keyOf(to);
    if (target >= 0) this.byReceiver.set(target, withNumber(n, this.byReceiver.get(target)));
    else renew(this.byAddress, key, withNumber(n, this.byAddress.get(key)), ADDRESSES_MAX);
  }

  /** The address now leads to these receivers. Any of them might have been the one for its failed deliveries. */
  resolve(to: Address, receivers: readonly Route[]): void {
    if (this.byAddress.size + this.byReceiver.size === 0) return;
    const key = keyOf(to);
    const ofAddress = this.byAddress.get(key);
    this.byAddress.delete(key);
    for (const { target, confirmed } of receivers) {
      const own = this.byReceiver.get(target);
      const range = own && ofAddress ? spanning(own, ofAddress) : (own ?? ofAddress);
      if (range === undefined) continue;
      confirmed?.failed.add(range, confirmed.accepted);
      if (confirmed === undefined) this.byReceiver.set(target, range);
      else this.byReceiver.delete(target);
    }
  }
}
