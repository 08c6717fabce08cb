/** What the main thread and an actor thread say to each other beside the lanes. Types only. */
import type { Declaration } from '#native/lanes/fields.ts';
import type { SlabArena } from '#native/lanes/slab.ts';
import type { Err, Ok, Result } from '#proto/result.ts';
import type { NodeSettings, SystemEvent, SystemView } from '../actor.ts';
import type { ChildOptions } from '../child-options.ts';
import type { Keeping } from '../durable/keeping.ts';
import type { Crash, DeadLetter, LogLine } from '../events.ts';
import type { Dump } from '../flight/report.ts';
import type { Message } from '../mailbox/message.ts';
import type { ProgramOutcome } from '../mailbox/program-questions.ts';
import type { StartFailure } from '../outcomes.ts';
import type { Nodes, OnFull } from '../spec.ts';
import type { SightMemory } from '../trace/sight.ts';
import type { TapLine, TapSpec } from '../trace/tap.ts';
import type { ActorPlace } from './directory.ts';

/** A lane from one actor to another; `depthMax` and `onFull` are the receiver's. */
export type Link = {
  readonly from: number;
  readonly to: number;
  /** Of one that an actor has laid. It tells the lane from those of others who have had the same places. */
  readonly id?: number | undefined;
  readonly memory: SharedArrayBuffer;
  /** Only answers travel here: nothing else may be sent. */
  readonly answersOnly: boolean;
  readonly depthMax: number;
  readonly onFull: OnFull;
  /**
   * Where deliveries travel: which of them are confirmed (confirmations.ts). A lane for answers has it, too, because its receiver may
   * read a first delivery before it hears that more than answers come.
   */
  readonly confirmed?: SharedArrayBuffer;
};

/** Who may register under which service; a word in `memory` for each, by its place in the list. */
export type ServiceTable = {
  readonly memory: SharedArrayBuffer;
  readonly offers: readonly { readonly service: string; readonly actor: number }[];
};

/** An actor that lives on the thread. */
export type Resident = {
  readonly index: number;
  readonly module: string;
  readonly config: unknown;
  readonly rawConfig: boolean;
  readonly metrics: SharedArrayBuffer;
  readonly dataDir: string;
  /** How long its io may take to close after a crash, before the whole thread is given up. */
  readonly closeMs: number;
  readonly stashMax: number;
  /** How many of its lives one message may end. */
  readonly attempts: number;
  /** Undefined: it never passivates. */
  readonly passivateMs: number | undefined;
  /** It keeps the mailbox of another actor, which the module has. */
  readonly keeps?: Keeping | undefined;
};

/** Four random 32-bit words. */
export type Seed = readonly [number, number, number, number];

/** All that a thread is given at its birth. */
export type ThreadSetup = {
  readonly thread: number;
  /** Of its random numbers (ids of traces). */
  readonly seed: Seed;
  readonly cores: number;
  readonly spinUs: number;
  readonly wakers: SharedArrayBuffer;
  readonly register: SharedArrayBuffer;
  readonly hands: SharedArrayBuffer;
  /** A word for each actor: how many messages it has still to handle, if it is a member of a pool on another node. */
  readonly loads: SharedArrayBuffer;
  readonly custody: SharedArrayBuffer;
  /** Which questions of whom are open (asks.ts). */
  readonly openAsks: SharedArrayBuffer;
  readonly arena: SlabArena;
  readonly sight: SightMemory;
  readonly flightMessages: number;
  /** See ActorSpec. */
  readonly nice: number;
  /** By index. It changes when actors come and go at run time. */
  readonly places: ActorPlace[];
  readonly residents: readonly Resident[];
  /** Of each lane. */
  readonly laneWords: number;
  /** Set for the thread of the stand-ins. */
  readonly nodes?: Nodes | undefined;
  readonly node: NodeSettings;
};

/** Where an actor sends, as its module says: for the main thread to lay the lanes. */
export type Sending = {
  readonly from: number;
  /** Name of an actor, or of a service. */
  readonly actor: string;
  readonly branch?: string;
  /** It has questions: answers need a lane back. */
  readonly answers: boolean;
  /** It has deliveries. */
  readonly delivers?: boolean;
  /** `actor` is a service: it sends to whoever offers it, or offers it itself. */
  readonly service?: 'used' | 'offered';
};

/** One heartbeat. */
export type Beat = {
  /**
   * How long its event loop let others wait, as far as is known: the longest turn of its actors since the last beat, or
   * the way of the ping.
   */
  readonly lagMs: number;
  readonly heapBytes: number;
  readonly arrayBufferBytes: number;
  /** Actors that wait for room: on another actor, or on a slab (-1). */
  readonly suspended: readonly {
    readonly actor: number;
    readonly on: number;
    readonly forMs: number;
  }[];
  readonly openAsks: number;
};

/** An actor as it was between two of its steps. */
export type Inspection = {
  readonly path: string;
  readonly actor: string;
  readonly thread: number;
  readonly incarnation: number;
  /** By an operator: it takes no step. */
  readonly suspended: boolean;
  /** Passivated: it has no state until its next message. */
  readonly asleep: boolean;
  /** Messages that wait: its own (timers, answers that failed, io), and from each sender. */
  readonly own: number;
  readonly from: readonly { readonly path: string; readonly waiting: number }[];
  /** Written and not yet out, for want of room at the receiver. */
  readonly held: number;
  /** Put aside. */
  readonly stashed: number;
  readonly openAsks: number;
  /** Deliveries whose receivers have not confirmed them yet. */
  readonly unconfirmed: number;
  /** The newest messages, oldest first. */
  readonly messages: readonly {
    readonly atMs: number;
    readonly kind: string;
    readonly text: string;
  }[];
  /** Plain data without secrets: at most 2,000 values, six levels deep. */
  readonly state: unknown;
};

/** What the main thread calls on a thread, each call with a deadline. */
export type ThreadControl = {
  /** Imports the modules; returns what the actors say they send. */
  load(): Promise<readonly Sending[]>;
  /** The messages that each of these actors understands: to read what a dead thread had in hand. */
  protocols(actors: readonly number[]): readonly (readonly [number, Declaration])[];
  connect(links: readonly Link[], services: ServiceTable): void;
  /** Actors have come at run time: where they stand. */
  admit(places: readonly ActorPlace[]): void;
  /** Imports the modules of some that are to live here; as `load`. */
  lodge(residents: readonly Resident[]): Promise<readonly Sending[]>;
  /** Services that such actors offer. */
  serve(services: ServiceTable): void;
  /** An actor of another thread has laid a lane to one that lives here. */
  attach(link: Link): void;
  /**
   * These have ended for good. False when an actor here has yet to confirm a delivery of theirs: then nobody else may have
   * their places.
   */
  part(actors: readonly number[]): boolean;
  /** The messages of all actors that run on this node, for the thread of the stand-ins: it reaches the other nodes from then on. */
  spread(declarations: readonly (readonly [number, Declaration])[]): Promise<void>;
  /** Opens the io and starts the core of one actor. */
  open(actor: number): Promise<void>;
  /** Calls the core's drain; false when it has none. Its end is told by an 'ended' event. */
  drain(actor: number): boolean;
  /** Stops handling messages and closes the io; waits for that unless it is told not to. */
  close(actor: number, waits?: boolean): Promise<void>;
  /** Breaks a circle of suspended actors: what this one has told and asked becomes dead letters, its answers stay. */
  relieve(actor: number): number;
  /** `sentMs`: now, monotonic milliseconds. */
  ping(sentMs: number): Beat;
  /** Replaces the live traces that this thread feeds. */
  tap(specs: readonly TapSpec[]): void;
  /** OTP's sys verbs, between two steps. Throw for an actor that does not run here. */
  inspect(actor: number): Inspection;
  suspend(actor: number, suspended: boolean): void;
  /** A question of the program for an actor. Resolves to the answer. */
  ask(actor: number, message: Message, deadlineMs: number): Promise<ProgramOutcome>;
  /** The `n`th message that the program tells. Resolves when its step has begun. */
  tell(actor: number, message: Message, n: number): Promise<void>;
};

/** The calls of `T` from the other side. Our own type: comlink's needs the browser's. */
export type Remote<T> = {
  readonly [K in keyof T]: T[K] extends (...given: infer Given) => infer Answer
    ? (...given: Given) => Promise<Awaited<Answer>>
    : never;
};

/** A line as `fx.start` has it, and the whole path of the actor that was asked for. */
export type StartedLine = ChildOptions & { readonly under?: string };
export type StartedAt = Ok<string> | (Err<StartFailure> & { readonly reason: string });

/** What a thread calls on the main thread. */
export type MainControl = SystemView & {
  /** `path` is that of the actor that starts it, `of` the name of the actor whose address is wanted. */
  start(path: string, of: string, child: StartedLine): Promise<StartedAt>;
  /** Stops the line at this path. */
  stop(path: string): Promise<void>;
  /** A place for the actor that another node has started at this path, or why there is none (guests.ts). */
  seatGuest(node: string, path: string): Promise<Result<number, string>>;
  dismissGuest(place: number): Promise<void>;
  pool(module: string, task: string, argument: unknown): Promise<unknown>;
};

/**
 * What follows from a crash on its thread. restarts: the next incarnation begins at once, as its supervisor has granted;
 * waits: the actor is closed and the supervisor decides; ends: the whole thread ends.
 */
export type CrashOutcome = 'restarts' | 'waits' | 'ends';

/** What a thread tells the main thread; in order, and delivered even when the thread ends right after. */
export type ThreadEvent =
  | {
      readonly kind: 'crash';
      readonly crash: Crash;
      readonly outcome: CrashOutcome;
      readonly dump: Dump | undefined;
    }
  /** An actor did not start: what it had in hand. The failure itself is told otherwise. */
  | { readonly kind: 'dumped'; readonly crash: Crash; readonly dump: Dump | undefined }
  /** The incarnation that the thread began by itself serves. */
  | { readonly kind: 'restarted'; readonly actor: number }
  | { readonly kind: 'linked'; readonly link: Link }
  | {
      readonly kind: 'ended';
      readonly actor: number;
      readonly reason: 'normal' | 'halt';
      readonly text: string;
    }
  | {
      readonly kind: 'signal';
      readonly actor: number;
      readonly event: SystemEvent;
      readonly atMs: number;
    }
  | LogLine
  | { readonly kind: 'dead'; readonly letter: DeadLetter }
  /** A message that a live trace shows. */
  | { readonly kind: 'tapped'; readonly line: TapLine };
