/**
 * Notifies an actor when an asker no longer waits for its answer (`fx.whenCancelled`), so that the actor can stop working on the
 * question.
 */
import type { ReplyTo } from '../actor.ts';
import type { Message } from './message.ts';
import type { Ticket } from './own-messages.ts';
import { SmallMap } from './small-map.ts';

type Item = Ticket & {
  readonly to: ReplyTo<unknown>;
  readonly cancelled: Message;
  /** How many items were added before this one. */
  readonly place: number;
  fired: boolean;
};

export class Cancellations {
  pending = 0;
  private added = 0;
  /** Items by the number of their question, which several askers may use at once. Thousands can be open. */
  private byNumber = new SmallMap<number, Item[]>();
  private readonly waits: (to: ReplyTo<unknown>) => boolean;
  private readonly fire: (message: Message, ticket: Ticket) => void;

  constructor(
    waits: (to: ReplyTo<unknown>) => boolean,
    fire: (message: Message, ticket: Ticket) => void,
  ) {
    this.waits = waits;
    this.fire = fire;
  }

  add(to: ReplyTo<unknown>, message: Message): void {
    const item: Item = {
      to,
      cancelled: message,
      place: this.added++,
      withdrawn: false,
      fired: false,
      begun: () => this.drop(item),
    };
    this.pending++;
    const alike = this.byNumber.get(to.ask);
    if (alike === undefined) this.byNumber.set(to.ask, [item]);
    else alike.push(item);
    if (!this.isAwaited(to, Number.NEGATIVE_INFINITY)) this.report(item);
  }

  /** The question has been answered, so its cancellation is not reported any more. */
  answered(to: ReplyTo<unknown>): void {
    if (this.pending === 0) return;
    for (const item of this.byNumber.get(to.ask) ?? []) {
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
    if (this.pending === 0) return;
    const over = this.all().filter(({ to, fired }) => !fired && !this.isAwaited(to, nowMs));
    for (const item of over.sort((a, b) => a.place - b.place)) this.report(item);
  }

  /** The earliest deadline that has not been reported yet, or Infinity. */
  nextDueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const { to, fired } of this.all()) if (!fired) dueMs = Math.min(dueMs, dueMsOf(to));
    return dueMs;
  }

  clear(): void {
    for (const item of this.all()) item.withdrawn = true;
    this.byNumber = new SmallMap();
    this.pending = 0;
  }

  private isAwaited(to: ReplyTo<unknown>, nowMs: number): boolean {
    return dueMsOf(to) > nowMs && this.waits(to);
  }

  private all(): readonly Item[] {
    const all: Item[] = [];
    for (const alike of this.byNumber.values()) for (const item of alike) all.push(item);
    return all;
  }

  private report(item: Item): void {
    item.fired = true;
    this.fire(item.cancelled, item);
  }

  /** An item is dropped once: either it is withdrawn, or its step begins. */
  private drop(item: Item): void {
    const { ask } = item.to;
    const alike = this.byNumber.get(ask)!;
    if (alike.length === 1) this.byNumber.delete(ask);
    else this.byNumber.set(ask, alike.toSpliced(alike.indexOf(item), 1));
    this.pending--;
  }
}

const dueMsOf = ({ dueMs }: ReplyTo<unknown>): number => dueMs ?? Number.POSITIVE_INFINITY;

/** The incarnation is compared, too, because each one numbers its questions from the beginning. */
const isSame = (a: ReplyTo<unknown>, b: ReplyTo<unknown>): boolean =>
  a.from === b.from && a.incarnation === b.incarnation && a.ask === b.ask;
