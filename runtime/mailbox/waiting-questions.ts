/**
 * Queues questions in the asker while the return lane has no room for their answers. They are sent in order as earlier questions are
 * answered. The queue for each receiver is limited to the depth of that receiver's mailbox.
 */
import type { OpenAsk } from './asks.ts';
import type { Message } from './message.ts';
import { bytesOf } from './stash.ts';

/** Bound of the private memory for copies of slabs. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;

export type WaitingQuestion = { readonly entry: OpenAsk; readonly message: Message };

export class WaitingQuestions {
  length = 0;
  private bytes = 0;
  private readonly byReceiver = new Map<number, WaitingQuestion[]>();

  /** True if questions are queued for this receiver, in which case new ones must queue behind them. */
  includes(receiver: number): boolean {
    return this.length > 0 && this.byReceiver.has(receiver);
  }

  /** Returns false when too many wait already. */
  add(question: WaitingQuestion): boolean {
    const { target, lane } = question.entry.route;
    const queue = this.byReceiver.get(target) ?? [];
    const bytes = bytesOf(question.message);
    if (queue.length >= lane!.depthMax || this.bytes + bytes > WAITING_BYTES_MAX) return false;
    queue.push(question);
    this.byReceiver.set(target, queue);
    this.bytes += bytes;
    this.length++;
    return true;
  }

  /** Hands out the questions for each receiver in order, until `send` returns false. */
  flush(send: (question: WaitingQuestion) => boolean): void {
    for (const [receiver, queue] of this.byReceiver) {
      const left = queue.findIndex((question) => !send(question));
      this.drop(receiver, queue.splice(0, left < 0 ? queue.length : left), queue);
    }
  }

  /** Removes and returns all questions that match. */
  take(which: (entry: OpenAsk) => boolean): readonly OpenAsk[] {
    if (this.length === 0) return [];
    const taken: WaitingQuestion[] = [];
    for (const [receiver, queue] of this.byReceiver) {
      const own = queue.filter(({ entry }) => which(entry));
      if (own.length === 0) continue;
      const rest = queue.filter(({ entry }) => !which(entry));
      this.byReceiver.set(receiver, rest);
      this.drop(receiver, own, rest);
      taken.push(...own);
    }
    return taken.map(({ entry }) => entry);
  }

  /** The first question for each receiver. */
  *heads(): Generator<OpenAsk> {
    for (const [first] of this.byReceiver.values()) yield first!.entry;
  }

  /** The earliest deadline, or Infinity when no question waits. */
  nextDueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const queue of this.byReceiver.values()) {
      for (const { entry } of queue) if (entry.dueMs < dueMs) dueMs = entry.dueMs;
    }
    return dueMs;
  }

  private drop(
    receiver: number,
    gone: readonly WaitingQuestion[],
    rest: readonly WaitingQuestion[],
  ): void {
    for (const { message } of gone) this.bytes -= bytesOf(message);
    this.length -= gone.length;
    if (rest.length === 0) this.byReceiver.delete(receiver);
  }
}
