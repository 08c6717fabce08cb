/**
 * The sending side of flow control (credit.ts). A stand-in without credit stops reading its lanes, but it still handles the messages
 * that it has already moved out of them (evacuation.ts, which bounds their memory). Those wait here for credit.
 */
import { GRANTED_BYTES, RESUMED_BYTES } from './credit.ts';
import type { Item } from './wire.ts';

type Waiting = { readonly item: Item; readonly costs: number };

export class Debts {
  /** Bytes in flight to each of the peer's actors. */
  private readonly owed = new Map<number, number>();
  /** By receiver. There is an entry only while its credit is used up. */
  private readonly waiting = new Map<number, Waiting[]>();
  private readonly post: (item: Item) => void;

  constructor(post: (item: Item) => void) {
    this.post = post;
  }

  isSpent(actor: number): boolean {
    return (this.owed.get(actor) ?? 0) > GRANTED_BYTES;
  }

  /** Sends a message as soon as there is credit. Returns false if none is left for the next one. */
  spend(item: Item, costs: number): boolean {
    const { to } = item;
    const owed = this.owed.get(to) ?? 0;
    if (owed <= GRANTED_BYTES) {
      this.owed.set(to, owed + costs);
      this.post(item);
    } else if (this.waiting.has(to)) this.waiting.get(to)!.push({ item, costs });
    else this.waiting.set(to, [{ item, costs }]);
    return owed + costs <= GRANTED_BYTES;
  }

  /** An answer needs no credit, but it must not overtake earlier messages to its asker. */
  answer(item: Item): void {
    if (this.waiting.has(item.to)) this.spend(item, 0);
    else this.post(item);
  }

  /** The peer has returned credit. Returns true if there is enough for the stand-in to read its lanes again. */
  repaid(actor: number, bytes: number): boolean {
    this.owed.set(actor, (this.owed.get(actor) ?? 0) - bytes);
    const waiting = this.waiting.get(actor) ?? [];
    this.waiting.delete(actor);
    for (const { item, costs } of waiting) this.spend(item, costs);
    return this.owed.get(actor)! <= RESUMED_BYTES;
  }

  /** Drops a question that still waits for credit, because its cancellation would reach the peer first and be ignored. */
  withdraw(question: number): void {
    for (const all of this.waiting.values()) {
      const at = all.findIndex(({ item }) => item.what === 'ask' && item.n === question);
      if (at >= 0) all.splice(at, 1);
    }
  }

  hasUnsent(sender: number): boolean {
    return [...this.waiting.values()].some((all) => all.some(({ item }) => item.from === sender));
  }

  /** The actor has ended but may return, so its node goes on counting what is in flight. */
  dropUnsent(actor: number): void {
    this.waiting.delete(actor);
  }

  /** A child has ended for good, or the session has. */
  forget(actor: number): void {
    this.owed.delete(actor);
    this.waiting.delete(actor);
  }
}
