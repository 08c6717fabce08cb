/**
 * The sending side of `fx.deliver`: at-least-once messages. A delivery is kept until its receiver
 * has confirmed it. Each new incarnation of the receiver gets everything that is unconfirmed again.
 *
 * The receiver takes deliveries in order. Each one carries the distance to the unconfirmed one
 * before it (`gap`), so that after a crash the receiver can refuse a delivery that has overtaken an
 * earlier one.
 *
 * A confirmation is a number in shared memory and ends everything up to it. It survives the crash of
 * either side. Deliveries among them that are poison were not handled, and their sender is notified.
 */
import { awaitRoom } from '#native/lanes/choking.ts';
import { err, ok } from '#proto/result.ts';
import type { Address, DeliveryOutcome } from '../actor.ts';
import { KEEPER } from '../durable/keeping.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Confirmations } from './confirmations.ts';
import type { Trace } from './envelope.ts';
import type { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import type { Message } from './message.ts';
import { Missed } from './missed.ts';
import { COURIER } from './program-questions.ts';
import type { Route } from './routes.ts';
import { checkFit, type Snapshot, type Snapshots } from './snapshots.ts';
import type { Watches } from './watches.ts';

/** Unconfirmed deliveries to one receiver. Further ones fail with `too-many`. */
export const UNCONFIRMED_MAX = 1024;
/** `gap` has 31 bits in the header of a record. */
export const GAP_MAX = 0x7fffffff;

type Item = Snapshot<Message> & {
  readonly n: number;
  readonly resume: Message;
  readonly trace: Trace;
};

type Channel = {
  readonly route: Route;
  readonly confirmed: Confirmations;
  /** Unconfirmed deliveries in the order of their numbers. */
  readonly items: Item[];
  /** How many of `items` have been written to the lane. */
  sent: number;
  /** The receiver's round in which they were written. */
  round: number;
  /** The newest number that the core has used. */
  last: number;
};

type Sender = ActorContext & {
  readonly held: HeldMessages;
  readonly snapshots: Snapshots;
  readonly watches: Watches;
};

export class Deliveries {
  private readonly mailbox: Sender;
  private readonly host: Host;
  private readonly channels = new Map<number, Channel>();
  /** The ended receivers that have missed letters of a keeper. They get no later one, whose confirmation would cover those too. */
  private behind: Set<number> | undefined;
  /** Unconfirmed deliveries to all receivers together. */
  pending = 0;
  /** It is created at the first failure, which most senders never have. */
  missed: Missed | undefined;

  constructor(mailbox: Sender, host: Host) {
    this.mailbox = mailbox;
    this.host = host;
  }

  /** Returns false if the delivery is not sent, because it has failed or was confirmed before. */
  deliver(route: Route, to: Address, message: Message, n: number, resume: Message): boolean {
    const trace = this.mailbox.out.trace();
    // A pool's member may have confirmed a repeated delivery before it ended.
    const isOver =
      (route.gone && !route.confirmed?.hasConfirmedRouted(n)) || this.behind?.has(route.target);
    if (route.lane === undefined || isOver || route.confirmed === undefined) {
      const reason = route.lane === undefined ? 'no-such-actor' : 'actor-stopped';
      this.host.dead(this.mailbox, reason, to.name, message.kind);
      if (route.gone) this.leaveBehind(route);
      this.noteFailure(route, n, { to });
      this.settle(resume, trace, err('no-such-actor'));
      return false;
    }
    const channel = this.channelOf(route, route.confirmed);
    this.check(channel, to.name, n);
    const isOvertaken = channel.confirmed.isOvertaken(n);
    if (isOvertaken || n <= channel.confirmed.upTo) {
      // Later confirmations also cover a number that was rejected for its values, so a sender that repeats it must see that again.
      if (this.survivesMisfits) checkFit(route.lane, route.protocol, message);
      channel.last = n;
      this.settle(resume, trace, isOvertaken ? poison() : endOf(channel, n));
      return false;
    }
    // A delivery that is rejected, here or for its values, does not use up its number, so the core can retry it.
    if (channel.items.length === UNCONFIRMED_MAX) {
      channel.confirmed.failed.add([n, n], channel.confirmed.accepted);
      this.settle(resume, trace, err('too-many'));
      return false;
    }
    const { message: copy, copies } = this.mailbox.snapshots.take(
      route.lane,
      route.protocol,
      message,
    );
    channel.last = n;
    channel.items.push({ n, message: this.host.pool.detached(copy), copies, resume, trace });
    this.pending++;
    channel.confirmed.accept(n);
    this.send(channel);
    return true;
  }

  /** Reads confirmations, and sends pending deliveries while their lanes have room. */
  pump(): void {
    for (const channel of this.channels.values()) {
      this.collect(channel);
      if (channel.sent < channel.items.length) this.send(channel);
    }
  }

  /**
   * True when `pump` has something to do. When it returns false, this thread will be woken as soon
   * as that changes.
   */
  wants(): boolean {
    for (const { route, items, sent, confirmed } of this.channels.values()) {
      if (items.length === 0) continue;
      if (confirmed.upTo >= items[0]!.n) return true;
      if (sent === items.length || this.mailbox.held.length > 0) continue;
      const lane = route.lane!;
      if (awaitRoom(lane)) return true;
    }
    return false;
  }

  /**
   * Called when actors have started or ended: a receiver that has restarted gets its unconfirmed
   * deliveries again.
   */
  lives(): void {
    for (const channel of this.channels.values()) {
      this.collect(channel);
      const { target } = channel.route;
      const round = this.host.round(target);
      if (this.host.gone(target)) this.abandon(channel);
      else if (round !== channel.round) {
        channel.round = round;
        if (channel.sent > 0) this.mailbox.metrics.count('deliveries_repeated', channel.sent);
        channel.sent = 0;
      }
    }
  }

  /** Returns the unconfirmed deliveries by number, because those for two members of a pool may be repeated to one. */
  unconfirmed(): readonly Pick<Item, 'n' | 'message' | 'resume'>[] {
    return [...this.channels.values()].flatMap(({ items }) => items).sort((a, b) => a.n - b.n);
  }

  /** Forgets receivers that have stopped permanently. Their pending deliveries have already been abandoned. */
  part(receivers: readonly number[]): void {
    for (const receiver of receivers) this.channels.delete(receiver);
  }

  /** Lets a keeper begin again with its oldest letter. It repeats the pending ones, which their receivers recognise as duplicates. */
  rewind(): void {
    for (const receiver of this.behind ?? []) this.mailbox.watches.remove([receiver]);
    this.behind = undefined;
    for (const { items } of this.channels.values())
      for (const item of items) this.mailbox.snapshots.release(item);
    this.channels.clear();
    this.pending = 0;
  }

  private channelOf(route: Route, confirmed: Confirmations): Channel {
    const known = this.channels.get(route.target);
    if (known !== undefined) return known;
    const round = this.host.round(route.target);
    const fresh: Channel = { route, confirmed, items: [], sent: 0, round, last: 0 };
    this.channels.set(route.target, fresh);
    return fresh;
  }

  private check({ last, items }: Channel, name: string, n: number): void {
    const before = items.at(-1)?.n ?? n;
    if (Number.isSafeInteger(n) && n > last && n - before <= GAP_MAX) return;
    throw new RangeError(
      `delivery ${n} to ${name}: numbers are whole and grow, by at most ${GAP_MAX}; the last was ${last}`,
    );
  }

  private collect(channel: Channel): void {
    const { items, confirmed } = channel;
    if (items.length === 0) return;
    const { upTo } = confirmed;
    let done = 0;
    while (done < items.length && items[done]!.n <= upTo) done++;
    if (done === 0) return;
    for (const item of items.splice(0, done)) {
      this.mailbox.snapshots.release(item);
      this.settle(item.resume, item.trace, endOf(channel, item.n));
    }
    channel.sent = Math.max(0, channel.sent - done);
    this.pending -= done;
  }

  private send(channel: Channel): void {
    const { route, items } = channel;
    const { out, held } = this.mailbox;
    if (held.length > 0 || route.gone) return;
    const own = { trace: out.origin(), deadline: out.deadline, span1: out.span1 };
    while (channel.sent < items.length) {
      const at = channel.sent;
      const { n, message, trace } = items[at]!;
      out.setTrace(trace);
      out.span1 = trace[5];
      out.deadline = n;
      const gap = at === 0 ? 0 : n - items[at - 1]!.n;
      if (!this.mailbox.write(route.lane!, route.protocol, message, gap)) break;
      channel.sent++;
    }
    out.setTrace(own.trace);
    out.deadline = own.deadline;
    out.span1 = own.span1;
  }

  /** Fails all pending deliveries to a receiver that has stopped permanently. */
  private abandon(channel: Channel): void {
    const { route, items } = channel;
    this.pending -= items.length;
    if (items.length > 0) this.leaveBehind(route);
    // They do not join earlier failures, because another member of a pool may have handled the numbers in between.
    const after = (items[0]?.n ?? 0) - 1;
    for (const item of items.splice(0)) {
      this.mailbox.snapshots.release(item);
      this.host.dead(this.mailbox, 'actor-stopped', `#${route.target}`, item.message.kind);
      this.noteFailure(route, item.n, { after });
      this.settle(item.resume, item.trace, err('no-such-actor'));
    }
    channel.sent = 0;
  }

  /**
   * An ended receiver may return and confirm later numbers, which must not cover this one. A courier never retries a number, so it
   * marks it at once. A keeper sends nothing later before it has begun again with its oldest letter.
   */
  private noteFailure(
    route: Route,
    n: number,
    { to, after }: { to?: Address; after?: number },
  ): void {
    const { confirmed } = route;
    if (this.isKeeper || !Number.isSafeInteger(n)) return;
    if (this.isCourier) confirmed?.poison(n);
    else if (confirmed !== undefined) confirmed.fail(n, after);
    else if (to !== undefined) {
      this.missed ??= new Missed();
      this.missed.add(route, to, n);
    }
  }

  private leaveBehind({ target }: Route): void {
    if (!this.isKeeper || target < 0 || this.behind?.has(target)) return;
    this.behind = new Set(this.behind).add(target);
    this.mailbox.watches.addReturn(target, { kind: '\0returned' });
  }

  private get isKeeper(): boolean {
    return this.mailbox.actor.self.name === KEEPER;
  }

  private get isCourier(): boolean {
    return this.mailbox.actor.self.name === COURIER;
  }

  /** Couriers, keepers and stand-ins carry the messages of others, and go on after one that does not fit. */
  private get survivesMisfits(): boolean {
    return this.isCourier || !this.mailbox.snapshots.isNeeded;
  }

  private settle(resume: Message, trace: Trace, result: DeliveryOutcome): void {
    this.mailbox.own({ message: { ...resume, result } as Message, trace, cause: CAUSE.answer });
  }
}

const poison = (): DeliveryOutcome => ({ ...err('no-such-actor'), reason: 'poison' });

/** Returns the outcome of a delivery that its receiver has confirmed. */
const endOf = ({ confirmed }: Channel, n: number): DeliveryOutcome =>
  confirmed.isPoison(n) ? poison() : ok({});
