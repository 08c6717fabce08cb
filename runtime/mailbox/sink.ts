/**
 * The `fx` of a core in production. Effects are carried out at once: messages are written straight
 * into lanes. There is one object for each actor, reused for every step.
 */

import { AsyncResource } from 'node:async_hooks';
import type { Protocol } from '#native/lanes/layout.ts';
import { err } from '#proto/result.ts';
import type {
  Address,
  Delivered,
  IoAdapter,
  LogFields,
  LogLevel,
  ReplyTo,
  ServiceKey,
  SystemEvent,
} from '../actor.ts';
import { storedName } from '../metrics/metrics.ts';
import { thrownText } from '../system/as-error.ts';
import type { StartedLine } from '../system/thread.ts';
import { parseTraceparent } from '../trace/context.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Asking } from './asking.ts';
import type { Cancellations } from './cancellations.ts';
import { type Declined, declining } from './declining.ts';
import type { Deliveries } from './deliveries.ts';
import type { OutEnvelope } from './envelope.ts';
import type { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import type { Message } from './message.ts';
import {
  checkVerb,
  plainText,
  warnOfDelay,
  warnOfGenerator,
  warnOfResume,
  warnOnce,
  wrongArgument,
} from './misuse.ts';
import type { OwnMessages } from './own-messages.ts';
import { PROGRAM } from './program-questions.ts';
import type { Receipts } from './receipts.ts';
import type { Route, Routes } from './routes.ts';
import type { Services } from './services.ts';
import { Starting } from './starting.ts';
import type { Stash } from './stash.ts';
import type { Timers } from './timers.ts';
import type { Watches } from './watches.ts';

type Commands = Record<string, (argument: unknown) => void | Promise<void>>;

/** The parts of the mailbox that carry out what the core asks for. */
type Parts = ActorContext & {
  readonly routes: Routes;
  readonly held: HeldMessages;
  readonly asking: Asking;
  readonly cancellations: Cancellations;
  readonly deliveries: Deliveries;
  readonly receipts: Receipts;
  readonly local: OwnMessages;
  readonly stashed: Stash;
  readonly services: Services;
  readonly watches: Watches;
  readonly timers: Timers;
  readonly protocol: Protocol;
  readonly adapter: IoAdapter<Record<string, unknown>> | undefined;
  readonly calls: Promise<void>[];
  readonly rootless: boolean;
  readonly relieved: boolean;
  ending: { readonly reason: 'normal' | 'halt'; readonly text: string } | undefined;
};

export class Sink {
  /** For each io command, the number of its promises that are pending. */
  private readonly running = new Map<string, number>();
  declare private readonly mailbox: Parts;
  declare private readonly host: Host;
  declare private readonly routes: Routes;
  declare private readonly out: OutEnvelope;
  declare private readonly held: HeldMessages;
  /** Starts and stops children for this actor at run time. */
  declare readonly starting: Starting;

  constructor(mailbox: Parts, host: Host) {
    this.mailbox = mailbox;
    this.host = host;
    this.routes = mailbox.routes;
    this.out = mailbox.out;
    this.held = mailbox.held;
    this.starting = new Starting(mailbox, host);
  }

  tell(to: Address, message: Message): void {
    const route = this.routes.to(to);
    if (message.kind !== route.told) {
      checkVerb(route.verbs, to, message.kind, 'tell');
      route.told = message.kind;
    }
    if (route.pool === undefined) this.tellOne(route, to, message);
    else {
      const receivers = route.pool.receivers(message);
      for (const member of receivers) this.tellOne(member, to, message);
      if (receivers.length === 0)
        this.host.dead(this.mailbox, 'actor-stopped', to.name, message.kind, true);
    }
  }

  ask(to: Address, message: Message, resume: Message, deadlineMs?: number, key?: string): void {
    const route = this.routes.to(to);
    const verb = route.verbs.get(message.kind);
    if (verb === 'deliver') checkVerb(route.verbs, to, message.kind, 'ask');
    // A plain message is handled, although it cannot be answered.
    if (verb === 'tell') warnOnce(this.host, this.mailbox, plainText(to, message.kind, 'ask'));
    if (typeof resume === 'number') warnOfResume(this.host, this.mailbox);
    const { pool } = route;
    const asked = { message, resume, deadlineMs, key };
    if (pool === undefined) return this.mailbox.asking.ask(route, to.name, asked);
    const receivers = pool.receivers(message);
    const members = receivers.length > 0 ? receivers : pool.members;
    this.mailbox.asking.askAll(members, to.name, asked);
  }

  giveUp(key: string): void {
    this.mailbox.asking.giveUp(key);
  }

  whenCancelled(to: ReplyTo<unknown>, message: Message): void {
    if (to?.ask === undefined) wrongArgument(this.host, this.mailbox, 'whenCancelled', to);
    this.mailbox.cancellations.add(to, message);
    this.mailbox.wakeAt(to.dueMs ?? Number.POSITIVE_INFINITY);
  }

  deliver(to: Address, message: Message, n: number, resume: Message): void {
    const keeper = this.routes.keeperOf(to);
    const route = keeper ?? this.routes.to(to);
    const verb = route.verbs.get(message.kind);
    // A keeper stores only deliveries. Other actors also handle a plain message, but take the number of a question for its deadline.
    if (keeper !== undefined || verb === 'ask') checkVerb(route.verbs, to, message.kind, 'deliver');
    if (verb === 'tell') warnOnce(this.host, this.mailbox, plainText(to, message.kind, 'deliver'));
    if (route.pool !== undefined && route.pool.place.route !== 'consistent-hash') {
      throw new TypeError(
        `${to.name}: a delivery needs one receiver: a member, or consistent-hash`,
      );
    }
    const one = route.pool === undefined ? route : route.pool.receiverOf(message, n);
    const { deliveries } = this.mailbox;
    if (one?.lane !== undefined) deliveries.missed?.resolve(route, this.routes);
    const isSent = deliveries.deliver(one ?? route, to, message, n, resume);
    if (route.pool === undefined) return;
    one?.confirmed?.routed(n);
    // A delivery that has failed at one member of a pool may now be handled by another.
    if (isSent) for (const { confirmed } of route.pool.members) confirmed?.failed.remove(n);
  }

  confirm(delivery: Delivered): void {
    if (delivery?.from === undefined || delivery.n === undefined)
      wrongArgument(this.host, this.mailbox, 'confirm', delivery);
    this.mailbox.receipts.confirm(delivery);
  }

  /** Reports to the sender that the delivery will never be handled. Only the runtime's own actors use this. */
  refuse(delivery: Delivered): void {
    this.mailbox.receipts.giveUp(delivery);
  }

  /** Counts a tell that can never be written as a dead letter. Only the runtime's own actors use this. */
  discard(to: Address, message: Message): void {
    this.host.dead(this.mailbox, 'mailbox-full', to.name, message.kind, true);
  }

  reply(to: ReplyTo<unknown>, answer: object): void {
    if (to?.ask === undefined) wrongArgument(this.host, this.mailbox, 'reply', to);
    this.mailbox.deadlines.answered(to);
    this.mailbox.cancellations.answered(to);
    if (to.from === PROGRAM) this.replyToProgram(to, answer);
    else this.replyToActor(to, answer, this.mailbox.protocol);
  }

  /** For keepers only (see `Deliveries.rewind`). */
  rewind(): void {
    this.mailbox.deliveries.rewind();
  }

  /** Ends a question with a failure. For actors of the runtime itself. */
  decline(to: ReplyTo<unknown>, failure: Declined): void {
    this.mailbox.deadlines.answered(to);
    this.mailbox.cancellations.answered(to);
    if (to.from === PROGRAM) this.host.program.finish(to.ask, err(failure));
    else this.replyToActor(to, {}, declining(this.mailbox.protocol, failure));
  }

  private replyToActor(to: ReplyTo<unknown>, answer: object, protocol: Protocol): void {
    const lane = this.routes.lanes.get(to.from)?.lane ?? this.routes.wayBack(to.from);
    if (lane === undefined || this.mailbox.unclaimed(to)) {
      if (lane === undefined)
        this.host.dead(this.mailbox, 'no-such-actor', `#${to.from}`, 'answer');
      return;
    }
    this.out.deadline = 0;
    if (this.held.length === 0) {
      // A quarter of every lane is kept for answers, so an answer never waits behind other
      // messages.
      this.out.room = 0;
      if (protocol.sendReply(lane, answer, this.out, to)) {
        if (!lane.dirty) this.host.touch(lane);
        return;
      }
    }
    this.held.push({ lane, route: undefined, protocol, message: answer, ask: 0, to });
  }

  after(delayMs: number, message: Message, key?: string): void {
    if (Number.isNaN(Number(delayMs))) warnOfDelay(this.host, this.mailbox, 'after');
    const trace = this.mailbox.rootless ? undefined : this.out.trace();
    this.mailbox.timers.after(delayMs, key, (ticket) =>
      this.mailbox.own({ message, trace, cause: CAUSE.timer, ticket }),
    );
  }

  every(periodMs: number, message: Message, key: string): void {
    if (Number.isNaN(Number(periodMs))) warnOfDelay(this.host, this.mailbox, 'every');
    this.mailbox.timers.every(periodMs, key, (ticket) =>
      this.mailbox.own({ message, trace: undefined, cause: CAUSE.timer, ticket }),
    );
  }

  cancel(key: string): void {
    this.mailbox.timers.cancel(key);
  }

  watch(to: Address, message: Message): void {
    const route = this.routes.to(to);
    this.mailbox.watches.add(targetsOf(route), message, route.pool !== undefined);
  }

  unwatch(to: Address): void {
    this.mailbox.watches.remove(targetsOf(this.routes.to(to)));
  }

  stash(message: Message): void {
    this.mailbox.stashed.add(message);
  }

  unstash(): void {
    this.mailbox.local.putBack(this.mailbox.stashed.take());
    this.host.soon();
  }

  register(key: ServiceKey): void {
    this.mailbox.services.register(key);
  }

  deregister(key: ServiceKey): void {
    this.mailbox.services.deregister(key);
  }

  find(key: ServiceKey, resume: Message): void {
    this.mailbox.services.find(key, resume);
  }

  subscribe(key: ServiceKey, resume: Message): void {
    this.mailbox.services.subscribe(key, resume);
  }

  unsubscribe(key: ServiceKey): void {
    this.mailbox.services.unsubscribe(key);
  }

  io(command: string, argument: unknown): void {
    const commands = this.mailbox.adapter?.commands as Commands | undefined;
    const call = commands?.[command];
    if (call === undefined)
      throw new TypeError(`${this.mailbox.path} has no io command ${command}`);
    // What a command enters with `AsyncLocalStorage.enterWith` ends with this scope, and so does not reach the next steps.
    const scoped = (given: unknown) =>
      new AsyncResource('io').runInAsyncScope(call, commands, given);
    const promise = this.host.sight.command(this.mailbox, scoped, argument);
    if (promise === undefined) return warnOfGenerator(this.host, this.mailbox, command, call);
    if (this.host.pool.viewed.length > 0) this.mailbox.calls.push(promise);
    const { running } = this;
    running.set(command, (running.get(command) ?? 0) + 1);
    promise.then(
      () => running.set(command, running.get(command)! - 1),
      (error: unknown) => this.host.crash(this.mailbox, `io ${command}`, error),
    );
  }

  /** The io commands that are running, except those that are meant to run for ever. */
  unfinished(): readonly string[] {
    const { endlessCommands = [] } = this.mailbox.actor;
    return [...this.running].flatMap(([name, count]) =>
      count > 0 && !endlessCommands.includes(name) ? name : [],
    );
  }

  under(traceparent: string, body: () => void): void {
    this.host.sight.under(this.mailbox, parseTraceparent(traceparent), body);
  }

  emit(name: string, value: number): void {
    this.mailbox.metrics.emit(storedName(name), value);
  }

  gauge(name: string, value: number): void {
    this.mailbox.metrics.gauge(storedName(name), value);
  }

  signal(event: SystemEvent): void {
    this.host.signal(this.mailbox, event);
  }

  log(level: LogLevel, text: string, fields?: LogFields): void {
    this.host.log(this.mailbox, level, text, fields);
  }

  stop(what: 'normal' | 'halt' | Address, text = ''): void {
    if (typeof what === 'object') this.starting.stop(what);
    else this.mailbox.ending ??= { reason: what, text: thrownText(text) };
  }

  start(of: Address, child: StartedLine, resume: Message): void {
    this.starting.start(of, child, resume);
  }

  private replyToProgram(to: ReplyTo<unknown>, answer: object): void {
    const { host, mailbox } = this;
    if (host.program.answer(mailbox, to, answer)) return;
    host.dead(mailbox, 'stale-reply', 'program', 'answer');
  }

  private tellOne(route: Route, to: Address, message: Message): void {
    const { lane } = route;
    if (lane === undefined || route.gone) {
      const reason = lane !== undefined ? 'actor-stopped' : 'no-such-actor';
      this.host.dead(this.mailbox, reason, to.name, message.kind, true);
      return;
    }
    this.out.deadline = 0;
    if (this.held.length === 0) {
      if (this.mailbox.write(lane, route.protocol, message, 0)) return;
      if (this.mailbox.relieved || route.onFull !== 'backpressure') {
        const reason = route.onFull === 'drop-new' ? 'dropped-new' : 'mailbox-full';
        this.host.dead(this.mailbox, reason, to.name, message.kind);
        return;
      }
    }
    this.held.push({ lane, route, protocol: route.protocol, message, ask: 0 });
  }
}

/** The actors behind an address. */
const targetsOf = ({ target, pool }: Route): readonly number[] =>
  pool === undefined ? (target < 0 ? [] : [target]) : pool.members.map((member) => member.target);
