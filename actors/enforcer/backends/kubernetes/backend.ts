/**
 * The Kubernetes backend: NetworkPolicies that deny addresses to pods. A NetworkPolicy can only allow, so the one way
 * to deny an address is to allow all others, and that holds only while no other NetworkPolicy selects the same pods. A
 * policy that would not hold is refused.
 */
import { type Cidr, parseCidr } from '#proto/ip.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Entry } from '../../policies/registry.ts';
import {
  type Applied,
  applied,
  type Backend,
  type Fault,
  failed,
  type Inspection,
  NO_PACKETS,
  takenOut,
} from '../backend.ts';
import { type PolicyApi, policyApi } from './api.ts';
import { type Connection, type ConnectionOptions, connect } from './connection.ts';
import { isOutage, isRefusal, takesNoMore } from './faults.ts';
import { type Ground, surveyGround } from './ground.ts';
import { type Body, blocksIn, type Group, openBody, type Site } from './objects.ts';
import { type Wish, wishOf } from './refusals.ts';
import { rivalOf } from './rivals.ts';
import { beside, beyond, bodiesFor, groupsFor, idsAbout, type Refused } from './wanted.ts';
import {
  compareAll,
  namespaceWithOtherPods,
  readAll,
  settle,
  type View,
  type Wanted,
} from './writing.ts';
import { asWritten, unwritten } from './written.ts';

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

type Held = {
  readonly options: KubernetesOptions;
  readonly cluster: readonly Cidr[];
  /** The policies that should be in force, in the order in which they were asked for. */
  readonly wishes: Map<string, Wish>;
  /**
   * Ids of policies that were acknowledged as failed because a write failed. They may be in force all the same. What exists of
   * them is kept, but no more is written until they are requested again, because the server may refuse every write that has them.
   */
  readonly owed: Set<string>;
  link: { readonly connection: Connection; readonly api: PolicyApi } | undefined;
  /** The cached result of the last check of what the cluster can enforce. */
  ground: { readonly seen: Ground; readonly atMs: number } | undefined;
  /** Whether a write has succeeded, which removes the objects of an earlier configuration. */
  hasWritten: boolean;
  /** Why the last write could not even take out what has ended. */
  writeFault: Fault | undefined;
  /** Where and when objects with this agent's name, but for other pods, were last seen after that. */
  namesake: { readonly namespace: string; readonly atMs: number } | undefined;
};

/** How long that result is cached. The network plugin of a cluster rarely changes. */
const GROUND_MS = 30_000;
/** How long such objects are reported. They are removed at once, and the other agent writes them again at its next comparison. */
const NAMESAKE_MS = 600_000;
const ALONE = 'what is neither TCP, UDP nor SCTP is denied with them';

const linked = async (held: Held): Promise<Result<NonNullable<Held['link']>, Fault>> => {
  if (held.link !== undefined) return ok(held.link);
  const connected = await connect(held.options);
  if (!connected.ok) return connected;
  const connection = connected.value;
  held.link = { connection, api: policyApi(connection, held.options.owner) };
  return ok(held.link);
};

/** Finds out what the cluster can enforce. */
const ground = async (held: Held, connection: Connection): Promise<Result<Ground, Fault>> => {
  const { options, cluster } = held;
  const atMs = options.now();
  const known = held.ground;
  if (known !== undefined && atMs >= known.atMs && atMs - known.atMs < GROUND_MS) {
    return ok(known.seen);
  }
  const found = await surveyGround(connection, { ...options, clusterNetworks: cluster });
  if (found.ok) held.ground = { seen: found.value, atMs };
  return found;
};

const objected = (reason: string): Fault => ({ code: 'not-enforceable', reason });

/** Forgets the policies that cannot be enforced, so that their objects are removed. */
const giveUp = (held: Held, refused: Refused, faults: Map<string, Fault>): void => {
  for (const [id, fault] of refused) {
    held.wishes.delete(id);
    faults.set(id, fault);
  }
};

/**
 * The objects that should exist. Of the policies in `frozen`, they have only what is written already. With `isInPlace`, they include no
 * shard that does not exist yet.
 */
const wantedIn = (
  { wishes, options }: Held,
  view: View,
  frozen: ReadonlySet<string>,
  isInPlace = false,
): Wanted => {
  const made = new Map<string, readonly Body[]>();
  return (group) => {
    const key = `${group.namespace} ${group.direction}`;
    const known = made.get(key);
    if (known !== undefined) return known;
    const own = view.own.get(group.namespace) ?? [];
    const spread = isInPlace ? blocksIn(options, group, own) : undefined;
    const bodies = bodiesFor(options, group, asWritten(wishes, frozen, own, group), spread);
    made.set(key, bodies);
    return bodies;
  };
};

/** What a write has found out about the policies. */
type Findings = {
  /** The policies that cannot be enforced. */
  readonly faults: Map<string, Fault>;
  /** Whether the cluster could be read far enough to find all of those. */
  isComplete: boolean;
};

const noteNamesake = (held: Held, view: View): void => {
  const namespace = held.hasWritten ? namespaceWithOtherPods(held.options, view) : undefined;
  if (namespace !== undefined) held.namesake = { namespace, atMs: held.options.now() };
};

const limitations = ({ namesake, options }: Held): readonly string[] =>
  namesake === undefined || options.now() - namesake.atMs > NAMESAKE_MS
    ? []
    : [
        `another agent named ${options.owner} seems to protect other pods in namespace ${namesake.namespace}, and each removes the NetworkPolicies of the other: give each its own enforcer.instance`,
      ];

const judged = (held: Held, view: View, { hidden }: Ground, findings: Findings): Wanted => {
  noteNamesake(held, view);
  const { wishes, options, owed } = held;
  giveUp(held, beside(wishes, view.others, hidden, options), findings.faults);
  giveUp(held, beyond(wishes, options.namespaces, options.exceptionsMax), findings.faults);
  findings.isComplete = true;
  return wantedIn(held, view, owed);
};

/** Makes the objects in the cluster match the desired policies. Policies that cannot be enforced are added to `findings`. */
const write = async (held: Held, findings: Findings): Promise<Result<void, Fault>> => {
  const link = await linked(held);
  if (!link.ok) return link;
  const { connection, api } = link.value;
  const found = await ground(held, connection);
  if (!found.ok) return found;
  const { objection } = found.value;
  if (objection !== undefined) {
    const fault = objected(objection);
    giveUp(held, new Map([...held.wishes.keys()].map((id) => [id, fault])), findings.faults);
  }
  const { options } = held;
  return settle(api, options, options.namespaces, (view) =>
    judged(held, view, found.value, findings),
  );
};

/** Whether our objects of a group could open what others have closed. They must go even if no policy can be judged. */
const mustYield = ({ ground: known, options }: Held, view: View, group: Group): boolean =>
  known?.seen.objection !== undefined ||
  rivalOf(view.others.get(group.namespace) ?? [], options.podLabels, group.direction) !== undefined;

type Pruned = {
  readonly done: Result<void, Fault>;
  /** The ids of the policies that are not written in full, as far as the namespaces could be read. */
  readonly lacking: ReadonlySet<string>;
};

/** Takes out what is not wanted any more, and adds nothing. A namespace that refuses does not keep policies in force in the others. */
const prune = async (held: Held): Promise<Pruned> => {
  const lacking = new Set<string>();
  const link = await linked(held);
  if (!link.ok) return { done: link, lacking };
  const { options, wishes } = held;
  const all = new Set(wishes.keys());
  let first: Fault | undefined;
  for (const namespace of options.namespaces) {
    const attempt = (isInPlace: boolean): Promise<Result<void, Fault>> =>
      settle(link.value.api, options, [namespace], (view) => {
        for (const id of unwritten(wishes, view.own.get(namespace) ?? [], namespace))
          lacking.add(id);
        const wanted = wantedIn(held, view, all, isInPlace);
        return (group) => (mustYield(held, view, group) ? [] : wanted(group));
      });
    let pruned = await attempt(false);
    // Fewer exceptions may be spread over other objects than before, and a full quota lets none be created.
    if (!pruned.ok && isRefusal(pruned.error)) pruned = await attempt(true);
    if (pruned.ok) continue;
    first ??= pruned.error;
    if (isOutage(pruned.error)) break;
  }
  return { done: first === undefined ? ok(undefined) : err(first), lacking };
};

/** Forgets failed policies that have expired. The backend is not notified when they expire, so it checks the time itself. */
const forgetOwed = ({ owed, wishes }: Held, atMs: number): void => {
  for (const id of owed) {
    const wish = wishes.get(id);
    if (wish !== undefined && wish.entry.expiresMs > atMs) continue;
    owed.delete(id);
    wishes.delete(id);
  }
};

/**
 * Returns one outcome for each of `entries`, then one for each of `ended`. A policy whose write failed stays in `wishes`, so that the
 * next write does not remove the parts of it that exist. It counts as in force only after it has been requested again and written.
 */
const bring = async (
  held: Held,
  entries: readonly Entry[],
  ended: readonly string[],
  atMs: number,
): Promise<readonly Applied[]> => {
  const faults = new Map<string, Fault>();
  const { options, cluster, wishes, owed } = held;
  forgetOwed(held, atMs);
  for (const id of ended) wishes.delete(id);
  // The last policies give way when there are too many exceptions, and those must not be the ones that are in force.
  const rank = ({ status }: Entry): number => Number(status !== 'applied');
  for (const entry of entries.toSorted((a, b) => rank(a) - rank(b))) {
    wishes.delete(entry.id);
    owed.delete(entry.id);
    const wish = wishOf(entry, options.namespaces, cluster);
    if (entry.expiresMs <= atMs) {
      faults.set(entry.id, { code: 'expired', reason: 'its time is over' });
    } else if (!wish.ok) faults.set(entry.id, objected(wish.error));
    else wishes.set(entry.id, wish.value);
  }
  const findings: Findings = { faults, isComplete: false };
  const written = await write(held, findings);
  held.hasWritten ||= written.ok;
  // What the server refuses must neither keep ended policies in force, nor make those fail that are in force.
  const pruned = !written.ok && isRefusal(written.error) ? await prune(held) : undefined;
  const stands = (id: string): boolean =>
    findings.isComplete && pruned?.done.ok === true && !pruned.lacking.has(id);
  const outcomes = entries.map((entry) => {
    const fault = faults.get(entry.id);
    if (fault !== undefined) return failed(entry, fault);
    if (written.ok || stands(entry.id)) {
      return applied(entry, wishes.get(entry.id)?.isPartial ? ALONE : '');
    }
    owed.add(entry.id);
    return failed(entry, written.error);
  });
  const removed = pruned?.done.ok ? pruned.done : written;
  held.writeFault = removed.ok ? undefined : removed.error;
  return [...outcomes, ...takenOut(ended, removed)];
};

const census = async (held: Held, atMs: number): Promise<Result<Inspection, Fault>> => {
  forgetOwed(held, atMs);
  const link = await linked(held);
  if (!link.ok) return link;
  const { connection, api } = link.value;
  const { options, wishes, owed } = held;
  const found = await ground(held, connection);
  if (!found.ok) return found;
  const { objection, hidden } = found.value;
  const view = await readAll(api, options, options.namespaces);
  if (!view.ok) return view;
  noteNamesake(held, view.value);
  const wanted = wantedIn(held, view.value, owed);
  const { sound, foreign } = compareAll(options, view.value, options.namespaces, wanted);
  // If one object of a group differs from what is wanted, it may let through what the others deny.
  const lost = new Set(beside(wishes, view.value.others, hidden, options).keys());
  const intact = new Set([...sound].map(({ namespace, direction }) => `${namespace} ${direction}`));
  for (const group of groupsFor(options.namespaces)) {
    if (intact.has(`${group.namespace} ${group.direction}`)) continue;
    for (const id of idsAbout(wishes, group, false)) lost.add(id);
  }
  const ids =
    objection === undefined
      ? [...wishes.keys()].filter((id) => !lost.has(id) && !owed.has(id))
      : [];
  return ok({ ids: new Set(ids), foreign, packets: NO_PACKETS, effects: new Map() });
};

/** No repair follows an inspection that fails, so what has ended is taken out here, wherever the server allows it. */
const inspect = async (held: Held, atMs: number): Promise<Result<Inspection, Fault>> => {
  const found = await census(held, atMs);
  if (found.ok || !isRefusal(found.error)) return found;
  const { lacking } = await prune(held);
  const acknowledged = [...held.wishes.keys()].filter((id) => !held.owed.has(id));
  const ids = new Set(acknowledged.filter((id) => !lacking.has(id)));
  if (ids.size === acknowledged.length) return found;
  // A fault would leave the policies that are gone acknowledged as applied. The repair that follows instead makes them fail.
  return ok({ ids, foreign: 0, packets: NO_PACKETS, effects: new Map() });
};

/** Tries every kind of request that the backend will make, as a dry run. */
const probe = async (held: Held): Promise<Result<void, Fault>> => {
  const link = await linked(held);
  if (!link.ok) return link;
  const { connection, api } = link.value;
  const { options } = held;
  const view = await readAll(api, options, options.namespaces);
  if (!view.ok) return view;
  for (const group of groupsFor(options.namespaces)) {
    const open = openBody(options, group);
    const { name, namespace } = open.metadata;
    const over = view.value.own.get(namespace)?.find((seen) => seen.name === name);
    const tried = await api.apply(open, { dryRun: true, over });
    // A namespace that is full or being deleted must not keep the agent from starting, because only a running agent ends policies.
    if (!tried.ok && !takesNoMore(tried.error)) {
      const isAbsent = tried.error.status === 404;
      const remedy = `namespace ${namespace} is not there: make it, or take it out of kubernetes.namespaces`;
      return err(isAbsent ? { code: 'rejected', reason: remedy } : tried.error);
    }
    const removed = await api.remove({ name, namespace, uid: '' }, true);
    if (!removed.ok) return removed;
  }
  held.ground = undefined;
  const found = await ground(held, connection);
  if (!found.ok) return found;
  const { objection } = found.value;
  return objection === undefined ? ok(undefined) : err(objected(objection));
};

/** Removes all our objects. */
const clear = async (held: Held): Promise<Result<void, Fault>> => {
  held.wishes.clear();
  return (await prune(held)).done;
};

export const kubernetesBackend = (options: KubernetesOptions): Backend => {
  const held: Held = {
    options,
    cluster: options.clusterNetworks.flatMap((text) => parseCidr(text) ?? []),
    wishes: new Map(),
    owed: new Set(),
    link: undefined,
    ground: undefined,
    hasWritten: false,
    writeFault: undefined,
    namesake: undefined,
  };
  return {
    name: 'kubernetes',
    probe: () => probe(held),
    restore: (entries, atMs) => {
      held.wishes.clear();
      return bring(held, entries, [], atMs);
    },
    change: (entries, gone, atMs) => bring(held, entries, gone, atMs),
    writeFault: () => held.writeFault,
    inspect: (atMs) => inspect(held, atMs),
    limitations: () => limitations(held),
    clear: () => clear(held),
    // Policies stay in force when the agent stops. A NetworkPolicy does not expire by itself, so the next start of the agent
    // removes the expired policies.
    close: async () => {
      await held.link?.connection.close();
      held.link = undefined;
    },
  };
};
