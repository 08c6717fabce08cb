/** The lines of a topology's supervision tree, without the actors' own settings. */
import { z } from 'zod';
import { TOPIC_NAME, TOPIC_NAME_RULE } from '#runtime/bus/kafka/access.ts';
import { ATTEMPTS_DEFAULT, PHASE_DEFAULT, STASH_DEFAULT } from '#runtime/spec.ts';
import { BACKOFF } from '#supervisors/backoff.ts';
import { word } from './nodes-section.ts';
import { THREADS_MAX } from './sections.ts';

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

/** The settings of a durable mailbox. */
export const kept = z.strictObject({
  topic: z
    .string()
    .regex(TOPIC_NAME, TOPIC_NAME_RULE)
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

const concurrency = z
  .int()
  .min(1)
  .max(1024)
  .optional()
  .describe('How many of its children may restart, drain or close at a time; by default one');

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
  concurrency,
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
  concurrency,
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
