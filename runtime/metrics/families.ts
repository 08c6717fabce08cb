/**
 * All metrics of a snapshot with their names. Prometheus and OpenTelemetry collectors get the same
 * ones.
 */
import type { DeadReason } from '../events.ts';
import { type Family, type Kind, type Labels, type Point, single } from './family.ts';
import type { ActorNumbers, MetricsSnapshot } from './numbers.ts';

type Column<T> = readonly [
  kind: 'counter' | 'gauge',
  name: string,
  help: string,
  read: (one: T) => number,
];

const OF_ACTOR: readonly Column<ActorNumbers>[] = [
  ['counter', 'messages', 'Messages that the actor has handled.', (a) => a.messages],
  ['counter', 'restarts', 'Restarts of the actor.', (a) => a.restarts],
  ['gauge', 'up', '1 while the actor runs.', (a) => (a.state === 'running' ? 1 : 0)],
  ['gauge', 'suspended', '1 while an operator suspends it.', (a) => (a.suspended ? 1 : 0)],
  ['gauge', 'mailbox_depth', 'Messages that wait in its mailbox.', (a) => a.depth],
  ['gauge', 'mailbox_depth_max', 'Most messages that have waited there.', (a) => a.depthMax],
];

const OF_THREAD: readonly Column<MetricsSnapshot['threads'][number]>[] = [
  ['gauge', 'lag_seconds', 'Longest delay of its timers in a minute.', (t) => t.lagMs / 1000],
  ['gauge', 'heap_bytes', 'Heap of the thread.', (t) => t.heapBytes],
  ['gauge', 'array_buffers_bytes', 'Its array buffers, off the heap.', (t) => t.arrayBufferBytes],
  ['gauge', 'open_asks', 'Questions of its actors without an answer yet.', (t) => t.openAsks],
];

const table = <T>(
  whose: string,
  columns: readonly Column<T>[],
  rows: readonly T[],
  labels: (row: T) => Labels,
): Family[] =>
  columns.map(([kind, name, help, read]) => ({
    name: ['cybermesh', whose, name],
    kind,
    help,
    points: rows.map((row) => ({ labels: labels(row), value: read(row) })),
  }));

const ofPath = ({ path }: ActorNumbers): Labels => ({ actor: path });

/** How long an actor has been waiting for room in a mailbox or for a slab. */
const waiting = ({ actors, threads }: MetricsSnapshot): Family => {
  const waits = new Map(threads.flatMap((t) => t.suspended.map((s) => [s.actor, s.forMs])));
  return {
    name: ['cybermesh', 'actor', 'waiting_for_room_seconds'],
    kind: 'gauge',
    help: 'How long the actor has waited for room in a mailbox or slab; 0: it does not.',
    points: actors.map((a) => ({ labels: ofPath(a), value: (waits.get(a.index) ?? 0) / 1000 })),
  };
};

const handling = (actors: readonly ActorNumbers[]): Family => ({
  name: ['cybermesh', 'actor', 'handling_seconds'],
  kind: 'histogram',
  help: 'Time that the actor took for a message.',
  points: actors.flatMap((a) =>
    a.handling === undefined ? [] : [{ labels: ofPath(a), value: a.handling }],
  ),
});

/** Metrics that the actors emit themselves, under their own names. */
const ofCores = (actors: readonly ActorNumbers[]): Family[] => {
  const families = new Map<string, Family & { readonly points: Point[] }>();
  for (const { actor, path, counters, gauges, distributions } of actors) {
    const put = (kind: Kind, values: { readonly [name: string]: Point['value'] }): void => {
      for (const [given, value] of Object.entries(values)) {
        const key = `${kind} ${actor} ${given}`;
        const help = `${given.replaceAll('_', ' ')}, as ${actor} counts it.`;
        const known = families.get(key);
        const family = known ?? { name: ['cybermesh', actor, given], kind, help, points: [] };
        if (known === undefined) families.set(key, family);
        family.points.push({ labels: { actor: path }, value });
      }
    };
    put('counter', counters);
    put('gauge', gauges);
    put('histogram', distributions);
  }
  return [...families.values()];
};

/** Every reason is exported as 0 from the start, so that an alert can detect the first dead letter. */
const NO_DEAD_LETTERS: { readonly [reason in DeadReason]: 0 } = {
  'no-such-actor': 0,
  'actor-stopped': 0,
  'mailbox-full': 0,
  'dropped-new': 0,
  'stale-reply': 0,
  expired: 0,
  cancelled: 0,
  'stash-full': 0,
  undecodable: 0,
  poison: 0,
};

export const familiesOf = (snapshot: MetricsSnapshot): readonly Family[] => {
  const { actors, threads, deadLetters, sparesReady, slabsFree, runtime } = snapshot;
  const byReason = Object.entries({ ...NO_DEAD_LETTERS, ...deadLetters.byReason });
  const all: readonly Family[] = [
    ...table('actor', OF_ACTOR, actors, ofPath),
    waiting(snapshot),
    handling(actors),
    ...table('thread', OF_THREAD, threads, ({ thread }) => ({ thread: String(thread) })),
    single('gauge', 'spare_threads_ready', 'Threads that could replace a dead one.', sparesReady),
    single('gauge', 'slabs_free', 'Slabs of shared memory that nobody holds.', slabsFree),
    {
      name: ['cybermesh', 'dead_letters'],
      kind: 'counter',
      help: 'Messages that reached nobody.',
      points: byReason.map(([reason, value]) => ({ labels: { reason }, value })),
    },
    ...runtime,
    // These come last, so that the runtime's metrics keep their names if an actor's are the same.
    ...ofCores(actors),
  ];
  return all.filter(({ points }) => points.length > 0);
};
