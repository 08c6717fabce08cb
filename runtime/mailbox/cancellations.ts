/**
 * Notifies an actor when an asker no longer waits for its answer (`fx.whenCancelled`), so that the actor can stop working on the
 * question.
 */
import type { ReplyTo } from '../actor.ts';
import type { Message } from './message.ts';
import type { Ticket } from './own-messages.ts';

type Item = Ticket & {
  readonly to: ReplyTo<unknown>;
  readonly cancelled: Message;
  fired: boolean;
};

export class Cancellations {
  private items: Item[] = [];
  private readonly waits: (to: ReplyTo<unknown>) => boolean;
  private readonly fire: (message: Message, ticket: Ticket) => void;

  constructor(
    waits: (to: ReplyTo<unknown>) => boolean,
    fire: (message: Message, ticket: Ticket) => void,
  ) {
    this.waits = waits;
    this.fire = fire;
  }

  get pending(): number {
    return this.items.length;
  }

  add(to: ReplyTo<unknown>, message: Message): void {
    const item: Item = {
      to,
      cancelled: message,
      withdrawn: false,
      fired: false,
      begun: () => this.drop(item),
    };
    this.items.push(item);
    this.look(item, Number.NEGATIVE_INFINITY);
  }

  /** The question has been answered, so its cancellation is not reported any more. */
  answered(to: ReplyTo<unknown>): void {
    if (this.items.length === 0) return;
    for (const item of this.items) {
      if (!isSame(item.to, to)) continue;
      item.withdrawn = true;
      this.drop(item);
    }
  }

  /**
   * Called when actors have started or ended, and when a deadline may have passed (`nowMs` is
   * monotonic).
   */
  check(nowMs: number): void {
    for (const item of this.items) if (!item.fired) this.look(item, nowMs);
  }

  /** The earliest deadline that has not been reported yet, or Infinity. */
  nextDueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const { to, fired } of this.items) if (!fired) dueMs = Math.min(dueMs, to.dueMs ?? dueMs);
    return dueMs;
  }

  clear(): void {
    for (const item of this.items) item.withdrawn = true;
    this.items = [];
  }

  private look(item: Item, nowMs: number): void {
    const { dueMs = Number.POSITIVE_INFINITY } = item.to;
    if (dueMs > nowMs && this.waits(item.to)) return;
    item.fired = true;
    this.fire(item.cancelled, item);
  }

  private drop(item: Item): void {
    this.items = this.items.filter((other) => other !== item);
  }
}

/** The incarnation is compared, too, because each one numbers its questions from the beginning. */
const isSame = (a: ReplyTo<unknown>, b: ReplyTo<unknown>): boolean =>
  a.from === b.from && a.incarnation === b.incarnation && a.ask === b.ask;
