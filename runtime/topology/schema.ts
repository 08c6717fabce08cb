/** The sections of a topology file and the lines of its supervision tree, without the actors' own settings. */
import { z } from 'zod';
import { ATTEMPTS_DEFAULT, PHASE_DEFAULT, SHUTDOWN_PHASES, STASH_DEFAULT } from '#runtime/spec.ts';
import { BACKOFF } from '#supervisors/backoff.ts';
import { nodesSection, word } from './nodes-section.ts';

// Settings are read once. To compile a parser for each schema first, as zod does, takes longer than it saves.
z.config({ jitless: true });

/** More actor threads than this are a mistake in the file, not a machine. */
export const THREADS_MAX = 64;

export const threads = z.strictObject({
  spares: z
    .int()
    .min(0)
    .max(8)
    .default(1)
    .describe('Standby threads that replace dead ones; 0 keeps none'),
  heapMb: z
    .int()
    .min(32)
    .max(65_536)
    .default(2048)
    .describe(
      'Heap limit of one thread, in MiB; a thread that exceeds it is terminated and its actors restart',
    ),
  offHeapMb: z
    .int()
    .min(16)
    .max(65_536)
    .default(1024)
    .describe('The same limit for the array buffers of one thread, which lie outside its heap'),
  silentMs: z
    .int()
    .min(10_000) // an embedded database is made in seconds, without a pause
    .max(600_000)
    .default(30_000)
    .describe(
      'A thread that does not respond for this long outside native code is assumed to be in an endless loop',
    ),
});

const shutdownPhase = z.strictObject({
  name: word.describe('Name of the phase, to which actors refer in `phase`'),
  deadlineMs: z.int().min(0).max(60_000).describe('How long the phase may take'),
});

export const nodeSection = z.strictObject({
  name: word.default('local').describe('Name of this node in logs and metrics'),
  dataDir: z
    .string()
    .min(1)
    .default('./data')
    .describe('Folder for all persistent data, relative to the working directory'),
  keyFile: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Private key that identifies this node to others; by default node.pem in the data folder',
    ),
  unreachableMs: z
    .int()
    .min(1000)
    .max(600_000)
    .default(10_000)
    .describe('Another node that is silent for this long is unreachable'),
  logLevel: z
    .enum(['debug', 'info', 'warn', 'error'])
    .default('info')
    .describe('Lowest level that is logged'),
  threads: threads
    .prefault({})
    .describe('Limits of each actor thread, and the number of standby threads'),
  shutdown: z
    .array(shutdownPhase)
    .min(1)
    .max(16)
    .default([...SHUTDOWN_PHASES])
    .describe('The phases in which actors finish their pending work at shutdown, in order'),
  trace: z
    .strictObject({
      carried: z.boolean().default(true).describe('Whether messages carry W3C trace context'),
      ratio: z
        .number()
        .min(0)
        .max(1)
        .default(0)
        .describe('Share of traces that are recorded; node runtime trace raises it temporarily'),
    })
    .prefault({})
    .describe('Tracing of messages'),
  otlp: z
    .strictObject({
      url: z
        .string()
        .regex(/^https?:\/\/[^\s@]+$/, 'expected http://host:4318, credentials in headersFile')
        .describe('OTLP/HTTP endpoint of a collector; /v1/traces and /v1/metrics are appended'),
      headersFile: z
        .string()
        .min(1)
        .optional()
        .describe('File with HTTP headers for the collector, one per line, as name: value'),
      intervalMs: z
        .int()
        .min(100)
        .max(3_600_000)
        .default(10_000)
        .describe('Interval between two exports'),
    })
    .optional()
    .describe('Exports recorded spans and all metrics to an OpenTelemetry collector'),
  flight: z
    .strictObject({
      messages: z
        .int()
        .min(0)
        .max(4096)
        .default(32)
        .describe('Recent messages of each actor that are kept for its crash report; 0 keeps none'),
    })
    .prefault({})
    .describe('The flight recorder of each actor'),
});

export const databaseSection = z.strictObject({
  url: z
    .string()
    .regex(/^(embedded$|postgres(ql)?:\/\/)/, 'expected embedded or postgres://user@host/database')
    .default('embedded')
    .describe('Either embedded, for PGlite in the data folder, or the postgres:// URL of a server'),
});

export const genesisSection = z.strictObject({
  create: z
    .boolean()
    .default(false)
    .describe(
      'Creates keys and a genesis file in the data folder at the first start; only for a single process',
    ),
  file: z.string().min(1).optional().describe('Genesis file, relative to the topology file'),
  sha256: z
    .string()
    .regex(/^[0-9a-f]{64}$/, 'expected 64 hexadecimal digits in lower case')
    .optional()
    .describe('Pinned SHA-256 of the genesis configuration'),
});

/** Sections that belong to the actor of the same name, which reads them as `config: $bus`. */
export const ACTOR_SECTIONS = ['bus', 'api'] as const;

export const intensity = z.strictObject({
  restarts: z
    .int()
    .min(0)
    .max(1000)
    .default(5)
    .describe('Restarts that are tolerated within the period'),
  periodS: z.number().positive().max(3600).default(10).describe('Length of that period'),
});

export const backoff = z.strictObject({
  firstMs: z
    .int()
    .min(0)
    .max(60_000)
    .default(BACKOFF.firstMs)
    .describe('Delay before the second restart in a row; the first is immediate'),
  mostMs: z
    .int()
    .min(0)
    .max(600_000)
    .default(BACKOFF.mostMs)
    .describe('Longest delay; each further restart doubles the delay up to this'),
  jitter: z
    .number()
    .min(0)
    .max(1)
    .default(BACKOFF.jitter)
    .describe('Random share by which a delay can be shorter or longer'),
  resetMs: z
    .int()
    .min(1)
    .max(3_600_000)
    .default(BACKOFF.resetMs)
    .describe('After this long without a restart, the next one is immediate again'),
});

const autoShutdown = z
  .enum(['never', 'any_significant', 'all_significant'])
  .default('any_significant')
  .describe(
    'The group shuts down when any, or all, of its significant children have exited by themselves',
  );

const restart = z.enum(['permanent', 'transient', 'temporary']);

export const strategy = z
  .enum(['one_for_one', 'one_for_all', 'rest_for_one'])
  .describe('Which siblings are restarted together with a child');

export const mailbox = z.strictObject({
  depth: z.int().min(16).max(65_536).default(4096).describe('Capacity of the mailbox, in messages'),
  onFull: z
    .enum(['backpressure', 'drop-new', 'fail'])
    .default('backpressure')
    .describe(
      'What happens to a sender when the mailbox is full: it waits, its message is dropped, or it fails',
    ),
  stash: z
    .int()
    .min(0)
    .max(65_536)
    .default(STASH_DEFAULT)
    .describe('Messages that the actor can set aside'),
  attempts: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(ATTEMPTS_DEFAULT)
    .describe(
      'How often in a row one message may crash the actor before it is discarded as poison',
    ),
});

/** Of a durable mailbox. */
export const kept = z.strictObject({
  topic: z
    .string()
    .regex(/^[\w.-]{1,249}$/, 'letters, digits and ._-, at most 249')
    .optional()
    .describe('Kafka topic that stores the messages; without it they are stored on disk'),
  maxMb: z
    .int()
    .min(1)
    .max(1_048_576)
    .default(1024)
    .describe('Size limit of the mailbox on disk, in MiB'),
});

const decider = z
  .string()
  .min(1)
  .optional()
  .describe(
    'Module whose default export decides what happens to a failed child, relative to the topology file',
  );

/** Members of a pool are named by their number: `scorer-1`. */
export const pool = z.strictObject({
  size: z.int().min(1).max(THREADS_MAX).describe('Number of members'),
  threads: z
    .int()
    .min(1)
    .max(THREADS_MAX)
    .optional()
    .describe('Threads that the members share; by default each has its own'),
  route: z
    .enum(['round-robin', 'least-loaded', 'consistent-hash', 'broadcast'])
    .default('round-robin')
    .describe(
      'How a message is routed: to the next member, to the least loaded one, by the field `by`, or to all',
    ),
  by: z
    .string()
    .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'expected the name of a field')
    .optional()
    .describe('The message field that holds the key for consistent-hash'),
  intensity: intensity
    .prefault({})
    .describe('Restart limit for all members together, above which the pool fails'),
  backoff: backoff.prefault({}).describe('Delays between restarts of its members'),
  decider,
});

const start = z
  .enum(['in-order', 'at-once', 'background'])
  .default('in-order')
  .describe(
    'When it starts: after all earlier children, at once, or in the background when all others run',
  );

const name = word.describe('Name in the tree, unique among its siblings');
const place = word
  .optional()
  .describe('The entry of `nodes` that runs it; by default the node of its parent');

export const actorLine = z.strictObject({
  name,
  actor: word.describe("The actor's folder under actors/"),
  at: place,
  config: z.unknown().optional().describe("The actor's own settings"),
  thread: z
    .string()
    .regex(
      /^[a-z][a-z0-9-]*$|^(\.[a-z][a-z0-9-]*)+$/,
      'expected own, the name of a sibling, or a dot and the path of an actor',
    )
    .default('own')
    .describe(
      'Either own, or the actor whose thread it shares: an earlier sibling, or .path of any earlier actor',
    ),
  restart: restart
    .default('permanent')
    .describe(
      'When it is restarted: always (permanent), after a crash (transient) or never (temporary)',
    ),
  shutdownMs: z
    .union([z.int().min(0).max(60_000), z.literal('brutal_kill')])
    .default(5000)
    .describe('The time to finish pending work at shutdown, up to 60000 ms, or brutal_kill'),
  mailbox: mailbox
    .prefault({})
    .describe('Capacity of the mailbox, and what happens when it is full'),
  durable: z
    .union([z.boolean(), kept])
    .transform((given) => (given === true ? kept.parse({}) : given))
    .optional()
    .describe(
      'Either true, to store deliveries on disk until they are handled, or a map with topic and maxMb',
    ),
  significant: z
    .boolean()
    .default(false)
    .describe(
      'Whether its exit counts for autoShutdown of its supervisor; not allowed for a permanent child',
    ),
  pool: pool
    .optional()
    .describe('Runs several instances of this actor behind one address, in their own group'),
  passivateMs: z
    .int()
    .min(100)
    .max(86_400_000)
    .optional()
    .describe(
      'After this idle time it discards its state, and starts afresh with its next message',
    ),
  start,
  phase: word
    .default(PHASE_DEFAULT)
    .describe('Shutdown phase in which it finishes its pending work; see node.shutdown'),
  nice: z
    .int()
    .min(-20)
    .max(19)
    .default(0)
    .describe(
      'Priority of its thread, from -20 (highest) to 19; negative values work only if the process may raise priorities',
    ),
});

const group = {
  at: place,
  strategy: strategy.default('one_for_one'),
  restart: restart
    .default('transient')
    .describe(
      'When it is restarted: always (permanent), after it has failed (transient) or never (temporary)',
    ),
  significant: z
    .boolean()
    .default(false)
    .describe('Whether its exit counts for autoShutdown of its own supervisor'),
  autoShutdown,
  backoff: backoff.prefault({}).describe('Delays between restarts of its children'),
  decider,
  start,
};

export const groupLine = z.strictObject({
  name,
  ...group,
  intensity: intensity.prefault({}).describe('Restart limit, above which the group itself fails'),
  children: z.array(z.unknown()).min(1).describe('The children of this group'),
});

export const useLine = z.strictObject({
  name,
  use: word.describe('Name of a template'),
  at: place,
  with: z
    .record(z.string(), z.unknown())
    .default({})
    .describe("Values for the template's $name variables"),
});

export const template = z.strictObject({
  ...group,
  intensity: intensity.prefault({}),
  with: z
    .record(z.string(), z.unknown())
    .default({})
    .describe("Default values for the template's variables"),
  children: z.array(z.unknown()).min(1),
});

export const superviseSection = z.strictObject({
  at: place,
  strategy: group.strategy,
  autoShutdown: group.autoShutdown,
  backoff: group.backoff,
  decider,
  intensity: intensity
    .prefault({})
    .describe('Restart limit, above which the node exits with code 1'),
  children: z.array(z.unknown()).min(1),
});

export const SECTIONS = {
  node: nodeSection,
  nodes: nodesSection,
  database: databaseSection,
  genesis: genesisSection,
} as const;

export const SECTION_NAMES: readonly string[] = [
  'node',
  'nodes',
  'bus',
  'database',
  'genesis',
  'api',
  'templates',
  'supervise',
];
