/**
 * One actor on its thread. It holds the parts that read the actor's messages, run its steps, and
 * carry out the effects that the core requests:
 *
 * - `inbox` reads records, `local` queues the actor's own messages (timers, answers, io);
 * - `steps` hands both to the core;
 * - `fx` receives the core's effects, and `held` keeps messages that did not fit into a lane;
 * - `asking`, `deadlines` and `cancellations` belong to questions, `deliveries` and `receipts` to
 *   at-least-once messages, `watches` and `services` to knowing who is alive.
 *
 * There is one object for each incarnation, reused for every step.
 */
import { monotonicMs } from '#native/clock.ts';
import type { Hand } from '#native/lanes/hand.ts';
import type { Lane } from '#native/lanes/lane.ts';
import { compile, type Protocol } from '#native/lanes/layout.ts';
import type { Actor, IoAdapter, ReplyTo } from '../actor.ts';
import type { Source } from '../feed.ts';
import { FlightRecorder } from '../flight/recorder.ts';
import { Account } from '../metrics/account.ts';
import type { MetricsWriter } from '../metrics/metrics.ts';
import { parseTraceparent } from '../trace/context.ts';
import { CAUSE } from '../trace/ring.ts';
import { commandTrace } from '../trace/sight.ts';
import type { ActorContext } from './actor-context.ts';
import { Asking } from './asking.ts';
import type { Backlogs } from './backlogs.ts';
import { Cancellations } from './cancellations.ts';
import { Deadlines } from './deadlines.ts';
import { Deliveries } from './deliveries.ts';
import { OutEnvelope } from './envelope.ts';
import { Evacuation } from './evacuation.ts';
import { Feed } from './feeds.ts';
import { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import type { Identity } from './identity.ts';
import { Inbox } from './inbox.ts';
import type { Message, Received } from './message.ts';
import { warnOfFullQueue } from './misuse.ts';
import { Owed } from './owed.ts';
import { type Own, OwnMessages, type Ticket } from './own-messages.ts';
import type { Receipts } from './receipts.ts';
import type { Routes } from './routes.ts';
import { Services } from './services.ts';
import { Sink } from './sink.ts';
import { Snapshots } from './snapshots.ts';
import { Stash } from './stash.ts';
import { Steps } from './steps.ts';
import { Timers } from './timers.ts';
import { Watches } from './watches.ts';

/** Messages that may wait in the actor's own queue. */
const DELIVERED_MAX = 65_536;

type Adapter = IoAdapter<Record<string, unknown>>;

export class Mailbox implements ActorContext {
  /** Unix milliseconds of the current pass. */
  atMs = 0;
  declare readonly index: number;
  declare readonly path: string;
  declare readonly actor: Actor;
  declare readonly module: string;
  declare readonly config: unknown;
  declare state: unknown;
  declare flight: FlightRecorder;
  declare readonly routes: Routes;
  declare readonly inputs: Lane[];
  /** The inputs that each pass looks at. It is the same array until the thread has many (poll-set.ts). */
  declare polled: Lane[];
  declare readonly metrics: MetricsWriter;
  declare readonly account: Account;
  declare readonly hand: Hand;
  declare readonly out: OutEnvelope;
  declare readonly snapshots: Snapshots;
  declare readonly held: HeldMessages;
  declare readonly asking: Asking;
  declare readonly deliveries: Deliveries;
  declare readonly receipts: Receipts;
  readonly deadlines = new Deadlines();
  readonly local = new OwnMessages();
  declare readonly evacuation: Evacuation;
  declare readonly stashed: Stash;
  declare readonly services: Services;
  declare readonly watches: Watches;
  declare readonly cancellations: Cancellations;
  readonly timers = new Timers(() => this.expire());
  adapter: Adapter | undefined;
  /** Takes messages from a lane without decoding them. Returns their number, or 0 if the next message has to be decoded. */
  relay: ((lane: Lane) => number) | undefined;
  /** Only the stand-in of another node's program has them. */
  backlogs: Backlogs | undefined;
  /** Settles when the last io adapter has closed. */
  closing: Promise<void> | undefined;
  /** The streams that the actor's io is reading into it. */
  private feeds: Set<Feed> | undefined;
  /** How many of their items wait. */
  fedItems = 0;
  /** The input that the next pass begins with, so that all inputs get their turn. */
  nextInput = 0;
  closed = false;
  private isInPhase = false;
  /** The epoch of the register in which `catchUp` was called last. */
  private epoch = -1;
  /** Only an actor that may passivate keeps track of the answers that it owes. */
  owed: Owed | undefined;
  /**
   * `asleep` means that the actor is passivated, and `moving` that its io is being opened or closed. It takes no steps in either
   * state.
   */
  rest: 'awake' | 'asleep' | 'moving' = 'awake';
  /** An operator has suspended the actor. It takes no steps until it is resumed, and its messages wait. */
  suspended = false;
  /**
   * Set to break a circle of actors that wait for each other. Until its mailbox is empty, messages
   * that find no room are dropped instead of waiting.
   */
  relieved = false;
  /** Set by `fx.stop`: the actor ends after the current step. */
  ending: { readonly reason: 'normal' | 'halt'; readonly text: string } | undefined;
  declare readonly protocol: Protocol;
  declare readonly fx: Sink;
  declare readonly steps: Steps;
  /** Promises of the io calls that the current step started while it held views of slabs. */
  calls: Promise<void>[] = [];
  /**
   * The current step is a start or was caused by a timer. Timers that it sets begin new traces,
   * otherwise a periodic timer would make one trace that never ends.
   */
  rootless = true;
  declare private readonly host: Host;
  declare private readonly inbox: Inbox;
  /** Overrides `inbox.kind` while the actor handles an answer, a message from its own queue, or a phase such as `start`. */
  named: string | undefined;

  constructor(host: Host, who: Identity, actor: Actor, state: unknown) {
    this.host = host;
    this.index = who.index;
    this.path = who.path;
    this.routes = who.routes;
    this.inputs = who.inputs;
    this.polled = who.inputs;
    this.metrics = who.metrics;
    this.account = new Account(who.metrics);
    this.hand = who.hand;
    this.actor = actor;
    this.module = who.module;
    this.config = who.config;
    this.state = state;
    this.flight = new FlightRecorder(actor, who.config, host.flightMessages);
    this.protocol = compile(actor.self.declaration);
    this.out = new OutEnvelope(who.incarnation, host.random, host.sight.carried);
    this.snapshots = new Snapshots(this, host, who.onlyForwards !== true);
    this.held = new HeldMessages(this, host, (ask) => this.asking.refused(ask));
    this.inbox = new Inbox(this, host, this.protocol);
    this.asking = new Asking(this, host, who.openAsks);
    this.deliveries = new Deliveries(this, host);
    this.receipts = who.receipts;
    this.evacuation = new Evacuation(this, host, this.inbox);
    this.stashed = new Stash(this, host, who.stashMax);
    const control = (message: Message, ticket?: Ticket): void => {
      const cause = CAUSE.own;
      this.local.pushControl({ message, trace: undefined, cause, ...(ticket && { ticket }) });
      this.host.soon();
    };
    this.watches = new Watches(host, control);
    this.cancellations = new Cancellations((to) => host.waits(to), control);
    this.services = new Services(who, who.directory, control);
    this.fx = new Sink(this, host);
    this.steps = new Steps(this, host, this.inbox);
  }

  /**
   * Gives a passivated actor a new state. The recorder begins anew, too, because older messages do
   * not lead to this state.
   */
  refresh(state: unknown): void {
    this.state = state;
    this.kind = '';
    this.flight.close();
    this.flight = new FlightRecorder(this.actor, this.config, this.host.flightMessages);
  }

  /** Queues a message from the actor's io. Returns false when 65,536 are waiting. */
  deliver(message: Message, traceparent?: string): boolean {
    if (this.closed) {
      this.host.dead(this, 'actor-stopped', 'io', message.kind);
      return false;
    }
    if (!this.deliverable) {
      warnOfFullQueue(this.host, this);
      return false;
    }
    const trace = traceparent === undefined ? commandTrace() : parseTraceparent(traceparent);
    this.own({ message, trace, cause: CAUSE.io, isPlain: true });
    return true;
  }

  feed<T>(
    source: Source<T>,
    messageOf: (item: T) => Message,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const feed = new Feed(this, this.host, signal);
    this.feeds ??= new Set();
    this.feeds.add(feed);
    return feed.run(source, messageOf).finally(() => this.feeds?.delete(feed));
  }

  /** Lets the feeds that wait for this actor go on, or end. */
  checkFeeds(): void {
    if (this.feeds !== undefined) for (const feed of this.feeds) feed.check();
  }

  /** Kind of the message that is being handled, or `start` or `drain`. */
  get kind(): string {
    return this.named ?? this.inbox.kind;
  }

  set kind(name: string) {
    this.named = name;
  }

  /** There is room in the actor's own queue. */
  get deliverable(): boolean {
    return this.local.length < DELIVERED_MAX;
  }

  /** True if reading from lanes must stop: a queued message has priority, the actor may not take a step, or its inputs are paused. */
  get interrupted(): boolean {
    return this.halted || this.local.ahead > 0 || this.inputs.length === 0;
  }

  /** The actor may take no step now. */
  get halted(): boolean {
    return this.held.length > 0 || this.ending !== undefined || this.suspended;
  }

  /** There is a message to handle. */
  waiting(): boolean {
    return this.local.length > 0 || this.inputs.some((lane) => !lane.empty());
  }

  /** True if the actor is passivated and a message has arrived. */
  wakes(): boolean {
    return this.rest === 'asleep' && !this.suspended && this.waiting();
  }

  /** Nothing is pending that a passivation would lose. */
  get settled(): boolean {
    const { timers, deliveries, receipts, stashed, held, fx } = this;
    const pending = timers.pending + deliveries.pending + receipts.pending + stashed.pending;
    if (this.isWatching || pending + held.length + fx.starting.pending > 0) return false;
    return !this.suspended && !this.waiting() && !this.owed?.any() && !this.feeds?.size;
  }

  /** From now on, the actor is not `settled` while an asker waits for its answer. */
  trackOwed(): void {
    this.owed = new Owed((to) => this.host.waits(to));
  }

  /** True if only messages from other actors can give this actor work within `spanMs`, so that the thread may block. */
  mayBlock(spanMs: number): boolean {
    return this.adapter === undefined && this.rest === 'awake' && !this.timers.dueWithin(spanMs);
  }

  /** Returns the context to store with a message that will be handled in a later step. */
  contextOf(message: Received): Partial<Own> {
    const { replyTo, delivery } = message;
    if (replyTo === undefined) {
      const allowance = this.deadlines.current();
      return delivery === undefined ? { allowance } : { allowance, delivered: delivery };
    }
    const { from, incarnation, ask, dueMs = Number.POSITIVE_INFINITY } = replyTo;
    return { asked: { dueMs, givenUp: () => this.host.givenUp(from, incarnation, ask) } };
  }

  /** Runs `start` or `drain`, which handle no message. */
  run(kind: string, part: () => void): void {
    this.rootless = true;
    this.deadlines.clear();
    this.out.newTrace();
    this.out.nextSpan();
    this.kind = kind;
    this.isInPhase = true;
    if (kind === 'start' || kind === 'drain') {
      this.flight.keepPhase(kind, this.state, this.atMs);
      this.hand.beginPhase(this.out);
      this.host.sight.phase(this, kind, part);
      this.hand.endPhase();
    } else part();
    this.steps.end();
    this.isInPhase = false;
  }

  /** Whether a step, `start` or `drain` has begun and not completed. If none has, a crash leaves the last one's requests valid. */
  get isInStep(): boolean {
    return this.isInPhase || this.hand.isInStep;
  }

  /** Whether the start or end of another actor can give this one a message. */
  get isWatching(): boolean {
    const { asking, watches, services, cancellations } = this;
    return asking.open + watches.pending + services.pending + cancellations.pending > 0;
  }

  /** Whether a termination or a listing may be due that the actor has not looked for yet. */
  mayHaveNews(epoch: number): boolean {
    return this.isWatching && epoch !== this.epoch;
  }

  /** Calls `lives` once for each epoch of the register. */
  catchUp(epoch: number): void {
    if (epoch === this.epoch) return;
    this.epoch = epoch;
    this.lives();
  }

  /** Actors have started or ended: everything that depends on who is alive is checked again. */
  lives(): void {
    this.routes.refresh();
    const changed = (target: number, incarnation: number): boolean =>
      this.host.incarnation(target) !== incarnation || this.host.gone(target);
    this.asking.lives(changed);
    this.watches.check();
    this.services.check();
    this.cancellations.check(monotonicMs());
    this.deliveries.lives();
    this.checkFeeds();
  }

  close(hasStepFailed = false): void {
    this.closed = true;
    this.snapshots.close();
    this.evacuation.close();
    this.flight.close();
    this.host.program.ended(this, hasStepFailed);
    this.checkFeeds();
    this.timers.clear();
    this.watches.clear();
    this.cancellations.clear();
    this.services.clear();
    for (const { message, asked, delivered } of this.stashed.take()) {
      this.host.dead(this, 'actor-stopped', this.path, message.kind, !asked && !delivered);
    }
  }

  /** Writes a message into a lane. Returns false when there is no room. */
  write(lane: Lane, by: Pick<Protocol, 'send'>, message: Message, ask: number): boolean {
    if (lane.full()) return false;
    this.out.room = lane.quarter;
    if (!by.send(lane, message, this.out, ask)) return false;
    if (!lane.dirty) this.host.touch(lane);
    return true;
  }

  /**
   * True if the asker no longer waits for the answer, which then becomes a dead letter instead of taking up room in the lane. If the
   * asker has stopped permanently, the answer is only counted, because stopping cancels an actor's questions.
   */
  unclaimed(to: ReplyTo<unknown>): boolean {
    if (this.host.waits(to)) return false;
    const kind = this.protocol.kinds[to.kind] ?? '';
    if (this.host.gone(to.from)) this.metrics.count('answers_unclaimed', 1);
    else this.host.dead(this, 'stale-reply', `#${to.from}`, kind);
    return true;
  }

  /** Puts a message into the actor's own queue. */
  own(item: Own): void {
    this.local.push(item);
    this.host.soon();
  }

  /** Makes sure that deadlines are checked at this time. */
  wakeAt(dueMs: number): void {
    this.timers.wakeAt(dueMs);
  }

  private expire(): void {
    const nowMs = monotonicMs();
    this.asking.expire(nowMs);
    // The rest of an answered broadcast ends without a step, but makes room for other questions and for feeds.
    if (this.asking.waiting > 0) this.host.soon();
    this.checkFeeds();
    this.cancellations.check(nowMs);
    const nextMs = Math.min(this.asking.nextDueMs(), this.cancellations.nextDueMs());
    if (nextMs < Number.POSITIVE_INFINITY) this.wakeAt(nextMs);
  }
}
