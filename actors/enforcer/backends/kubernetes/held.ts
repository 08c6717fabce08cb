/** What the Kubernetes backend remembers between its calls, and which objects follow from that. */
import type { Cidr } from '#proto/ip.ts';
import { ok, type Result } from '#proto/result.ts';
import type { Fault } from '../backend.ts';
import { type PolicyApi, policyApi } from './api.ts';
import { type Connection, type ConnectionOptions, connect } from './connection.ts';
import { type Ground, surveyGround } from './ground.ts';
import { type Body, blocksIn, type Site } from './objects.ts';
import type { Wish } from './refusals.ts';
import { bodiesFor } from './wanted.ts';
import type { View, Wanted } from './writing.ts';
import { asWritten } from './written.ts';

export type KubernetesOptions = ConnectionOptions &
  Site & {
    readonly namespaces: readonly string[];
    /** Networks in CIDR notation. */
    readonly clusterNetworks: readonly string[];
    readonly cniEnforces: boolean;
    readonly sourcesPreserved: boolean;
    readonly exceptionsMax: number;
    /** Unix milliseconds. */
    readonly now: () => number;
  };

export type Held = {
  readonly options: KubernetesOptions;
  readonly cluster: readonly Cidr[];
  /** The policies that should be in force, in the order in which they were asked for. */
  readonly wishes: Map<string, Wish>;
  /**
   * The policies that were acknowledged as failed because a write failed, each with the namespaces in which it did. They may be in force
   * there all the same. What exists of them is kept, but no more is written there until they are requested again, because the server may
   * refuse every write that has them.
   */
  readonly owed: Map<string, readonly string[]>;
  /** The namespaces that have refused a call, until an inspection finds that they work again. */
  readonly troubles: Map<string, Fault>;
  link: { readonly connection: Connection; readonly api: PolicyApi } | undefined;
  /** The cached result of the last check of what the cluster can enforce. */
  ground: { readonly seen: Ground; readonly atMs: number } | undefined;
  /** Why that check failed when it was last made. */
  groundFault?: Fault | undefined;
  /** The namespaces in which a write has succeeded, which removes the objects of an earlier configuration. */
  readonly writtenIn: Set<string>;
  /** Why the last write could not even take out what has ended. */
  writeFault: Fault | undefined;
  /** Where and when objects with this agent's name, but for other pods, were last seen after that. */
  namesake: { readonly namespace: string; readonly atMs: number } | undefined;
};

/** How long `ground` is cached. The network plugin of a cluster rarely changes. */
const GROUND_MS = 30_000;

export const linked = async (held: Held): Promise<Result<NonNullable<Held['link']>, Fault>> => {
  if (held.link !== undefined) return ok(held.link);
  const connected = await connect(held.options);
  if (!connected.ok) return connected;
  const connection = connected.value;
  held.link = { connection, api: policyApi(connection, held.options.owner) };
  return ok(held.link);
};

/** Finds out what the cluster can enforce. */
export const ground = async (
  held: Held,
  connection: Connection,
): Promise<Result<Ground, Fault>> => {
  const { options, cluster } = held;
  const atMs = options.now();
  const known = held.ground;
  const asked = { ...options, clusterNetworks: cluster };
  if (known !== undefined && atMs >= known.atMs && atMs - known.atMs < GROUND_MS) {
    const namespaces = [...known.seen.unread.keys()];
    if (namespaces.length === 0) return ok(known.seen);
    // A namespace that returns does not wait for the cache, and one that stays away does not have all pods listed at every retry.
    const again = await surveyGround(connection, { ...asked, namespaces, cniEnforces: true });
    if (!again.ok) return ok(known.seen);
  }
  const found = await surveyGround(connection, asked);
  if (found.ok) held.ground = { seen: found.value, atMs };
  held.groundFault = found.ok ? undefined : found.error;
  return found;
};

export const objected = (reason: string): Fault => ({ code: 'not-enforceable', reason });

/**
 * The objects that should exist. Of a policy that `frozen` lists with a namespace, they have only what is written there already. With
 * `isInPlace`, they include no shard that does not exist yet.
 */
export const wantedIn = (
  { wishes, options }: Held,
  view: View,
  frozen: ReadonlyMap<string, readonly string[]>,
  isInPlace = false,
): Wanted => {
  const made = new Map<string, readonly Body[]>();
  return (group) => {
    const key = `${group.namespace} ${group.direction}`;
    const known = made.get(key);
    if (known !== undefined) return known;
    const own = view.own.get(group.namespace) ?? [];
    const spread = isInPlace ? blocksIn(options, group, own) : undefined;
    const ids = new Set(
      [...frozen.keys()].filter((id) => frozen.get(id)!.includes(group.namespace)),
    );
    const bodies = bodiesFor(options, group, asWritten(wishes, ids, own, group), spread);
    made.set(key, bodies);
    return bodies;
  };
};
