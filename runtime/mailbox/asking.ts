/**
 * Sends the questions of one actor and ends them: with an answer, a deadline, a failure, or because
 * the actor gave them up. Also handles one question that is put to several members of a pool.
 * Questions for whose answers there is no room wait here until there is.
 */
import { monotonicMs } from '#native/clock.ts';
import { awaitRoom } from '#native/lanes/choking.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { AskFailure } from '../actor.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import { type AskGroup, Asks, type OpenAsk, slotOf } from './asks.ts';
import type { Trace } from './envelope.ts';
import type { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import { LastAnswers } from './last-answers.ts';
import type { Message } from './message.ts';
import type { Ticket } from './own-messages.ts';
import type { Route } from './routes.ts';
import { SmallMap } from './small-map.ts';
import type { Snapshots } from './snapshots.ts';
import { WaitingQuestions } from './waiting-questions.ts';

const ASK_DEADLINE_MS = 1000;

/** A question as the core asked it. */
export type Asked = {
  readonly message: Message;
  readonly resume: Message;
  readonly deadlineMs: number | undefined;
  readonly key: string | undefined;
};

type Failing = Pick<Asked, 'resume' | 'key'> & Partial<Pick<OpenAsk, 'allowance'>>;

type Asker = ActorContext & {
  readonly held: HeldMessages;
  readonly snapshots: Snapshots;
  readonly relieved: boolean;
  readonly inputs: Lane[];
};

/** The answers at the front of lanes that are paused (unheard.ts). */
export type PausedAnswers = { isDue(): boolean; read(): void };

export class Asking {
  /** Set while the actor's lanes are paused. */
  paused: PausedAnswers | undefined;
  declare private readonly mailbox: Asker;
  declare private readonly host: Host;
  declare private readonly asks: Asks;
  declare private readonly last: LastAnswers;
  private readonly queue = new WaitingQuestions((one) => this.mailbox.snapshots.release(one));
  /** Numbers of the open questions that were asked with a key. */
  private readonly keyed = new SmallMap<string, number[]>();
  /** Results of keyed questions that wait in the actor's own queue. To the core, these questions are still open. */
  private readonly unseen = new Map<string, Ticket>();

  constructor(mailbox: Asker, host: Host, shared: Int32Array) {
    this.mailbox = mailbox;
    this.host = host;
    this.asks = new Asks(shared);
    this.last = new LastAnswers(mailbox.inputs, () => host.soon());
  }

  /** The number of unanswered questions, including those not sent yet. */
  get open(): number {
    return this.asks.open + this.queue.length;
  }

  /** Above 0 while `pump` may have work: some questions are unsent, or await answers in paused lanes or from an ended actor. */
  get waiting(): number {
    return this.queue.length + this.last.length + (this.paused === undefined ? 0 : this.asks.open);
  }

  /** `name` is the receiver's name in log lines and dead letters. */
  ask(route: Route, name: string, asked: Asked): void {
    if (asked.key !== undefined) this.giveUp(asked.key);
    if (route.lane === undefined || route.gone) return this.unreached([route], name, asked);
    const dueMs = this.dueMs(asked.deadlineMs);
    if (dueMs < 0) return this.fail(asked, 'timeout', this.mailbox.out.trace());
    this.put(route, asked, dueMs, undefined);
    this.mailbox.wakeAt(dueMs);
  }

  /** Asks all of these actors. The first answer counts. */
  askAll(routes: readonly Route[], name: string, asked: Asked): void {
    if (asked.key !== undefined) this.giveUp(asked.key);
    const reached = routes.filter((route) => route.lane !== undefined && !route.gone);
    if (reached.length === 0) return this.unreached(routes, name, asked);
    const dueMs = this.dueMs(asked.deadlineMs);
    if (dueMs < 0) return this.fail(asked, 'timeout', this.mailbox.out.trace());
    const group = { open: reached.length, answered: false };
    for (const route of reached) this.put(route, asked, dueMs, group);
    this.mailbox.wakeAt(dueMs);
  }

  giveUp(key: string): void {
    this.queue.giveUp(key);
    const result = this.unseen.get(key);
    if (result !== undefined) {
      result.withdrawn = true;
      this.unseen.delete(key);
    }
    const numbers = this.keyed.get(key);
    if (numbers === undefined) return;
    this.keyed.delete(key);
    for (const number of numbers) {
      const entry = this.asks.settle(number);
      if (entry !== undefined) this.host.stir(entry.route.lane!.to);
    }
  }

  /**
   * Ends the question because its answer has arrived. Returns undefined when it had ended before.
   */
  settle(ask: number): OpenAsk | undefined {
    const entry = this.asks.settle(ask);
    if (entry !== undefined) this.closed(entry);
    return entry;
  }

  /** The key of this open question, if it has one. */
  keyOf(ask: number): string | undefined {
    return this.asks.at(ask)?.key;
  }

  /** Returns the ticket for a result that is put into the actor's own queue, with which `giveUp` withdraws it. */
  ticketFor(key: string | undefined): { readonly ticket: Ticket } | undefined {
    if (key === undefined) return undefined;
    const ticket: Ticket = { withdrawn: false, begun: () => this.unseen.delete(key) };
    this.unseen.set(key, ticket);
    return { ticket };
  }

  /** False when another member of its group has already answered. */
  isFirst({ group }: OpenAsk): boolean {
    if (group === undefined) return true;
    const first = !group.answered;
    group.answered = true;
    return first;
  }

  /** Fails a question at once because the receiver's mailbox is full. */
  refused(ask: number): void {
    const entry = this.settle(ask);
    if (entry !== undefined) this.failed(entry, 'mailbox-full');
  }

  /** Called when actors have started or ended. Questions to an incarnation that has ended fail, unless it answered them first. */
  lives(changed: (target: number, incarnation: number) => boolean): void {
    const isOver = (entry: OpenAsk): boolean => changed(entry.route.target, entry.incarnation);
    // The oldest question for a receiver is the first to be over, so the others need no look until then.
    if (this.queue.length > 0 && this.queue.heads().some(isOver)) {
      for (const entry of this.queue.take(isOver)) this.failed(entry, 'target-restarted');
    }
    if (this.asks.open > 0) this.last.add(this.asks.filter(isOver));
    this.failUnanswered();
  }

  /** True while an ended incarnation of this actor may have left an unread answer. */
  awaitsLastOf(actor: number): boolean {
    const now = this.host.incarnation(actor);
    const isOver = (a: OpenAsk): boolean => a.route.target === actor && a.incarnation !== now;
    return this.asks.open > 0 && this.asks.filter(isOver).length > 0;
  }

  private failUnanswered(): void {
    if (!this.last.isDue) return;
    const unanswered = this.last.take();
    this.takeAll((entry) => unanswered.has(entry), 'target-restarted');
  }

  /** Sends the questions that waited, as far as there is room, and fails those that will get no answer. */
  pump(): void {
    this.paused?.read();
    this.failUnanswered();
    const { out } = this.mailbox;
    const own = { trace: out.origin(), deadline: out.deadline, span1: out.span1 };
    this.queue.flush(({ entry, message }) => {
      if (entry.group?.answered) return true;
      const ask = this.asks.add(entry);
      if (ask < 0) return false;
      out.setTrace(entry.trace);
      out.span1 = entry.trace[5];
      out.deadline = entry.dueMs;
      const isSent = this.mailbox.write(entry.route.lane!, entry.protocol, message, ask);
      if (isSent) this.remember(entry, ask);
      else this.asks.settle(ask);
      return isSent;
    });
    out.setTrace(own.trace);
    out.deadline = own.deadline;
    out.span1 = own.span1;
  }

  /**
   * True when `pump` has something to do. When it returns false, this thread will be woken as soon
   * as that changes.
   */
  wants(): boolean {
    if (this.last.isDue || this.paused?.isDue()) return true;
    for (const entry of this.queue.heads()) {
      if (!this.asks.hasRoom(entry)) continue; // an answer or a deadline makes room
      const lane = entry.route.lane!;
      if (awaitRoom(lane)) return true;
    }
    return false;
  }

  expire(nowMs: number): void {
    this.takeAll((a) => a.dueMs <= nowMs, 'timeout');
  }

  nextDueMs(): number {
    return Math.min(this.asks.nextDueMs(), this.queue.nextDueMs());
  }

  /**
   * The deadline of a question that is asked now, in monotonic milliseconds; -1 when the question
   * on whose behalf it is asked has no time left.
   */
  private dueMs(givenMs: number | undefined): number {
    const deadlineMs = typeof givenMs === 'string' ? msIn(givenMs) : givenMs;
    if (Number.isNaN(deadlineMs)) return -1;
    const nowMs = monotonicMs();
    const allowance = this.mailbox.deadlines.current();
    if (allowance === undefined) return nowMs + (deadlineMs ?? ASK_DEADLINE_MS);
    const leftMs = allowance.dueMs - nowMs;
    return leftMs <= 0 ? -1 : nowMs + Math.min(leftMs, deadlineMs ?? leftMs);
  }

  private unreached(routes: readonly Route[], name: string, asked: Asked): void {
    this.host.dead(this.mailbox, missing(routes), name, asked.message.kind);
    this.fail(asked, 'no-such-actor', this.mailbox.out.trace());
  }

  private put(
    route: Route,
    { message, resume, key }: Asked,
    dueMs: number,
    group: AskGroup | undefined,
  ): void {
    const { mailbox, host } = this;
    const { protocol } = route;
    const lane = route.lane!;
    const entry: OpenAsk = {
      slot: -1,
      resume,
      route,
      protocol,
      incarnation: host.incarnation(route.target),
      dueMs,
      trace: mailbox.out.trace(),
      allowance: mailbox.deadlines.current(),
      group,
      key,
    };
    const ask = this.queue.includes(route.target) ? -1 : this.asks.add(entry);
    if (ask < 0) {
      const copy = mailbox.snapshots.take(lane, protocol, message);
      if (this.queue.add({ ...copy, entry, message: host.pool.detached(copy.message) })) return;
      mailbox.snapshots.release(copy);
      return this.failed(entry, 'mailbox-full');
    }
    this.remember(entry, ask);
    mailbox.out.deadline = dueMs;
    if (mailbox.held.length === 0) {
      if (mailbox.write(lane, protocol, message, ask)) return;
      if (mailbox.relieved || route.onFull !== 'backpressure') return this.refused(ask);
    }
    mailbox.held.push({ lane, route, protocol, message, ask });
  }

  private remember({ key }: OpenAsk, ask: number): void {
    if (key === undefined) return;
    const others = this.keyed.get(key);
    if (others === undefined) this.keyed.set(key, [ask]);
    else others.push(ask);
  }

  private takeAll(which: (entry: OpenAsk) => boolean, failure: AskFailure): void {
    for (const entry of this.queue.take(which)) this.failed(entry, failure);
    for (const entry of this.asks.take(which)) {
      this.closed(entry);
      this.failed(entry, failure);
    }
  }

  private closed({ key, slot }: OpenAsk): void {
    if (key === undefined) return;
    const left = (this.keyed.get(key) ?? []).filter((ask) => slotOf(ask) !== slot);
    if (left.length > 0) this.keyed.set(key, left);
    else this.keyed.delete(key);
  }

  /** Reports to the core the failure of a question that is no longer open. */
  failed(entry: OpenAsk, failure: AskFailure): void {
    if (!lastOf(entry.group)) return;
    this.fail(entry, failure, entry.trace);
  }

  private fail({ resume, key, allowance }: Failing, error: AskFailure, trace: Trace): void {
    const message = { ...resume, result: { ok: false, error } } as Message;
    this.mailbox.own({ message, trace, cause: CAUSE.answer, allowance, ...this.ticketFor(key) });
  }
}

/** Reads a timeout as it comes from the environment. Text that is no number, such as `5s`, sets no limit, so the question is still asked. */
const msIn = (text: string): number =>
  Number.isNaN(Number(text)) ? Number.POSITIVE_INFINITY : Number(text);

/** In a group, only the last failure is reported, and only if no member has answered. */
const lastOf = (group: AskGroup | undefined): boolean =>
  group === undefined || (--group.open === 0 && !group.answered);

const missing = (routes: readonly Route[]): 'actor-stopped' | 'no-such-actor' =>
  routes.some((route) => route.lane !== undefined) ? 'actor-stopped' : 'no-such-actor';
