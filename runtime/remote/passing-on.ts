/**
 * Queues the deliveries that a stand-in forwards from its remote actor to one local actor. A restarted sender may deliver while
 * deliveries of its previous incarnation are still open, which can exceed the per-sender limits on open deliveries and on gaps in
 * their numbers. The excess waits here, and its credit is not returned until it is forwarded.
 */
import { GAP_MAX, UNCONFIRMED_MAX } from '../mailbox/deliveries.ts';
import type { Message } from '../mailbox/message.ts';
import { Queue } from '../mailbox/queue.ts';
import type { Item } from './wire.ts';

type Waiting = { readonly item: Item; readonly message: Message };

export class PassingOn {
  /** The numbers of the latest received delivery and of the latest completed one. */
  last = 0;
  done = 0;
  readonly poison = new Set<number>();
  private readonly waiting = new Queue<Waiting>();
  private open = 0;
  /** The numbers of the last two deliveries that `next` has returned. */
  private passed = 0;
  private passedBefore = 0;

  add(item: Item, message: Message): void {
    this.last = item.n;
    this.poison.delete(item.n);
    this.waiting.push({ item, message });
  }

  get isOpen(): boolean {
    return this.open > 0;
  }

  /** Called when a forwarded delivery has completed, with any outcome. */
  ended(): void {
    this.open--;
  }

  /** The delivery that `next` has just returned could not be forwarded. `done` stays, because earlier ones may still be open. */
  refused(): void {
    this.poisoned(this.passed);
    this.passed = this.passedBefore;
    this.ended();
  }

  /**
   * The delivery has failed because its receiver had ended. If the receiver returns, it may be sent again, and is forwarded unless a
   * later one has been. Returns true if the numbers begin again after the last completed one.
   */
  missed(n: number): boolean {
    this.poisoned(n);
    if (this.isOpen) return false;
    this.last = this.done;
    return true;
  }

  /** Remembers the outcome in case the delivery is sent again. As between local actors, only the most recent ones are kept. */
  poisoned(n: number): void {
    this.poison.add(n);
    if (this.poison.size > UNCONFIRMED_MAX) this.poison.delete(this.poison.values().next().value!);
  }

  /** Removes the waiting deliveries after their sender has ended permanently, so that their credit can be returned. */
  abandon(): readonly Item[] {
    return Array.from({ length: this.waiting.length }, () => this.waiting.shift().item);
  }

  /** Returns the next delivery if the limits allow forwarding it now. */
  next(): Waiting | undefined {
    const first = this.waiting.peek();
    if (first === undefined || this.open === UNCONFIRMED_MAX) return undefined;
    if (this.open > 0 && first.item.n - this.passed > GAP_MAX) return undefined;
    this.open++;
    this.passedBefore = this.passed;
    this.passed = first.item.n;
    return this.waiting.shift();
  }
}
