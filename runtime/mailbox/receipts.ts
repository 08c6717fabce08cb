/**
 * The receiving side of `fx.deliver`. Each incarnation takes a delivery once, in the order of its
 * sender. What the core has confirmed is written into shared memory, after the effects of the step
 * that confirmed it are visible.
 */
import type { Delivered } from '../actor.ts';
import type { Confirmations } from './confirmations.ts';

/** Something that becomes visible to other threads together with lanes. */
export type Publishable = {
  dirty: boolean;
  /** The thread to notify. */
  readonly to: number;
  publish(): void;
};

/** The confirmations for one sender. */
class Receipt implements Publishable {
  dirty = false;
  readonly to: number;
  /** The newest number that this incarnation has taken. */
  seen: number;
  /** The highest number that may be published to the sender. It covers only completed steps whose effects are visible. */
  told: number;
  readonly shared: Confirmations;
  confirmed: number;
  /** The accepted delivery numbers that `confirmed` does not cover yet, in order. */
  private readonly open: number[] = [];
  private readonly done = new Set<number>();

  constructor(shared: Confirmations, to: number) {
    this.shared = shared;
    this.to = to;
    this.confirmed = shared.upTo;
    this.seen = this.confirmed;
    this.told = this.confirmed;
  }

  get pending(): number {
    return this.open.length;
  }

  /** False for a delivery that was taken before, and for one that has overtaken an earlier one. */
  take(n: number, gap: number): boolean {
    if (n <= this.seen || (gap !== 0 && n - gap > this.seen)) return false;
    this.seen = n;
    this.open.push(n);
    return true;
  }

  /** Returns true if `confirmed` has advanced. */
  confirm(n: number): boolean {
    if (!this.open.includes(n)) return false;
    this.done.add(n);
    let known = 0;
    while (known < this.open.length && this.done.delete(this.open[known]!)) known++;
    if (known === 0) return false;
    this.confirmed = this.open[known - 1]!;
    this.open.splice(0, known);
    return true;
  }

  publish(): void {
    this.shared.publish(this.told);
  }
}

export class Receipts {
  /** The current step has confirmed something. */
  unpublished = false;
  private readonly bySender = new Map<number, Receipt>();
  private fresh: Receipt[] = [];

  /** Adds a sender. It reads its confirmations from `shared`. */
  addSender(sender: number, thread: number, shared: Confirmations): void {
    if (this.bySender.has(sender)) return;
    this.bySender.set(sender, new Receipt(shared, thread));
  }

  /** Forgets senders that have stopped permanently. Does nothing and returns false while any of their deliveries is unconfirmed. */
  part(senders: readonly number[]): boolean {
    if (senders.some((sender) => (this.bySender.get(sender)?.pending ?? 0) > 0)) return false;
    for (const sender of senders) this.bySender.delete(sender);
    return true;
  }

  /** Deliveries that were taken and not confirmed yet. */
  get pending(): number {
    let n = 0;
    for (const receipt of this.bySender.values()) n += receipt.pending;
    return n;
  }

  take(sender: number, n: number, gap: number): boolean {
    return this.bySender.get(sender)?.take(n, gap) ?? false;
  }

  /** True if this incarnation or an earlier one has marked the delivery as poison. */
  isPoison(sender: number, n: number): boolean {
    return this.bySender.get(sender)?.shared.isPoison(n) ?? false;
  }

  /** Ends a delivery without handling it, and reports it to its sender as poison. */
  giveUp(delivery: Delivered): void {
    this.bySender.get(delivery.from)?.shared.poison(delivery.n);
    this.confirm(delivery);
  }

  confirm({ from, n }: Delivered): void {
    const receipt = this.bySender.get(from);
    if (!receipt?.confirm(n) || this.fresh.includes(receipt)) return;
    this.fresh.push(receipt);
    this.unpublished = true;
  }

  /** Makes what has been confirmed visible, after the messages that the step wrote. */
  publish(
    host: { touch(what: Publishable): void; soon(): void },
    held: { readonly length: number; afterwards(what: () => void): void },
  ): void {
    const fresh = this.fresh.map((receipt) => ({ receipt, upTo: receipt.confirmed }));
    this.fresh = [];
    this.unpublished = false;
    const publish = (): void => {
      for (const { receipt, upTo } of fresh) {
        receipt.told = upTo;
        host.touch(receipt);
      }
      host.soon();
    };
    if (held.length > 0) held.afterwards(publish);
    else publish();
  }
}
