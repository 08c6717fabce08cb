/**
 * The specification of a system, which the topology loader makes and `startSystem` runs. Templates
 * have been expanded and settings validated. All of it is plain data, so that it can be sent to
 * threads.
 */
import type { Backoff } from '#supervisors/backoff.ts';
import type { AutoShutdown } from '#supervisors/tree.ts';
import type { Brokers, Durable, Keeping } from './durable/keeping.ts';
import type { RecordIntervention } from './intervention.ts';
import type { NodeSettings } from './system-view.ts';

/** OTP's restart types: always, only after an abnormal end, never. */
export type RestartType = 'permanent' | 'transient' | 'temporary';
/** OTP's strategies. */
export type Strategy = 'one_for_one' | 'one_for_all' | 'rest_for_one';
/**
 * When a child begins at the first start of its system. `in-order`: when all children before it are
 * running, as in OTP. `at-once`: it waits for none of its siblings. `background`: when all others
 * are running, and nobody waits for it. Under `rest_for_one` and `one_for_all` siblings depend on
 * those before them, so they always begin in order.
 */
export type Start = 'in-order' | 'at-once' | 'background';
/** What happens when a mailbox is full: the sender waits, the message is dropped, or it fails. */
export type OnFull = 'backpressure' | 'drop-new' | 'fail';

/** The limit on proxies: children of all other nodes together whose addresses have arrived here. */
export const PROXIES_MAX = 2048;

export type ActorSpec = {
  readonly kind: 'actor';
  /** Unique among its siblings; the last part of its path. */
  readonly name: string;
  /** Name of the actor module, and the name under which addresses find it. */
  readonly actor: string;
  /** URL (file:) of the module whose default export is the actor. */
  readonly module: string;
  /** Already validated by the actor's own schema; plain data. */
  readonly config: unknown;
  /** The settings have not been validated. The thread that loads the module does it. */
  readonly rawConfig?: true;
  /**
   * `own`, or the actor whose thread it shares: an earlier sibling by its name, or any earlier
   * actor as `.path`.
   */
  readonly thread: string;
  readonly restart: RestartType;
  /** How long draining and closing its io may take. `brutal_kill` waits for neither. */
  readonly shutdownMs: number | 'brutal_kill';
  /**
   * `depth`: messages that may wait, of all senders together, 1..65,536. `stash`: messages that the actor may put aside (default
   * 1,024). `attempts`: how many times in a row one message may crash the actor before it is given up as poison (default 2).
   */
  readonly mailbox: {
    readonly depth: number;
    readonly onFull: OnFull;
    readonly stash?: number;
    readonly attempts?: number;
  };
  /**
   * Its end counts for the auto-shutdown of its supervisor. A permanent child is always restarted
   * and never counts.
   */
  readonly significant?: boolean;
  /**
   * After this long without a message, the actor drops its state and closes its io until the next message. If absent, the actor never
   * passivates.
   */
  readonly passivateMs?: number;
  /** The phase of the shutdown in which it drains (default `flows`). */
  readonly phase?: string;
  /** Default `in-order`. */
  readonly start?: Start;
  /**
   * Priority of its thread as in nice(1), -20..19 (default 0). Where actors share a thread, the
   * lowest value counts. See native/processor.ts.
   */
  readonly nice?: number;
  /** The other node on which it runs. Here it has a stand-in. */
  readonly at?: string;
  /** Deliveries to this actor survive the end of both sender and receiver. */
  readonly durable?: Durable;
  /** Path of the keeper: the actor that stores these deliveries until they are confirmed. */
  readonly keeper?: string;
  /** Set if this actor is a keeper. Its `module` is then that of the actor whose mailbox it stores. */
  readonly keeps?: Keeping;
};

/**
 * Which member of a pool gets a message: the next one, the one for the value of a field, or all of
 * them.
 */
export type PoolRouting = {
  readonly route: 'round-robin' | 'least-loaded' | 'consistent-hash' | 'broadcast';
  /** The field that holds the key, for consistent-hash. */
  readonly by?: string;
};

/** One phase of a coordinated shutdown: its actors drain in start order. */
export type ShutdownPhase = { readonly name: string; readonly deadlineMs: number };

export type Intensity = { readonly restarts: number; readonly periodS: number };

export type SupervisorSpec = {
  readonly kind: 'supervisor';
  /** Unique among its siblings; the root's name is not part of a path. */
  readonly name: string;
  readonly strategy: Strategy;
  readonly intensity: Intensity;
  /**
   * `transient` (default): the supervisor is started again after it gave up, and not after it shut
   * down.
   */
  readonly restart?: RestartType;
  readonly significant?: boolean;
  /** When it shuts down because its significant children have ended (default any_significant). */
  readonly autoShutdown?: AutoShutdown;
  /** How long restarts are delayed (default: supervisors/backoff.ts). */
  readonly backoff?: Backoff;
  /** How many of its children may restart, drain or close at a time (default 1). */
  readonly concurrency?: number | undefined;
  /** Default `in-order`. */
  readonly start?: Start;
  readonly children: readonly ChildSpec[];
  /** The node on which its children run, unless they say otherwise. */
  readonly at?: string;
  /** URL of a module whose default export says what becomes of a child that failed (system/deciders.ts). */
  readonly decider?: string;
  /** The runtime has added this group for its own actors, so the decider of its parent is not asked about it. */
  readonly isInternal?: true;
  /** The children are the members of a pool, and one address stands for all of them. */
  readonly pool?: PoolRouting;
};

export type ChildSpec = ActorSpec | SupervisorSpec;

/** Sizes of the memory that threads share. LANE_DEFAULTS and SLAB_DEFAULTS have the defaults. */
export type LaneSettings = {
  /** 32-bit words of one lane, a power of two. */
  readonly words: number;
};
export type SlabSettings = {
  readonly count: number;
  /** Bytes of one slab, a multiple of 4,096. */
  readonly bytes: number;
  /** Further slabs for when the others are taken, for one message to each actor. By default twice `count`, and at most 512. */
  readonly reserve?: number;
};

/** A setting that is in force, for display. */
export type Setting = { readonly path: string; readonly value: unknown; readonly source: string };

/** Which trace data messages carry, and how much of it is recorded. */
export type TraceSettings = {
  /** False: messages carry no trace context. */
  readonly carried: boolean;
  /** Share of the traces that are recorded, 0..1. */
  readonly ratio: number;
};

/** The OpenTelemetry collector that gets spans and metrics. */
export type OtlpSettings = {
  /** Base URL. `/v1/traces` and `/v1/metrics` are appended. */
  readonly url: string;
  /**
   * A file with one HTTP header on each line, as `name: value`. It keeps tokens out of the
   * topology.
   */
  readonly headersFile?: string | undefined;
  /** Time between two exports (default 10,000). */
  readonly intervalMs?: number | undefined;
};

export const OTLP_INTERVAL_MS = 10_000;

/** The nodes over which a tree is spread. They know each other by their keys; nobody else is let in. */
export type Nodes = {
  /** The name of this node. */
  readonly me: string;
  /** PEM file with its private key (Ed25519). */
  readonly keyFile: string;
  /** A node that is silent for this long counts as unreachable. */
  readonly unreachableMs: number;
  readonly all: readonly {
    readonly name: string;
    /** Multiaddr at which the others reach it, `/ip4/10.0.0.2/tcp/7400`. */
    readonly address: string;
    /** The address to listen on, if it differs from `address`. */
    readonly listen?: string | undefined;
    /** Its public key, 64 hexadecimal digits. */
    readonly key: string;
  }[];
};

export type SystemSpec = {
  readonly root: SupervisorSpec;
  /** Set where the tree has stand-ins for actors of other nodes. */
  readonly nodes?: Nodes;
  /** The brokers of durable mailboxes that have a topic. */
  readonly kafka?: Brokers | undefined;
  readonly node: NodeSettings;
  readonly lanes?: LaneSettings;
  readonly slabs?: SlabSettings;
  /** How long a thread may spin while it waits for its next message; 0: it sleeps at once. */
  readonly spinUs?: number;
  /**
   * A thread that does not answer for so long is treated as crashed, unless it is in native code
   * (default 30,000).
   */
  readonly silentMs?: number;
  /**
   * Heap of one thread. Above it the thread ends (ERR_WORKER_OUT_OF_MEMORY) and its actors are
   * restarted.
   */
  readonly memoryMb?: number;
  /**
   * Memory of one thread's ArrayBuffers, which are not part of its heap. Above it the thread ends
   * and its actors are restarted.
   */
  readonly offHeapMb?: number;
  /**
   * Threads that wait to replace a dead one. With a number, that many have loaded all but background actors; 0 for none. Without one
   * there is a single thread that has loaded no actor yet: it costs some 20 MiB and saves a restart the start of a thread.
   */
  readonly spares?: number;
  /**
   * What `startSystem` waits for: every actor (`all`, default), or all that do not start in the
   * background (`foreground`).
   */
  readonly waitsFor?: 'all' | 'foreground';
  /**
   * Folder for compiled code, 0700. Threads that find their code there start in a third of the
   * time.
   */
  readonly codeCache?: string;
  /**
   * Identifies the code of all modules, and changes when any of it does. The default is the bundle's identifier if all modules are in
   * the bundle. Otherwise there is no default, because changes cannot be detected.
   */
  readonly build?: string;
  /** The phases of the shutdown in order. See SHUTDOWN_PHASES. */
  readonly shutdown?: readonly ShutdownPhase[];
  /**
   * How long the shutdown waits for the actors to become idle, before each phase but `sources` and after the last (default 0). This
   * time is added to that of the phases.
   */
  readonly settleMs?: number;
  /** Seed for the random part of restart delays. */
  readonly seed?: number;
  /** Default: messages carry a trace context, and nothing is recorded. */
  readonly trace?: TraceSettings;
  /** Messages that the flight recorder keeps for each actor (default 32; 0 for none). */
  readonly flightMessages?: number;
  /** An OpenTelemetry collector that gets spans and metrics. */
  readonly otlp?: OtlpSettings | undefined;
  /** The settings that the console shows. */
  readonly settings?: readonly Setting[];
  /** Whether a control socket is served in dataDir (default true). */
  readonly controlSocket?: boolean;
  /** Records the operations requested over the control socket. It must not throw. */
  readonly record?: RecordIntervention | undefined;
};

export const STASH_DEFAULT = 1024;
export const ATTEMPTS_DEFAULT = 2;

/**
 * The default phases: first the actors that begin work, then those that pass it on, then those that
 * store it. A phase has its own time and what the phases before it have not used.
 */
export const SHUTDOWN_PHASES: readonly ShutdownPhase[] = [
  { name: 'sources', deadlineMs: 1000 },
  { name: 'flows', deadlineMs: 4000 },
  { name: 'sinks', deadlineMs: 1000 },
];
export const PHASE_DEFAULT = 'flows';

export const FLIGHT_MESSAGES = 32;
export const LANE_DEFAULTS: LaneSettings = { words: 1 << 17 };
export const SLAB_DEFAULTS: SlabSettings = { count: 256, bytes: 512 * 1024 };
export const TRACE_DEFAULTS: TraceSettings = { carried: true, ratio: 0 };

/** The settings that limit the size of a message. */
export type Sizes = { readonly [K in 'lanes' | 'slabs']?: SystemSpec[K] | undefined };
