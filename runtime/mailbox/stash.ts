/** What an actor has put aside with `fx.stash`, bounded by number and by memory. */

import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import type { Message, Received } from './message.ts';
import type { Own } from './own-messages.ts';
import type { Receipts } from './receipts.ts';

/** Bound of the private memory for stashed copies of slabs. */
const STASHED_BYTES_MAX = 64 * 1024 * 1024;
/**
 * Deliveries do not count towards the actor's own bound: a dropped one would never be confirmed, and each sender has only 1,024
 * open. Beyond this many, their senders hear that they were given up.
 */
const DELIVERIES_MAX = 65_536;

/** Bytes of the blobs and slabs in a message. */
export const bytesOf = (message: object): number =>
  Object.values(message).reduce<number>(
    (sum, value) => sum + (value instanceof Uint8Array ? value.length : 0),
    0,
  );

type Owner = ActorContext & { readonly receipts: Receipts };

export class Stash {
  private items: Own[] = [];
  /** How many of them are no deliveries, and their size. */
  private others = 0;
  private bytes = 0;
  private readonly mailbox: Owner;
  private readonly host: Host;
  private readonly max: number;

  constructor(mailbox: Owner, host: Host, max: number) {
    this.mailbox = mailbox;
    this.host = host;
    this.max = max;
  }

  get pending(): number {
    return this.items.length;
  }

  add(message: Message): void {
    const { mailbox, host } = this;
    const size = bytesOf(message);
    const { delivery } = message as Received;
    const isFull =
      delivery === undefined
        ? this.others >= this.max || this.bytes + size > STASHED_BYTES_MAX
        : this.items.length - this.others >= DELIVERIES_MAX;
    if (isFull) {
      host.dead(mailbox, 'stash-full', mailbox.path, message.kind);
      if (delivery !== undefined) mailbox.receipts.giveUp(delivery);
      return;
    }
    if (delivery === undefined) {
      this.others++;
      this.bytes += size;
    }
    mailbox.hand.putAside();
    const kept = host.pool.detached(message);
    // When it is handled later, its trace continues from the step that stashed it.
    const origin = { trace: mailbox.out.trace(), cause: CAUSE.own };
    this.items.push({ message: kept, ...origin, ...mailbox.contextOf(message) });
    mailbox.metrics.gauge('stashed', this.items.length);
  }

  /** Returns everything and empties the stash. */
  take(): readonly Own[] {
    const taken = this.items;
    this.items = [];
    this.others = 0;
    this.bytes = 0;
    if (taken.length > 0) this.mailbox.metrics.gauge('stashed', 0);
    return taken;
  }
}
