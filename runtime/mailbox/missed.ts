/**
 * The deliveries of a stand-in that have met an ended receiver, whose sender may not know that yet. If the receiver returns, the
 * confirmation of a later number would cover them too. So they become poison when they are overtaken, which outlasts the session.
 * The others need not, because the next session begins with the oldest unconfirmed delivery.
 */
import type { Confirmations } from '../mailbox/confirmations.ts';
import { type DeliveryObserver, UNCONFIRMED_MAX } from '../mailbox/deliveries.ts';

export class Missed implements DeliveryObserver {
  /** Numbers that a removed child leaves here do no harm, because only those that its successor never gets are marked. */
  private readonly byReceiver = new Map<number, Set<number>>();

  failed(receiver: number, n: number): void {
    const numbers = this.byReceiver.get(receiver) ?? new Set();
    this.byReceiver.set(receiver, numbers.add(n));
    // The sender awaits no more than this many.
    if (numbers.size > UNCONFIRMED_MAX) numbers.delete(numbers.values().next().value!);
  }

  sending(receiver: number, n: number, confirmed: Confirmations): void {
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
