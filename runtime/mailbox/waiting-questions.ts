/**
 * Queues questions in the asker while the return lane has no room for their answers. They are sent in order as earlier questions are
 * answered. The queue for each receiver is limited to the depth of that receiver's mailbox. It is a linked list, because any one of
 * tens of thousands may be given up.
 */
import type { OpenAsk } from './asks.ts';
import type { Message } from './message.ts';
import type { Snapshot } from './snapshots.ts';
import { bytesOf } from './stash.ts';

/** Bound of the private memory for copies of slabs. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;

export type WaitingQuestion = Snapshot<Message> & { readonly entry: OpenAsk };

type Link = WaitingQuestion & {
  readonly bytes: number;
  previous: Link | undefined;
  next: Link | undefined;
};
type List = { first: Link | undefined; last: Link | undefined; length: number };

export class WaitingQuestions {
  length = 0;
  private bytes = 0;
  /** None of these lists is empty. */
  private readonly byReceiver = new Map<number, List>();
  /** A key has several questions if several members of a pool were asked. */
  private readonly byKey = new Map<string, readonly Link[]>();
  private readonly removed: (question: WaitingQuestion) => void;

  constructor(removed: (question: WaitingQuestion) => void) {
    this.removed = removed;
  }

  /** True if questions are queued for this receiver, in which case new ones must queue behind them. */
  includes(receiver: number): boolean {
    return this.length > 0 && this.byReceiver.has(receiver);
  }

  /** Returns false when too many wait already. */
  add({ entry, message, copies }: WaitingQuestion): boolean {
    const { route, key } = entry;
    const list = this.byReceiver.get(route.target) ?? {
      first: undefined,
      last: undefined,
      length: 0,
    };
    const bytes = bytesOf(message);
    if (list.length >= route.lane!.depthMax || this.bytes + bytes > WAITING_BYTES_MAX) return false;
    const link: Link = { entry, message, copies, bytes, previous: list.last, next: undefined };
    if (list.last === undefined) list.first = link;
    else list.last.next = link;
    list.last = link;
    list.length++;
    this.byReceiver.set(route.target, list);
    if (key !== undefined) this.byKey.set(key, [...(this.byKey.get(key) ?? []), link]);
    this.bytes += bytes;
    this.length++;
    return true;
  }

  /** Hands out the questions for each receiver in order, until `send` returns false. */
  flush(send: (question: WaitingQuestion) => boolean): void {
    for (const list of this.byReceiver.values()) {
      while (list.first !== undefined && send(list.first)) this.remove(list.first);
    }
  }

  giveUp(key: string): void {
    if (this.length > 0) for (const link of this.byKey.get(key) ?? []) this.remove(link);
  }

  /** Removes and returns all questions that match. */
  take(which: (entry: OpenAsk) => boolean): readonly OpenAsk[] {
    const taken: Link[] = [];
    this.each((link) => which(link.entry) && taken.push(link));
    for (const link of taken) this.remove(link);
    return taken.map(({ entry }) => entry);
  }

  /** The first question for each receiver. */
  *heads(): Generator<OpenAsk> {
    for (const { first } of this.byReceiver.values()) yield first!.entry;
  }

  /** The earliest deadline, or Infinity when no question waits. */
  nextDueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    this.each(({ entry }) => {
      if (entry.dueMs < dueMs) dueMs = entry.dueMs;
    });
    return dueMs;
  }

  private each(visit: (link: Link) => void): void {
    for (const { first } of this.byReceiver.values()) {
      for (let link = first; link !== undefined; link = link.next) visit(link);
    }
  }

  private remove(link: Link): void {
    const { entry, bytes, previous, next } = link;
    const { route, key } = entry;
    const list = this.byReceiver.get(route.target)!;
    if (previous === undefined) list.first = next;
    else previous.next = next;
    if (next === undefined) list.last = previous;
    else next.previous = previous;
    if (--list.length === 0) this.byReceiver.delete(route.target);
    this.bytes -= bytes;
    this.length--;
    this.removed(link);
    if (key === undefined) return;
    const others = this.byKey.get(key)!.filter((other) => other !== link);
    if (others.length === 0) this.byKey.delete(key);
    else this.byKey.set(key, others);
  }
}
