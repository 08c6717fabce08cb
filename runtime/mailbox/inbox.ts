/**
 * Turns a record in a lane into the message that the core gets, and sorts out what must not be
 * handled: questions that nobody is waiting for, deliveries that were handled before, and answers
 * that come too late.
 */
import { monotonicMs } from '#native/clock.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Protocol } from '#native/lanes/layout.ts';
import { DELIVERY, HEADER_WORDS, KIND_MASK, QUESTION, REPLY } from '#native/lanes/record.ts';
import type { DeadReason } from '../events.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Asking } from './asking.ts';
import { declinedBy } from './declining.ts';
import type { Host } from './host.ts';
import type { Message, Received } from './message.ts';
import type { Owed } from './owed.ts';
import type { Receipts } from './receipts.ts';
import type { Routes } from './routes.ts';

type Receiver = ActorContext & {
  readonly asking: Asking;
  readonly receipts: Receipts;
  readonly routes: Routes;
  kind: string;
  readonly owed: Owed | undefined;
};

export class Inbox {
  declare private readonly mailbox: Receiver;
  declare private readonly host: Host;
  declare private readonly protocol: Protocol;
  /** The index, in the actor's protocol, of the kind of the last message opened. */
  opened = 0;
  private clockMs = 0;
  private clockAtMs = -1;

  constructor(mailbox: Receiver, host: Host, protocol: Protocol) {
    this.mailbox = mailbox;
    this.host = host;
    this.protocol = protocol;
  }

  /** The kind of the last message opened. */
  get kind(): string {
    return this.protocol.kinds[this.opened] ?? '';
  }

  /** Takes the record at `at` out of the lane. Returns undefined when it became a dead letter. */
  open(lane: Lane, at: number): Message | undefined {
    const tag = lane.i32[at + 1]!;
    this.mailbox.out.readTrace(lane.i32, at);
    const kind = tag & KIND_MASK;
    if (tag & REPLY) return this.openReply(lane, at, kind);
    this.opened = kind;
    if (tag & QUESTION && !this.isAwaited(lane, at, kind)) return undefined;
    if (tag & DELIVERY && !this.isNew(lane, at, kind)) return undefined;
    const message = this.decode(lane, at, kind, this.protocol.receive) as Received | undefined;
    if (tag & QUESTION) {
      this.mailbox.deadlines.handle(message?.replyTo);
      this.mailbox.owed?.add(message?.replyTo);
    }
    return message;
  }

  /** Reads the sender of the record, for recording or watching traces. */
  readOrigin(lane: Lane, at: number): void {
    const cause = lane.i32[at + 1]! & REPLY ? CAUSE.answer : CAUSE.message;
    this.mailbox.out.readOrigin(lane.i32, at, lane.index, cause);
  }

  /** True if the asker is still waiting for the answer. Otherwise the question is consumed as a dead letter. */
  private isAwaited(lane: Lane, at: number, kind: number): boolean {
    const dueMs = lane.f64[(at + 6) >> 1]!;
    const overdue = dueMs < this.nowMs();
    const { index, i32 } = lane;
    if (!overdue && !this.host.givenUp(index, i32[at + 3]!, i32[at + 4]!)) {
      this.mailbox.deadlines.begin(dueMs);
      return true;
    }
    this.skip(lane, at, kind);
    this.dead(overdue ? 'expired' : 'cancelled', lane, this.protocol.kinds[kind] ?? '');
    return false;
  }

  /**
   * True if this incarnation has not handled the delivery yet. A poison delivery is skipped; its sender is notified and does not
   * send it again.
   */
  private isNew(lane: Lane, at: number, kind: number): boolean {
    const { receipts, hand, metrics } = this.mailbox;
    const { index: from } = lane;
    const [n, gap] = [lane.f64[(at + 6) >> 1]!, lane.i32[at + 4]!];
    const isFresh = receipts.take(from, n, gap);
    if (isFresh && !hand.isPoison(from, n) && !receipts.isPoison(from, n)) {
      hand.delivers(n);
      return true;
    }
    this.skip(lane, at, kind);
    if (isFresh) {
      receipts.giveUp({ from, n, gap });
      this.dead('poison', lane, this.protocol.kinds[kind] ?? '');
    } else metrics.count('deliveries_known', 1);
    return false;
  }

  /** The record is decoded all the same, because only its layout says which slabs have to be given back. */
  private skip(lane: Lane, at: number, kind: number): void {
    this.decode(lane, at, kind, this.protocol.receive);
  }

  private openReply(lane: Lane, at: number, kind: number): Message | undefined {
    this.mailbox.kind = 'answer';
    const i = lane.i32;
    const mine = i[at + 5] === this.mailbox.out.incarnation;
    const entry = mine ? this.mailbox.asking.settle(i[at + 4]!) : undefined;
    if (entry === undefined) {
      // Decoding gives the answer's slabs back. If its layout is not known for sure, they are left to the sweep.
      const by = mine ? this.mailbox.routes.protocolFor(lane.index) : undefined;
      if (by === undefined || declinedBy(kind) !== undefined) lane.take(at);
      else this.decode(lane, at, kind, by.receiveReply);
      this.dead('stale-reply', lane, 'answer');
      return undefined;
    }
    const failure = declinedBy(kind);
    if (failure !== undefined) {
      lane.take(at);
      this.mailbox.asking.failed(entry, failure);
      return undefined;
    }
    const value = this.decode(lane, at, kind, entry.protocol.receiveReply);
    if (value === undefined || !this.mailbox.asking.isFirst(entry)) return undefined;
    this.mailbox.deadlines.inherit(entry.allowance);
    this.mailbox.kind = entry.resume.kind;
    return { ...entry.resume, result: { ok: true, value } } as Message;
  }

  /**
   * Copies the message out and advances the lane before the step begins. If the step crashes the actor, the next incarnation
   * continues after this message, unless the message is explicitly put back (fall.ts).
   */
  private decode(
    lane: Lane,
    at: number,
    kind: number,
    read: (lane: Lane, body: number, kind: number) => object,
  ): object | undefined {
    const words = lane.i32[at]!;
    const sequence = lane.i32[at + 2]!;
    try {
      return read(lane, at + HEADER_WORDS, kind);
    } catch (error) {
      this.undecodable(lane, error);
      return undefined;
    } finally {
      lane.pass(words, sequence);
    }
  }

  undecodable(lane: Lane, error: unknown): void {
    this.dead('undecodable', lane, String(error));
  }

  private dead(reason: DeadReason, lane: Lane, kind: string): void {
    this.host.dead(this.mailbox, reason, `#${lane.index}`, kind);
  }

  /** Monotonic time, read once in each pass. */
  private nowMs(): number {
    const { atMs } = this.mailbox;
    if (this.clockAtMs !== atMs) {
      this.clockAtMs = atMs;
      this.clockMs = monotonicMs();
    }
    return this.clockMs;
  }
}
