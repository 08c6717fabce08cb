/**
 * The numbers of a running system. They are read from shared memory, so a thread that hangs is
 * included.
 */
import type { Figure, TreeNode } from '../actor.ts';
import type { DeadLetters } from '../events.ts';
import { programPath } from '../remote/spread.ts';
import type { SupervisorSpec } from '../spec.ts';
import { joinPath } from '../system/directory.ts';
import type { Member } from '../system/member.ts';
import type { Population } from '../system/population.ts';
import type { Facts } from '../system/record.ts';
import type { Beat } from '../system/thread.ts';
import type { Family } from './family.ts';
import {
  type Counts,
  type Distribution,
  givenName,
  OF_RUNTIME,
  readCounts,
  readMetrics,
} from './metrics.ts';
import type { Snapshot } from './snapshot.ts';

export type ActorNumbers = {
  readonly path: string;
  readonly actor: string;
  readonly thread: number;
  readonly state: Member['state'];
  readonly restarts: number;
  readonly messages: number;
  readonly depth: number;
  readonly depthMax: number;
  /** Its place, by which the heartbeats of threads refer to it. */
  readonly index: number;
  /** Set if it was started at run time: the Unix milliseconds since which it counts. */
  readonly sinceMs?: number;
  /** An operator has suspended it. */
  readonly suspended: boolean;
  /** Distribution of the seconds that a message takes. */
  readonly handling: Distribution | undefined;
  /** As the actor emitted them, without prefix. */
  readonly counters: { readonly [name: string]: number };
  readonly gauges: { readonly [name: string]: number };
  readonly distributions: { readonly [name: string]: Distribution };
  readonly deadLetters: { readonly [reason: string]: number };
};

export type MetricsSnapshot = {
  readonly actors: readonly ActorNumbers[];
  /** The last heartbeat of each thread. */
  readonly threads: readonly (Beat & { readonly thread: number })[];
  readonly deadLetters: DeadLetters;
  /** Spare threads that could replace a dead one now. */
  readonly sparesReady: number;
  /** Slabs that are free. */
  readonly slabsFree: number;
  /** What the runtime counts about itself. */
  readonly runtime: readonly Family[];
};

const DEAD = 'dead_letters:';

const without = <T>(record: { readonly [name: string]: T }): { [name: string]: T } =>
  Object.fromEntries(
    Object.entries(record)
      .filter(([name]) => !OF_RUNTIME.has(name) && !name.startsWith(DEAD))
      .map(([name, value]) => [givenName(name), value]),
  );

/** The stand-in of a remote actor runs all the time, so its state says nothing about that actor. */
const shownState = (population: Population, member: Member): Member['state'] => {
  if (population.isAway(member)) return 'starting';
  return member.place.at !== undefined && population.isGone(member) ? 'stopped' : member.state;
};

/** The figures that the tree shows for an actor. They need no distributions. */
const standingOf = (population: Population, member: Member, { counters, gauges }: Counts) => {
  const depth = population.depth(member);
  return {
    path: member.place.path,
    actor: member.place.actor,
    thread: member.place.thread,
    state: shownState(population, member),
    restarts: member.restarts,
    messages: counters.messages ?? 0,
    depth,
    depthMax: Math.max(depth, gauges.mailbox_depth_max ?? 0),
    suspended: member.state === 'running' && gauges.suspended === 1,
    gauges: without(gauges),
  };
};

export const numbersOf = (population: Population, member: Member): ActorNumbers => {
  const read = readMetrics(member.metrics);
  const { counters, distributions } = read;
  const dead = Object.entries(counters).filter(([name]) => name.startsWith(DEAD));
  return {
    ...standingOf(population, member, read),
    index: member.place.index,
    ...(member.sinceMs === undefined ? {} : { sinceMs: member.sinceMs }),
    handling: distributions.handling_seconds,
    counters: without(counters),
    distributions: without(distributions),
    deadLetters: Object.fromEntries(dead.map(([name, n]) => [name.slice(DEAD.length), n])),
  };
};

/** Counters and gauges of these names, and `restarts`. */
export const figuresOf = (
  members: readonly Member[],
  names: readonly string[],
): readonly Figure[] =>
  members.flatMap(({ place: { path, actor }, metrics, restarts }) => {
    const { counters, gauges } = readCounts(metrics);
    return names.flatMap((name) => {
      const value = name === 'restarts' ? restarts : (counters[name] ?? gauges[name]);
      return value === undefined ? [] : [{ path, actor, name, value }];
    });
  });

/** Sums the dead letters that each actor counts in shared memory. `others` are those that no actor in `members` has counted. */
export const deadLettersOf = (
  members: readonly Member[],
  others: DeadLetters['byReason'],
  newest: DeadLetters['newest'],
): DeadLetters => {
  const byReason: Record<string, number> = { ...others };
  for (const member of members) {
    for (const [name, n] of Object.entries(readCounts(member.metrics).counters)) {
      if (!name.startsWith(DEAD)) continue;
      const reason = name.slice(DEAD.length);
      byReason[reason] = (byReason[reason] ?? 0) + n;
    }
  }
  const total = Object.values(byReason).reduce((sum, n) => sum + n, 0);
  return { total, byReason, newest };
};

/** The readings from which the live view and the report are computed. */
export const readingsOf = ({ members }: Population): Snapshot['readings'] =>
  members.map(({ place: { path, actor }, metrics }) => ({
    path,
    actor,
    metrics: readMetrics(metrics),
  }));

/** A group is judged by its children, because it also lacks `at` when they are spread over several other nodes. */
const runsHere = ({ at, children }: TreeNode): boolean =>
  children?.some(runsHere) ?? at === undefined;

/** The combined state of the local children, or of all children if none runs on this node. */
const stateOf = (children: readonly TreeNode[]): TreeNode['state'] => {
  const order = ['failed', 'starting', 'stopping', 'running', 'stopped'] as const;
  const here = children.filter(runsHere);
  const counted = here.length > 0 ? here : children;
  return order.find((state) => counted.some((c) => c.state === state)) ?? 'running';
};

/** Sets `at` if all children run on the same remote node. */
const placeOf = (children: readonly TreeNode[]): Pick<TreeNode, 'at'> => {
  const at = children[0]?.at;
  return at !== undefined && children.every((c) => c.at === at) ? { at } : {};
};

/** The children of another node whose addresses have arrived here. They share the metrics of that node's program, so none are shown. */
const proxiesOf = (population: Population, { place }: Member): Pick<TreeNode, 'children'> => {
  const { at } = place;
  if (at === undefined || place.path !== programPath(at)) return {};
  const proxies = population.census.proxies().filter((proxy) => proxy.place.at === at);
  const children = proxies.map((proxy): TreeNode => {
    const { path, actor } = proxy.place;
    const name = path.slice(place.path.length + 1);
    const [state, mailboxDepth] = [shownState(population, proxy), population.depth(proxy)];
    return { name, path, kind: 'actor', actor, at, state, restarts: 0, mailboxDepth };
  });
  return children.length > 0 ? { children } : {};
};

export const treeOf = (
  population: Population,
  facts: Facts,
  spec: SupervisorSpec,
  path = '',
): TreeNode => {
  const children = spec.children.map((child): TreeNode => {
    const own = joinPath(path, child.name);
    if (child.kind === 'supervisor') return treeOf(population, facts, child, own);
    const member = population.census.memberAt(own)!;
    const n = standingOf(population, member, readCounts(member.metrics));
    const { thread, state, restarts, messages } = n;
    return {
      name: child.name,
      path: own,
      kind: 'actor',
      actor: child.actor,
      thread,
      ...(child.at === undefined ? {} : { at: child.at }),
      state,
      restarts,
      messages,
      mailboxDepth: n.depth,
      mailboxDepthMax: n.depthMax,
      ...(n.suspended ? { suspended: true as const } : {}),
      ...(Object.hasOwn(facts, own) ? { facts: facts[own]! } : {}),
      gauges: n.gauges,
      ...proxiesOf(population, member),
    };
  });
  return {
    name: spec.name,
    path,
    kind: 'supervisor',
    strategy: spec.strategy,
    ...placeOf(children),
    state: stateOf(children),
    restarts: children.reduce((n, c) => n + c.restarts, 0),
    children,
  };
};
