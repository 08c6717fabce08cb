/** The calls and events between the main thread and an actor thread, which bypass the lanes. Types only. */
import type { Declaration } from '#native/lanes/fields.ts';
import type { SlabArena } from '#native/lanes/slab.ts';
import type { Err, Ok, Result } from '#proto/result.ts';
import type { NodeSettings, SystemEvent, SystemView } from '../actor.ts';
import type { ChildOptions } from '../child-options.ts';
import type { Keeping } from '../durable/keeping.ts';
import type { ErrorCodes } from '../error-codes.ts';
import type { Crash, DeadLetter, LogLine } from '../events.ts';
import type { Dump } from '../flight/report.ts';
import type { StartFailure } from '../outcomes.ts';
import type { Nodes, OnFull } from '../spec.ts';
import type { SightMemory } from '../trace/sight.ts';
import type { TapLine, TapSpec } from '../trace/tap.ts';
import type { ActorPlace } from './directory.ts';

/** A lane from one actor to another; `depthMax` and `onFull` are the receiver's. */
export type Link = {
  readonly from: number;
  readonly to: number;
  /** Set for a lane that an actor has created. It distinguishes the lane from those of earlier actors in the same places. */
  readonly id?: number | undefined;
  readonly memory: SharedArrayBuffer;
  /** Only answers travel here: nothing else may be sent. */
  readonly answersOnly: boolean;
  readonly depthMax: number;
  readonly onFull: OnFull;
  /**
   * Records which deliveries on this lane are confirmed (confirmations.ts). An answers-only lane has it too, because its receiver may
   * read the first delivery before it learns that the lane has been upgraded.
   */
  readonly confirmed?: SharedArrayBuffer;
};

/** Lists which actors may register under which services. `memory` has one 32-bit word for each entry of `offers`. */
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
  /** How many times one message may crash the actor. */
  readonly attempts: number;
  /** Undefined if the actor never passivates. */
  readonly passivateMs: number | undefined;
  /** Set if this actor stores the durable mailbox of the actor that `module` exports. */
  readonly keeps?: Keeping | undefined;
  /** The actor's message layouts on its first thread, which its module must still have. */
  readonly layouts?: string | undefined;
};

/** What a thread has found in the module of an actor. */
export type Protocol = {
  readonly index: number;
  /** The name of the actor's own address. */
  readonly address: string;
  readonly declaration: Declaration;
  /** See `layoutsOf` (sendings.ts). */
  readonly layouts: string;
  /** The names of the settings that its `sends` reads. Empty for raw settings, all of which count (known-sendings.ts). */
  readonly sendsBy: readonly string[];
};

/** The sendings of all actors of a tree, and for each actor the names of the settings from which they were computed. */
export type DeclaredSends = {
  readonly sendings: readonly Sending[];
  readonly sendsBy: readonly (readonly string[])[];
};

/** Four random 32-bit words. */
export type Seed = readonly [number, number, number, number];

/** Everything that a thread receives when it starts. */
export type ThreadSetup = {
  readonly thread: number;
  /** The seed of the thread's random numbers, which are used for trace ids. */
  readonly seed: Seed;
  readonly cores: number;
  readonly spinUs: number;
  readonly wakers: SharedArrayBuffer;
  readonly register: SharedArrayBuffer;
  readonly hands: SharedArrayBuffer;
  /** One 32-bit word per actor. For a pool member on another node, it holds the number of messages still to be handled. */
  readonly loads: SharedArrayBuffer;
  readonly custody: SharedArrayBuffer;
  /** The open questions of each actor (asks.ts). */
  readonly openAsks: SharedArrayBuffer;
  readonly arena: SlabArena;
  readonly sight: SightMemory;
  readonly flightMessages: number;
  readonly offHeapMb?: number | undefined;
  readonly memoryMb?: number | undefined;
  /** See ActorSpec. */
  readonly nice: number;
  /** By index. It changes when actors come and go at run time. */
  readonly places: ActorPlace[];
  readonly residents: readonly Resident[];
  /** The size of each lane in 32-bit words. */
  readonly laneWords: number;
  /** Used by the thread of the stand-ins. */
  readonly nodes?: Nodes | undefined;
  readonly node: NodeSettings;
};

/** A destination that an actor's module declares. The main thread creates the lanes from these. */
export type Sending = {
  readonly from: number;
  /** Name of an actor, or of a service. */
  readonly actor: string;
  readonly branch?: string;
  /** The kinds of messages of an actor's address. */
  readonly kinds?: readonly string[];
  /** The fields of each of them, as `shapesOf` (sendings.ts) describes them. */
  readonly shapes?: readonly string[] | undefined;
  /** True if the protocol has questions, whose answers need a return lane. */
  readonly answers: boolean;
  /** True if the protocol has deliveries. */
  readonly delivers?: boolean;
  /** Set if `actor` names a service, which the sender either uses or offers. */
  readonly service?: 'used' | 'offered';
};

/** One heartbeat. */
export type Beat = {
  /**
   * The known lag of the thread's event loop: the longest turn of its actors since the last beat, or the time that the ping took to
   * arrive, whichever is longer.
   */
  readonly lagMs: number;
  readonly heapBytes: number;
  readonly arrayBufferBytes: number;
  /** The copies of outgoing messages among them, which have a limit of their own (mailbox/snapshots.ts). */
  readonly copiedBytes?: number;
  /** Actors that wait for room: on another actor, or on a slab (-1). */
  readonly suspended: readonly {
    readonly actor: number;
    readonly on: number;
    readonly forMs: number;
  }[];
  readonly openAsks: number;
};

/** Why an actor is not idle. `lifecycle` means that it starts, restarts or stops, or waits for a child that does. */
export type BusyReason =
  | 'messages'
  | 'backpressure'
  | 'ask'
  | 'delivery'
  | 'stash'
  | 'lifecycle'
  | `io ${string}`;
/** `steps` counts those of this incarnation, except for timers. */
export type Activity = { readonly steps: number; readonly reason: BusyReason | undefined };

/** An actor as it was between two of its steps. */
export type Inspection = {
  readonly path: string;
  readonly actor: string;
  /** The other node on which the actor runs. Everything else then describes its stand-in on this node. */
  readonly at?: string;
  readonly thread: number;
  readonly incarnation: number;
  /** True if an operator has suspended the actor, so that it takes no step. */
  readonly suspended: boolean;
  /** Passivated: it has no state until its next message. */
  readonly asleep: boolean;
  /** Messages that wait: its own (timers, answers that failed, io), and from each sender. */
  readonly own: number;
  readonly from: readonly { readonly path: string; readonly waiting: number }[];
  /** Outgoing messages that wait for room at the receiver. */
  readonly held: number;
  /** The number of stashed messages. */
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
  /** Imports the modules, and returns the sendings that the actors declare. */
  load(): Promise<readonly Sending[]>;
  /** Returns the protocols of these actors, which are needed to decode the message that a dead thread was handling. */
  protocols(actors: readonly number[]): readonly Protocol[];
  connect(links: readonly Link[], services: ServiceTable): void;
  /** Updates the places of actors that were added or removed at run time. */
  admit(places: readonly ActorPlace[]): void;
  /** Sends the event `echo`, which arrives after all events that the thread has sent before. */
  echo(): void;
  /** Like `load`, for actors that are added to this thread at run time. */
  lodge(residents: readonly Resident[]): Promise<readonly Sending[]>;
  /** Updates the service table with the offers of actors added at run time. */
  serve(services: ServiceTable): void;
  /** Attaches a lane that an actor has created to its receiver on this thread. */
  attach(link: Link): void;
  /**
   * Forgets actors that have ended permanently. Returns false if one of them is still opening or closing, or if an actor here has
   * yet to confirm a delivery from one of them. Their places must not be reused then.
   */
  part(actors: readonly number[]): boolean;
  /** Gives the thread of the stand-ins the protocols of this node's actors and proxies. The thread then connects to the other nodes. */
  spread(declarations: readonly (readonly [number, Declaration])[]): Promise<void>;
  /** Tells the other nodes who has long waited for whom here. Returns a deadlock between nodes that this one has to break. */
  circle(blocked: ReadonlyMap<number, number>): Circle | undefined;
  /** Opens the io and starts the core of one actor. `start` is the number of this start (`Member.starts`). */
  open(actor: number, start?: number): Promise<void>;
  /** Calls the core's drain, or returns false if it has none. An 'ended' event reports the end of the drain. */
  drain(actor: number): Promise<boolean>;
  /** Stops handling messages and closes the io. Waits for the io to close unless `waits` is false. */
  close(actor: number, waits?: boolean): Promise<void>;
  /** Breaks a deadlock: this actor's blocked tells and asks become dead letters, and its answers are kept. */
  relieve(actor: number): number;
  /** `sentMs` is the time of the call in monotonic milliseconds. */
  ping(sentMs: number): Beat | Promise<Beat>;
  /** What each actor is busy with, by its place. */
  activity(): ReadonlyMap<number, Activity>;
  /** Replaces the live traces that this thread feeds. */
  tap(specs: readonly TapSpec[]): void;
  /** OTP's sys verbs, between two steps. Throw for an actor that does not run here. */
  inspect(actor: number): Inspection;
  suspend(actor: number, suspended: boolean): void;
};

/** The methods of `T` as another thread calls them. Comlink's own type is not used, because it needs the DOM types. */
export type Remote<T> = {
  readonly [K in keyof T]: T[K] extends (...given: infer Given) => infer Answer
    ? (...given: Given) => Promise<Awaited<Answer>>
    : never;
};

/** The name and the kinds of messages of the actor whose address a start returns. */
export type Wanted = Pick<Sending, 'shapes'> & {
  readonly name: string;
  readonly kinds: readonly string[];
};
/** A child as passed to `fx.start`. On success, `StartedAt` holds the child's full path. */
export type StartedLine = ChildOptions & { readonly under?: string };
export type StartedAt = Ok<string> | (Err<StartFailure> & { readonly reason: string });

/** The address by which this node sends to another node's child, and that child's mailbox settings. */
export type Proxied = {
  readonly name: string;
  readonly declaration: Declaration;
  readonly mailbox: NonNullable<ActorPlace['mailbox']>;
};

/** What the network thread calls on the main thread (guests.ts). */
export type GuestControl = {
  /** A place for the actor that another node has started at this path, or why there is none. With `proxy`, it can be sent to. */
  seatGuest(node: string, path: string, proxy?: Proxied): Promise<Result<number, string>>;
  dismissGuest(place: number): Promise<void>;
  /** The messages of a local actor. Undefined until its module has been loaded. */
  declarationOf(actor: number): Promise<Declaration | undefined>;
  /** Resolves when the events that this thread has sent so far have been handled. */
  eventsRead(thread: number): Promise<void>;
};

/** What a thread calls on the main thread. */
export type MainControl = SystemView &
  GuestControl & {
    /** `path` is the path of the calling actor. */
    start(path: string, of: Wanted, child: StartedLine): Promise<StartedAt>;
    /** Stops the child at this path. */
    stop(path: string): Promise<void>;
    pool(module: string, task: string, argument: unknown): Promise<unknown>;
  };

/**
 * What follows from a crash on its thread. restarts: the next incarnation begins at once, as its supervisor has granted;
 * waits: the actor is closed and the supervisor decides; ends: the whole thread ends.
 */
export type CrashOutcome = 'restarts' | 'waits' | 'ends';

/** Events that a thread sends to the main thread. They arrive in order, even if the thread ends right afterwards. */
export type ThreadEvent =
  | {
      readonly kind: 'crash';
      readonly crash: Crash;
      readonly outcome: CrashOutcome;
      /** The latest start of the actor that the thread had begun when this happened. */
      readonly start?: number | undefined;
      readonly dump: Dump | undefined;
    }
  /** The crash dump of an actor that failed to start. The failure itself is reported separately. */
  | { readonly kind: 'dumped'; readonly crash: Crash; readonly dump: Dump | undefined }
  /** The incarnation that the thread started by itself is running. */
  | { readonly kind: 'restarted'; readonly actor: number; readonly start?: number | undefined }
  | { readonly kind: 'linked'; readonly link: Link }
  | { readonly kind: 'echo' }
  | {
      readonly kind: 'ended';
      readonly actor: number;
      readonly reason: 'normal' | 'halt';
      readonly start?: number | undefined;
      readonly text: string;
    }
  | {
      readonly kind: 'signal';
      readonly actor: number;
      readonly event: SystemEvent;
      readonly atMs: number;
    }
  | (LogLine & { readonly codes?: ErrorCodes })
  | { readonly kind: 'dead'; readonly letter: DeadLetter }
  /** A message that a live trace shows. */
  | { readonly kind: 'tapped'; readonly line: TapLine };

/** Actors that wait for each other, and the local one whose messages are dropped to end that. */
export type Circle = { readonly first: number; readonly paths: readonly string[] };

/** A thread's interface to the main thread. */
export type Outside = {
  readonly main: MainControl;
  readonly post: (event: ThreadEvent) => void;
  readonly exit: () => void;
  /** Collects the garbage of a real thread, and then calls `measure`. */
  readonly afterCollecting?: (measure: () => Beat) => Promise<Beat>;
};
