/**
 * The public API for writing actors. An actor is a value. Its core is a function of state, message and time, and requests all side
 * effects through `fx`, which is write-only. So a core runs the same in production, in a test and in a replay.
 */

import type { z } from 'zod';
import {
  type AnswerTo,
  addressLike,
  type Declaration,
  type Delivered,
  type DeliveryOf,
  type Field,
  type MessageOf,
  type QuestionOf,
  type ReplyTo,
  type TellOf,
} from '#native/lanes/fields.ts';
import type { Err, Ok, Result } from '#proto/result.ts';
import type { ChildOptions } from './child-options.ts';
import type { AskFailure, DeliveryOutcome, StartFailure, Terminated } from './outcomes.ts';
import type { OwnPlace } from './own-place.ts';
import type { NodeSettings, SystemView } from './system-view.ts';

export type {
  AnswerTo,
  Declaration,
  Delivered,
  MessageOf,
  ReplyTo,
} from '#native/lanes/fields.ts';
export {
  atom,
  blob,
  bool,
  bytes,
  delivery,
  f64,
  i64,
  list,
  oneOf,
  optional,
  question,
  shared,
  str,
  struct,
  u32,
} from '#native/lanes/fields.ts';
export type {
  AskFailure,
  DeliveryFailure,
  DeliveryOutcome,
  StartFailure,
  Terminated,
} from './outcomes.ts';
export type { OwnPlace } from './own-place.ts';
export type { Figure, NodeSettings, SystemView, TreeNode } from './system-view.ts';

/**
 * Where messages go. `name` is the name of an actor (the `actor:` of its entry in the topology); it is looked up in the sender's own
 * branch of the supervision tree first, then upwards. `branch`, set by `at()`, names the branch (or child) explicitly.
 */
export type Address<D extends Declaration = Declaration> = {
  readonly name: string;
  readonly branch?: string;
  readonly declaration: D;
};

/** Declares an actor's messages and its address together. Every `protocol.ts` is built around this call. */
export const address = <const D extends Declaration>(name: string, declaration: D): Address<D> => ({
  name,
  declaration,
});

/**
 * Addresses one of several instances of an actor: `at(replica, 'v1')`. A branch that begins with a dot is a full path from the root:
 * `at(replica, '.v1.replica')`.
 */
export const at = <D extends Declaration>(to: Address<D>, branch: string): Address<D> => ({
  ...to,
  branch,
});

/**
 * A message field that holds the address of an actor of this kind, so that the receiver can send to that actor. Only a full path can
 * be sent, because the receiver would resolve a shorter one in its own branch.
 */
export const addressOf = <D extends Declaration>(of: Address<D>): Field<Address<D>> =>
  addressLike(of);

/** The result of starting a child: its address, or a failure whose `reason` says what was wrong. */
export type Started<D extends Declaration> =
  | Ok<Address<D>>
  | (Err<StartFailure> & { readonly reason: string });

/**
 * A receptionist key: it names a service that actors can look up without knowing its providers. The address of every provider must
 * have this same declaration.
 */
export type ServiceKey<D extends Declaration = Declaration> = {
  readonly service: string;
  readonly declaration: D;
};

/** Creates a key. With `service('scoring', scorer)`, any actor that has the messages of `scorer` may register under it. */
export const service = <const D extends Declaration>(
  name: string,
  like: Address<D>,
): ServiceKey<D> => ({ service: name, declaration: like.declaration });

/** The live actors registered under a key, in start order. Each address works with `tell`, `ask` and `watch`. */
export type Listing<K extends ServiceKey> = readonly Address<K['declaration']>[];

/** Messages that an actor with this address receives from others. */
export type MessagesTo<A extends Address> = MessageOf<A['declaration']>;

/** The outcome of a question, as it comes back in the asker's own message. */
export type Answered<A extends Address, K extends keyof A['declaration']> = Result<
  AnswerTo<A['declaration'], K>,
  AskFailure
>;

type Message = { readonly kind: string };
export type LogLevel = 'debug' | 'info' | 'warn' | 'error';
export type LogFields = { readonly [field: string]: unknown };

/** What an io adapter offers: a function for each command; a promise that rejects crashes the actor. */
export type IoCommands = { readonly [command: string]: unknown };

/** One of the actor's own messages, without the field that the runtime fills in. That field must accept a `Value`. */
export type Filled<Self extends Message, R extends Message, Name extends string, Value> = R &
  (R & { readonly [K in Name]: Value } extends Extract<
    Self,
    { readonly kind: R['kind'] } & { readonly [K in Name]: unknown }
  >
    ? unknown
    : never);

/** One of the actor's own messages, without its `result`, which the runtime fills in with the outcome. */
export type Resume<Self extends Message, R extends Message, Outcome> = Filled<
  Self,
  R,
  'result',
  Outcome
>;

/** One of the actor's own messages, without its `terminated` field, if it has one. The runtime fills that field in. */
export type Obituary<Self extends Message> = Self extends { readonly terminated: Terminated }
  ? Omit<Self, 'terminated'>
  : Self;

/** All side effects that a step may request. None of them returns a result during the step. */
export type Effects<Self extends Message, Io extends IoCommands = Record<never, never>> = {
  /** Sends at most once, in order for each sender and receiver. The topology sets what happens when the mailbox is full. */
  tell<D extends Declaration>(to: Address<D>, message: TellOf<D>): void;
  /**
   * Sends a question. The answer or failure arrives as `resume` with a `result`. The default deadline is 1,000 ms. While the actor
   * handles an unanswered question itself, that question's remaining time is both the default and the maximum. An ask with a key
   * replaces the open ask of that key.
   */
  ask<D extends Declaration, Q extends QuestionOf<D>, const R extends Message>(
    to: Address<D>,
    message: Q,
    resume: Resume<Self, R, Result<AnswerTo<D, Q['kind'] & keyof D>, AskFailure>>,
    deadlineMs?: number,
    key?: string,
  ): void;
  /** Cancels the open ask of that key. No result arrives, and the receiver skips the question unless it has already begun. */
  giveUp(key: string): void;
  /** `message` arrives when the answer is no longer awaited: the ask was cancelled or timed out, or the asker has ended. */
  whenCancelled(to: ReplyTo<unknown>, message: Self): void;
  reply<A extends object>(to: ReplyTo<A>, answer: NoInfer<A>): void;
  /** Sends `message` to oneself later. With a key, it replaces the pending timer of that key. */
  after(delayMs: number, message: Self, key?: string): void;
  /**
   * Sends `message` to this actor periodically. Each period begins when the previous message has been handled, so the messages never
   * pile up. Keys work as in `after`.
   */
  every(periodMs: number, message: Self, key: string): void;
  /** No message of that timer arrives any more, not even one that is on its way. */
  cancel(key: string): void;
  /**
   * `message` arrives once, ahead of all data, when the watched actor terminates or restarts, or at once if that actor is already
   * down. It is never lost, even if the mailbox is full. The runtime fills in `terminated`, whose `forGood` says that no further
   * incarnation follows. A pool terminates when its last member has ended permanently.
   */
  watch(to: Address, message: Obituary<Self>): void;
  /** Ends every watch on that actor. No message from those watches arrives afterwards. */
  unwatch(to: Address): void;
  /**
   * Puts a message aside, with its sender and its deadline, until `unstash`. At the bound (`stash` of the mailbox in the
   * topology) it becomes a dead letter `stash-full`; deliveries do not count towards it. A restart loses what was put aside.
   */
  stash(message: Self): void;
  /** The stashed messages are handled next, in their order and ahead of all others. */
  unstash(): void;
  /**
   * Delivers at least once: the message is kept and resent, in order, until the receiver confirms it or ends permanently. `n` is the
   * sender's sequence number for this receiver. It must increase, and must identify the same message in every incarnation of the
   * sender. A number that is already confirmed gives `ok` at once, and its message is not handled. At most 1,024 deliveries wait for
   * each receiver; more fail with `too-many`. A full mailbox does not block the sender: deliveries wait in their own queue, and tells
   * may overtake them. A delivery that repeatedly crashes its receiver fails with the reason `poison`, and needs a new number to be
   * retried.
   */
  deliver<D extends Declaration, const R extends Message>(
    to: Address<D>,
    message: DeliveryOf<D>,
    n: number,
    confirmed: Resume<Self, R, DeliveryOutcome>,
  ): void;
  /** Confirms that the delivery has been processed. Until then each new incarnation receives it again. */
  confirm(delivery: Delivered): void;
  /** From now on, and until it ends, this actor is listed under the key (one of its `offers`). */
  register(key: ServiceKey): void;
  deregister(key: ServiceKey): void;
  /** `resume` arrives at once with the `listing`. The key is one of `sends`. */
  find<K extends ServiceKey, const R extends Message>(
    key: K,
    resume: Filled<Self, R, 'listing', Listing<K>>,
  ): void;
  /** `resume` arrives with the `listing` at once and after every change. Several changes may be merged into the latest. */
  subscribe<K extends ServiceKey, const R extends Message>(
    key: K,
    resume: Filled<Self, R, 'listing', Listing<K>>,
  ): void;
  unsubscribe(key: ServiceKey): void;
  /** Hands a command to the actor's own io adapter. */
  io<K extends keyof Io & string>(command: K, argument: Io[K]): void;
  /**
   * Messages that `body` sends belong to the trace named by a W3C `traceparent` (such as that of a bus record), not to the trace of
   * the current message. If no trace is named, a new one begins: use `under('', ...)` for a long poll.
   */
  under(traceparent: string, body: () => void): void;
  /**
   * Records a metric: the counter `name` grows by `value`. Names ending in `_seconds`, `_ratio` or `_bytes` are recorded as a
   * distribution. Use `gauge` for values that go up and down.
   */
  emit(name: string, value: number): void;
  gauge(name: string, value: number): void;
  /** An event for the system itself (the end of a source, a halt), see SystemEvent. */
  signal(event: SystemEvent): void;
  log(level: LogLevel, text: string, fields?: LogFields): void;
  /** Ends this actor: 'normal' is not restarted by transient children; 'halt' is never restarted. */
  stop(reason: 'normal' | 'halt', text?: string): void;
  /** Stops an actor or group that was started at run time, gracefully and permanently. Use `watch` to learn when it has ended. */
  stop(child: Address): void;
  /**
   * Starts a child: an actor `of` this kind, or a group or pool that contains one. The child joins the group at the path `under`, by
   * default the one around this actor or its pool. That group supervises it like any other child, and stops it when the group ends.
   * `resume` gets the child's address. At most 1,024 actors started this way can run at a time.
   */
  start<D extends Declaration, const R extends Message>(
    of: Address<D>,
    child: ChildOptions & { readonly under?: string },
    resume: Resume<Self, R, Started<D>>,
  ): void;
};

/** What an actor tells the system that runs it. */
export type SystemEvent =
  /** Everything that a finite source caused has been acknowledged: a run without `--for` ends. */
  | { readonly kind: 'complete' }
  /** The run cannot do what it was started for: it ends as a failure, with this sentence. */
  | { readonly kind: 'failed'; readonly text: string }
  /** Ready to serve (health and readiness). */
  | { readonly kind: 'ready' }
  /** The newest value of a named fact that is not a number (a state root), shown by status and report. */
  | { readonly kind: 'fact'; readonly name: string; readonly value: string }
  /** A line for the live view: the newest incidents, policies and alerts. The log also shows `fields`. */
  | {
      readonly kind: 'notice';
      readonly topic: string;
      readonly text: string;
      readonly fields?: LogFields;
    };

/**
 * The decision logic of an actor. It uses no clock, randomness, await or I/O. `atMs` is Unix milliseconds, read once per pass over
 * the mailboxes.
 */
export type Core<
  Config,
  State,
  Self extends Message,
  Io extends IoCommands = Record<never, never>,
> = {
  /** `place` gives the actor's path and its position in its pool. Only tests leave it out. */
  readonly init: (config: Config, place?: OwnPlace) => State;
  /**
   * Constant functions that are added to the state after `init`, such as a table of rules. A crash report refers to them by name, and
   * its replay looks them up here.
   */
  readonly constants?: { readonly [name: string]: unknown };
  /**
   * Substitutes that a replay calls for functions that arrive at run time and must stay out of reports, such as one that signs with a
   * private key. They are keyed by the function's path in the state or in a message (`signer.pair.sign`).
   */
  readonly standIns?: { readonly [place: string]: (...given: never[]) => unknown };
  /** Called once, after init and after the io adapter has opened; a restart calls it again. */
  readonly start?: (state: State, fx: Effects<Self, Io>, atMs: number) => void;
  readonly step: (state: State, message: Self, fx: Effects<Self, Io>, atMs: number) => void;
  /**
   * Called once at a coordinated shutdown. It should finish the work in progress and call `fx.stop('normal')` within the child's
   * `shutdownMs`. An actor without `drain` is stopped at once.
   */
  readonly drain?: (state: State, fx: Effects<Self, Io>, atMs: number) => void;
};

/** What the shell gives to an io adapter. */
export type IoPort<Self extends Message> = {
  /**
   * Puts a message into the actor's own mailbox, without copying it. Returns false when that is full (65,536) or this incarnation has
   * ended. The message joins the trace of the running command, otherwise that of `traceparent`, otherwise a new one.
   * For a stream, use `feed`, which waits for room.
   */
  deliver(message: Self, traceparent?: string): boolean;
  /** The W3C header of the step that issued the running command, for outgoing requests. It is '' outside a command. */
  traceparent(): string;
  /** Path of the actor in the tree, e.g. `v1.replica`. */
  readonly path: string;
  /** The number of earlier incarnations of this actor. */
  readonly incarnation: number;
  /** Directory for the state of this actor: created, 0700, under dataDir. */
  readonly dataDir: string;
  /** Node-wide settings: name, dataDir, genesis file, bus and database sections of the topology. */
  readonly node: NodeSettings;
  /** Unix milliseconds. */
  now(): number;
  log(level: LogLevel, text: string, fields?: LogFields): void;
  emit(name: string, value: number): void;
  gauge(name: string, value: number): void;
  /** The supervisor does not terminate this thread while `call` is inside native code. */
  native<T>(call: () => Promise<T>): Promise<T>;
  /** A view of the running system, for actors that display it (API, debug console). */
  readonly system: SystemView;
  /** Runs an exported function of a module on the pool of worker threads (CPU-bound batches). Its errors lose fields such as `code`. */
  pool<T>(module: URL, task: string, argument: unknown): Promise<T>;
};

/** The I/O side of an actor, with one function per command. It is opened before `start` and closed when the actor stops. */
export type Io<Config, Self extends Message, Commands extends IoCommands> = (
  config: Config,
  port: IoPort<Self>,
) => IoAdapter<Commands> | Promise<IoAdapter<Commands>>;

export type IoAdapter<Commands extends IoCommands> = {
  readonly commands: {
    readonly [K in keyof Commands]: (argument: Commands[K]) => void | Promise<void>;
  };
  readonly close?: () => void | Promise<void>;
};

/** An actor definition with its type parameters erased. */
export type Actor = {
  readonly self: Address;
  readonly config?: z.ZodType;
  // biome-ignore lint/suspicious/noExplicitAny: the loader holds actors of every type in one list
  readonly core: Core<any, any, any, any>;
  // biome-ignore lint/suspicious/noExplicitAny: as above
  readonly sends: Sends | ((config: any) => Sends);
  readonly offers?: readonly ServiceKey[];
  readonly counters?: readonly string[];
  readonly endlessCommands?: readonly string[];
  /** Set while the actor runs. */
  readonly place?: OwnPlace | undefined;
  // biome-ignore lint/suspicious/noExplicitAny: as above
  readonly io?: Io<any, any, any>;
};

/** The destinations of an actor's messages: addresses, and service keys, each of which covers all providers of the service. */
export type Sends = readonly (Address | ServiceKey)[];

/**
 * Binds address, configuration, core and io. `sends` lists every address for the actor's asks, tells and deliveries (answers need no
 * entry), and the loader creates exactly those lanes. `offers` lists the services that the actor may register under. Omit `config` if
 * the actor has no settings, or if its folder has a `config.ts` for the topology loader. The settings are then validated before the
 * thread starts, so the thread need not load the schema.
 */
export const defineActor = <
  D extends Declaration,
  Config,
  State,
  Self extends Message,
  Commands extends IoCommands = Record<never, never>,
>(
  actor: {
    readonly self: Address<D>;
    readonly config?: z.ZodType<Config>;
    readonly core: Core<Config, State, Self, Commands>;
    readonly sends: Sends | ((config: Config) => Sends);
    readonly offers?: readonly ServiceKey<NoInfer<D>>[];
    /** Names for `emit` that show 0 from the start. Prometheus sees no increase in a counter that first appears with 1. */
    readonly counters?: readonly string[];
    readonly io?: Io<Config, Self, Commands>;
    /** Commands that run until the actor stops, such as a consumer's loop. They do not keep it from being idle. */
    readonly endlessCommands?: readonly (keyof NoInfer<Commands> & string)[];
  } & (MessageOf<D> extends Self ? unknown : never),
): Actor => actor as unknown as Actor;
