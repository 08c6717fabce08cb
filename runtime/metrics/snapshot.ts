/**
 * The state of a running system at one moment, from which the report and the live view are made.
 */
import type { TreeNode } from '../actor.ts';
import { DISAGREEMENTS, programPath } from '../remote/spread.ts';
import type { Distribution, MetricsReading } from './metrics.ts';

export type ActorReading = {
  readonly path: string;
  /** The name of the actor, which is its folder under `actors/`. */
  readonly actor: string;
  readonly metrics: MetricsReading;
};

export type Notice = {
  readonly atMs: number;
  readonly path: string;
  readonly topic: string;
  readonly text: string;
};

export type Snapshot = {
  readonly atMs: number;
  readonly tree: TreeNode;
  readonly readings: readonly ActorReading[];
  readonly deadLetters: {
    readonly total: number;
    readonly byReason: { readonly [reason: string]: number };
  };
  /** The newest notices, oldest first. */
  readonly notices: readonly Notice[];
};

/** The stages of the pipeline in order, each with the actor that counts it. */
export const STAGES = [
  ['flows', 'features'],
  ['vectors', 'features'],
  ['detections', 'ensemble'],
  ['published', 'signer'],
  ['admitted', 'ingest'],
  ['rejected', 'ingest'],
  ['committed', 'executor'],
  ['policies', 'executor'],
  ['applied', 'enforcer'],
  ['acked', 'enforcer'],
] as const;

export type Stage = (typeof STAGES)[number][0];

const of = (snapshot: Snapshot, actor: string): readonly MetricsReading[] =>
  snapshot.readings.filter((one) => one.actor === actor).map((one) => one.metrics);

/** Validators count the same transactions, so the highest number is the right one. */
const furthest = (values: readonly number[]): number => Math.max(0, ...values);

/** Each of these actors sees its own part of the traffic, while every validator and agent sees the whole chain. */
const SHARING: ReadonlySet<string> = new Set(['features', 'ensemble', 'signer']);

type StageCounts = { readonly [S in Stage]: number };

/** How much has passed each stage since the start. `valuesOf` returns a counter of all actors of one kind. */
export const stagesFrom = (
  valuesOf: (actor: string, name: string) => readonly number[],
): StageCounts => {
  const counts = STAGES.map(([stage, actor]) => {
    const values = valuesOf(actor, `stage_${stage}`);
    return [stage, SHARING.has(actor) ? values.reduce((sum, n) => sum + n, 0) : furthest(values)];
  });
  return Object.fromEntries(counts) as StageCounts;
};

export const stagesOf = (snapshot: Snapshot): StageCounts =>
  stagesFrom((actor, name) => of(snapshot, actor).map(({ counters }) => counters[name] ?? 0));

export const gaugeOf = (snapshot: Snapshot, actor: string, name: string): number =>
  furthest(of(snapshot, actor).map((metrics) => metrics.gauges[name] ?? 0));

export const counterOf = (snapshot: Snapshot, actor: string, name: string): number =>
  furthest(of(snapshot, actor).map((metrics) => metrics.counters[name] ?? 0));

/** Sums a counter over all actors of one kind. Use it when each actor counts only its own share, such as a replica's own proposals. */
export const totalOf = (snapshot: Snapshot, actor: string, name: string): number =>
  of(snapshot, actor).reduce((sum, metrics) => sum + (metrics.counters[name] ?? 0), 0);

export type Quantiles = { readonly p50: number; readonly p99: number };

/**
 * Quantiles in milliseconds of a distribution in seconds. When several actors observe different
 * things, such as replicas their own proposals, the quantiles are averaged, weighted by the number
 * of observations.
 */
export const quantilesMs = (snapshot: Snapshot, actor: string, name: string): Quantiles | null => {
  const all = of(snapshot, actor)
    .map((metrics) => metrics.distributions[name])
    .filter((one): one is Distribution => one !== undefined && one.count > 0);
  const count = all.reduce((sum, one) => sum + one.count, 0);
  if (count === 0) return null;
  const mean = (pick: (one: Distribution) => number): number =>
    Math.round((all.reduce((sum, one) => sum + pick(one) * one.count, 0) / count) * 1e5) / 100;
  return { p50: mean((one) => one.p50), p99: mean((one) => one.p99) };
};

const everyActor = (node: TreeNode): readonly TreeNode[] =>
  node.kind === 'actor' ? [node] : (node.children ?? []).flatMap(everyActor);

/** Every actor of the tree that runs on this node, in its order. */
export const actorNodes = (node: TreeNode): readonly TreeNode[] =>
  everyActor(node).filter(({ at }) => at === undefined);

/** Whether each of the other nodes can be reached, by name. Empty where there are none. */
export const othersOf = (tree: TreeNode): { readonly [node: string]: 'reached' | 'unreachable' } =>
  Object.fromEntries(
    everyActor(tree).flatMap(({ at, path, state }) =>
      at === undefined || path !== programPath(at)
        ? []
        : [[at, state === 'running' ? 'reached' : 'unreachable'] as const],
    ),
  );

/** On what each node that is reached disagrees with this one, by its name. Nodes that agree are left out. */
export const disagreementsOf = (tree: TreeNode): { readonly [node: string]: readonly string[] } =>
  Object.fromEntries(
    everyActor(tree).flatMap(({ at, state, facts }) => {
      const lines = state === 'running' ? facts?.[DISAGREEMENTS] : undefined;
      return at !== undefined && lines ? [[at, lines.split('\n')] as const] : [];
    }),
  );

/** Restarts of all actors together. */
export const restartsOf = (node: TreeNode): number =>
  actorNodes(node).reduce((sum, one) => sum + one.restarts, 0);

/** Collects values keyed by the name of each actor's branch, or by its full path if that name is ambiguous. */
const byBranch = <T>(
  tree: TreeNode,
  read: (node: TreeNode) => T | undefined,
): { readonly [branch: string]: T } => {
  const found = actorNodes(tree).flatMap((node) => {
    const value = read(node);
    return value === undefined ? [] : [{ node, value }];
  });
  const branches = Map.groupBy(found, ({ node }) => node.path.split('.').at(-2) ?? node.name);
  return Object.fromEntries(
    [...branches].flatMap(([branch, all]) =>
      all.map(({ node, value }) => [all.length === 1 ? branch : node.path, value]),
    ),
  );
};

/** The values of a fact by the name of the branch that reported it. */
export const factsOf = (tree: TreeNode, fact: string): { readonly [branch: string]: string } =>
  byBranch(tree, ({ facts }) => facts?.[fact]);

/** The same for a fact that is withdrawn by setting it to ''. Withdrawn ones are left out. */
const currentFactsOf = (tree: TreeNode, fact: string): { readonly [branch: string]: string } =>
  Object.fromEntries(Object.entries(factsOf(tree, fact)).filter(([, text]) => text !== ''));

/** The state root of each validator, by the name of its branch. */
export const stateRootsOf = (tree: TreeNode): { readonly [validator: string]: string } =>
  factsOf(tree, 'state_root');

/** The reason why each braked agent of this node enforces nothing, by branch or name. Empty if no brake is engaged. */
export const brakesOf = (tree: TreeNode): { readonly [agent: string]: string } =>
  currentFactsOf(tree, 'brake');

/** What actors of this node cannot do, such as what an agent cannot enforce on its host. Empty where there is nothing of the kind. */
export const limitationsOf = (tree: TreeNode): { readonly [agent: string]: string } =>
  currentFactsOf(tree, 'limitations');

/** The committed policies that each agent of this node refuses, holds or cannot apply, a line each. Empty if all are enforced. */
export const unenforcedOf = (tree: TreeNode): { readonly [agent: string]: readonly string[] } =>
  Object.fromEntries(
    Object.entries(factsOf(tree, 'unenforced')).flatMap(([agent, lines]) =>
      lines === '' ? [] : [[agent, String(lines).split('\n')]],
    ),
  );

/** The last incident that a guardrail of the chain left without a policy. Validators that are at the same height name the same one. */
export const guardedOf = (tree: TreeNode): readonly string[] => [
  ...new Set(Object.values(factsOf(tree, 'guarded'))),
];

/**
 * How far each validator is with the genesis ceremony: `agreed`, or what it is waiting for and whom
 * it refuses.
 */
export const genesisOf = (tree: TreeNode): { readonly [validator: string]: string } =>
  factsOf(tree, 'genesis');

/** Why validators do not take part in agreement, by name. Empty while all of them do. */
export const bystandersOf = (tree: TreeNode): { readonly [validator: string]: string } =>
  Object.fromEntries([
    ...Object.entries(currentFactsOf(tree, 'unserved')),
    ...Object.entries(currentFactsOf(tree, 'clock')),
    ...Object.entries(factsOf(tree, 'standing')).filter(([, standing]) => standing !== 'member'),
  ]);

/** Why validators have been unable to commit for a while, by name. Empty while the chain grows or is only idle. */
export const stalledOf = (tree: TreeNode): { readonly [validator: string]: string } =>
  currentFactsOf(tree, 'stalled');

/** The height of each validator's chain. */
export const heightsOf = (tree: TreeNode): { readonly [validator: string]: number } =>
  byBranch(tree, ({ actor, gauges }) => (actor === 'executor' ? gauges?.height : undefined));

/** The number of peers to which each validator is connected. */
export const peersOf = (tree: TreeNode): { readonly [validator: string]: number } =>
  byBranch(tree, ({ actor, gauges }) => (actor === 'replica' ? (gauges?.peers ?? 0) : undefined));
