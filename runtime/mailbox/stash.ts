/** What an actor has put aside with `fx.stash`, bounded by number and by memory. */

import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import type { Message, Received } from './message.ts';
import type { Own } from './own-messages.ts';
import type { Receipts } from './receipts.ts';

/** A number of messages, and the private memory for their copies of blobs and slabs. */
type Amount = { count: number; bytes: number };

const STASHED_BYTES_MAX = 64 * 1024 * 1024;
/**
 * Deliveries do not count towards the actor's stash limit, because a dropped one would never be confirmed and each sender has at
 * most 1,024 unconfirmed. Deliveries beyond this separate limit are reported to their senders as poison.
 */
const DELIVERIES_MAX: Readonly<Amount> = { count: 65_536, bytes: 1024 * 1024 * 1024 };

/** Bytes of the blobs and slabs in a message. */
export const bytesOf = (message: object): number =>
  Object.values(message).reduce<number>(
    (sum, value) => sum + (value instanceof Uint8Array ? value.length : 0),
    0,
  );

type Owner = ActorContext & { readonly receipts: Receipts };

export class Stash {
  private items: Own[] = [];
  private deliveries: Amount = { count: 0, bytes: 0 };
  private others: Amount = { count: 0, bytes: 0 };
  private readonly mailbox: Owner;
  private readonly host: Host;
  private readonly max: Readonly<Amount>;

  constructor(mailbox: Owner, host: Host, max: number) {
    this.mailbox = mailbox;
    this.host = host;
    this.max = { count: max, bytes: STASHED_BYTES_MAX };
  }

  get pending(): number {
    return this.items.length;
  }

  add(message: Message): void {
    const { mailbox, host } = this;
    const size = bytesOf(message);
    const { delivery } = message as Received;
    const used = delivery === undefined ? this.others : this.deliveries;
    const max = delivery === undefined ? this.max : DELIVERIES_MAX;
    if (used.count >= max.count || used.bytes + size > max.bytes) {
      host.dead(mailbox, 'stash-full', mailbox.path, message.kind);
      if (delivery !== undefined) mailbox.receipts.giveUp(delivery);
      return;
    }
    used.count++;
    used.bytes += size;
    mailbox.hand.putAside();
    const kept = host.pool.detached(message);
    // When the message is handled later, its trace continues from the step that stashed it.
    const origin = { trace: mailbox.out.trace(), cause: CAUSE.own };
    this.items.push({ message: kept, ...origin, ...mailbox.contextOf(message) });
    mailbox.metrics.gauge('stashed', this.items.length);
  }

  /** Returns everything and empties the stash. */
  take(): readonly Own[] {
    const taken = this.items;
    this.items = [];
    this.deliveries = { count: 0, bytes: 0 };
    this.others = { count: 0, bytes: 0 };
    if (taken.length > 0) this.mailbox.metrics.gauge('stashed', 0);
    return taken;
  }
}
