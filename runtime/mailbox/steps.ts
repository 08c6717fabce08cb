/**
 * Runs the steps of one actor in batches. A short step costs less than the calls around it, so each loop handles ordinary messages
 * inline, does their common setup once, and calls other methods only for the remaining cases.
 */
import { monotonicMs } from '#native/clock.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Protocol } from '#native/lanes/layout.ts';
import * as record from '#native/lanes/record.ts';
import { CAUSE } from '../trace/ring.ts';
import { SWITCHES } from '../trace/sight.ts';
import type { ActorContext } from './actor-context.ts';
import type { Evacuation } from './evacuation.ts';
import type { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import type { Inbox } from './inbox.ts';
import type { Received } from './message.ts';
import { warnOfNewState } from './misuse.ts';
import type { Owed } from './owed.ts';
import type { Own, OwnMessages } from './own-messages.ts';
import type { Receipts } from './receipts.ts';

// V8 reloads an imported constant at each use, but inlines a local one.
const { HEADER_WORDS, KIND_MASK, OFFSET_MASK } = record;

type Stepping = ActorContext & {
  readonly protocol: Protocol;
  readonly held: HeldMessages;
  readonly local: OwnMessages;
  readonly receipts: Receipts;
  readonly evacuation: Evacuation;
  readonly owed: Owed | undefined;
  readonly interrupted: boolean;
  readonly halted: boolean;
  calls: Promise<void>[];
  rootless: boolean;
  named: string | undefined;
};

export class Steps {
  /** How many messages of timers have been taken from the actor's own queue. */
  ofTimers = 0;
  declare private readonly mailbox: Stepping;
  declare private readonly host: Host;
  declare private readonly inbox: Inbox;

  constructor(mailbox: Stepping, host: Host, inbox: Inbox) {
    this.mailbox = mailbox;
    this.host = host;
    this.inbox = inbox;
  }

  /**
   * Handles up to `most` records from a lane, until the actor is interrupted, and returns their number. `atMs` equals
   * `mailbox.atMs`. It is a parameter because reading the field would box the number again for each step.
   */
  fromLane(lane: Lane, most: number, atMs: number): number {
    const { mailbox, inbox } = this;
    const { pool, sight } = this.host;
    if (sight.switches[SWITCHES] !== 0) return this.anyRecords(lane, most);
    const { out, hand, flight, receipts, state, fx } = mailbox;
    const { core } = mailbox.actor;
    const { receive } = mailbox.protocol;
    const { i32 } = lane;
    flight.time(atMs);
    this.forgetLastMessage();
    let n = 0;
    while (n < most) {
      const next = lane.peek();
      if (next < 0) break;
      const at = next & OFFSET_MASK;
      const tag = i32[at + 1]!;
      if (tag > KIND_MASK) return n + this.anyRecords(lane, most - n);
      n++;
      inbox.opened = tag;
      out.readTrace(i32, at);
      hand.take(lane.index, lane.head, out.nextSpan());
      let message: Received | undefined;
      try {
        message = receive(lane, at + HEADER_WORDS, tag);
      } catch (error) {
        inbox.undecodable(lane, error);
      }
      lane.pass(i32[at]!, i32[at + 2]!);
      if (message !== undefined) {
        flight.keep(message, state);
        if (pool.isUsed && pool.viewed.length > 0) flight.pass();
        core.step(state, message, fx, atMs);
      }
      if (pool.isUsed || receipts.unpublished) this.endRecord();
      else hand.done();
      if (lane.late) lane.release();
      if (mailbox.interrupted) break;
    }
    return n;
  }

  /** The slow path of `fromLane`. It also handles questions, answers and deliveries, and steps that are recorded or watched. */
  private anyRecords(lane: Lane, most: number): number {
    const { mailbox, inbox } = this;
    let n = 0;
    while (n < most) {
      const at = lane.peek();
      if (at < 0) break;
      n++;
      const isWatched = this.host.sight.switches[SWITCHES] !== 0;
      this.forgetLastMessage();
      mailbox.hand.take(lane.index, lane.head, mailbox.out.nextSpan());
      if (isWatched) inbox.readOrigin(lane, at);
      const message = inbox.open(lane, at);
      if (message !== undefined) this.step(message, isWatched);
      this.endRecord();
      if (lane.late) lane.release();
      if (mailbox.interrupted) break;
    }
    return n;
  }

  private forgetLastMessage(): void {
    const { mailbox } = this;
    mailbox.rootless = false;
    mailbox.named = undefined;
    mailbox.deadlines.clear();
    mailbox.hand.begin(mailbox.out.span0);
  }

  private endRecord(): void {
    const { pool } = this.host;
    this.end();
    this.mailbox.hand.done();
    if (pool.isUsed) pool.releaseCopied();
  }

  /** Handles up to `most` messages of the actor's own queue, until the actor has to halt. Returns how many. */
  fromOwnQueue(most: number, atMs: number): number {
    const { mailbox } = this;
    const { pool, sight } = this.host;
    const { out, hand, flight, receipts, local, state, fx } = mailbox;
    const { core } = mailbox.actor;
    const isWatched = sight.switches[SWITCHES] !== 0;
    flight.time(atMs);
    hand.begin(out.span0);
    hand.ownStep(true);
    // Messages from one io command share a trace, so their context is set up only once.
    let readyFor: Own['trace'];
    let n = 0;
    for (; n < most && local.length > 0 && !mailbox.halted; n++) {
      // This comes first, so that a death of the thread from here on spares the previous step's output.
      hand.step(out.nextSpan());
      const own = local.shift();
      if (isWatched || own.isPlain !== true) {
        this.anyOwn(own, isWatched);
        readyFor = undefined;
        continue;
      }
      const { message, trace } = own;
      if (trace === undefined || trace !== readyFor) this.surround(own);
      readyFor = trace;
      if (mailbox.named !== message.kind) mailbox.named = message.kind;
      flight.keep(message, state);
      core.step(state, message, fx, atMs);
      if (pool.isUsed || receipts.unpublished) this.end();
    }
    hand.ownStep(false);
    return n;
  }

  /** Takes over the trace, the sender and the deadline that were stored with a message. */
  private surround({ trace, cause, from = -1, allowance }: Own): void {
    const { out, deadlines } = this.mailbox;
    this.mailbox.rootless = cause === CAUSE.timer;
    if (trace === undefined) out.newTrace();
    else out.setTrace(trace);
    out.from = from;
    out.cause = cause;
    deadlines.inherit(allowance);
  }

  private anyOwn(own: Own, isWatched: boolean): void {
    const { mailbox } = this;
    const { out, hand, deadlines } = mailbox;
    const { message, ticket, bytes = 0, asked, delivered } = own;
    if (bytes > 0) mailbox.evacuation.handled(own);
    if (own.cause === CAUSE.timer) this.ofTimers++;
    if (ticket?.withdrawn) return;
    this.surround(own);
    if (asked !== undefined) {
      const over = asked.dueMs < monotonicMs();
      if (over || asked.givenUp()) {
        this.host.dead(mailbox, over ? 'expired' : 'cancelled', mailbox.path, message.kind);
        return ticket?.skipped?.();
      }
      deadlines.begin(asked.dueMs);
    }
    ticket?.begun?.();
    const newest: Received = ticket?.message?.() ?? message;
    if (asked !== undefined) {
      deadlines.handle(newest.replyTo);
      mailbox.owed?.add(newest.replyTo);
    }
    mailbox.named = newest.kind;
    if (delivered !== undefined) hand.takeAgain(delivered.from, delivered.n, out.span1);
    this.step(newest, isWatched);
    this.end();
    if (delivered !== undefined) hand.done();
    ticket?.handled?.();
  }

  private step(message: Received, isWatched: boolean): void {
    const { mailbox } = this;
    const { pool, sight } = this.host;
    const { flight, state, atMs } = mailbox;
    flight.time(atMs);
    flight.keep(message, state);
    if (pool.isUsed && pool.viewed.length > 0) flight.pass();
    if (isWatched) sight.step(mailbox, message);
    else {
      const result: unknown = mailbox.actor.core.step(state, message, mailbox.fx, atMs);
      if (result !== undefined) warnOfNewState(this.host, mailbox, result);
    }
  }

  /** The step has completed, so the deliveries that it confirmed count as handled. */
  end(): void {
    const { receipts, held } = this.mailbox;
    this.release();
    if (receipts.unpublished) receipts.publish(this.host, held);
  }

  /** Gives back the slabs that the step used. Also called for a step that was cut short by a crash. */
  release(): void {
    const { pool } = this.host;
    if (pool.isUsed) {
      pool.endStep();
      if (pool.viewed.length > 0) this.releaseViews(pool.takeViewed());
    }
    if (this.mailbox.calls.length > 0) this.mailbox.calls = [];
  }

  /** Releases viewed slabs once the step and its io calls have finished and its held messages have been sent. */
  private releaseViews(views: readonly number[]): void {
    const { held, calls } = this.mailbox;
    const drop = (): void => {
      for (const index of views) this.host.pool.drop(index);
    };
    const waits = held.length > 0 ? [...calls, held.flushed()] : calls;
    if (waits.length === 0) drop();
    else void Promise.allSettled(waits).then(drop);
  }
}
