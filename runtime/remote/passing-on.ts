/**
 * Deliveries of an actor on another node, as its stand-in passes them on to one actor here. Its next life there may deliver while
 * those of the last one are still open here, so more may come, and with larger gaps, than one sender may have open. These wait,
 * and so does the room that they take up.
 */
import { GAP_MAX, UNCONFIRMED_MAX } from '../mailbox/deliveries.ts';
import type { Message } from '../mailbox/message.ts';
import { Queue } from '../mailbox/queue.ts';
import type { Item } from './wire.ts';

type Waiting = { readonly item: Item; readonly message: Message };

export class PassingOn {
  /** The newest number that has come, and the newest that has ended. */
  last = 0;
  done = 0;
  readonly poison = new Set<number>();
  private readonly waiting = new Queue<Waiting>();
  private open = 0;
  private passed = 0;

  add(item: Item, message: Message): void {
    this.last = item.n;
    this.waiting.push({ item, message });
  }

  /** One that was passed on has ended, in whatever way. */
  ended(): void {
    this.open--;
  }

  /** Their sender has ended for good. Takes out those that still wait, whose room others need. */
  abandon(): readonly Item[] {
    return Array.from({ length: this.waiting.length }, () => this.waiting.shift().item);
  }

  /** The next one that may be passed on now. */
  next(): Waiting | undefined {
    const first = this.waiting.peek();
    if (first === undefined || this.open === UNCONFIRMED_MAX) return undefined;
    if (this.open > 0 && first.item.n - this.passed > GAP_MAX) return undefined;
    this.open++;
    this.passed = first.item.n;
    return this.waiting.shift();
  }
}
