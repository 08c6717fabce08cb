/**
 * The Kubernetes backend: NetworkPolicies that deny addresses to pods. A NetworkPolicy can only allow, so the one way
 * to deny an address is to allow all others, and that holds only while no other NetworkPolicy selects the same pods. A
 * policy that would not hold is refused.
 */
import { parseCidr } from '#proto/ip.ts';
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
import type { PolicyApi } from './api.ts';
import { isOutage, isRefusal, type Troubles } from './faults.ts';
import type { Ground } from './ground.ts';
import { ground, type Held, type KubernetesOptions, linked, objected, wantedIn } from './held.ts';
import type { Group } from './objects.ts';
import { probe, tryWrites } from './probe.ts';
import { wishOf } from './refusals.ts';
import { rivalOf } from './rivals.ts';
import { beside, beyond, groupsFor, idsAbout, type Refused } from './wanted.ts';
import {
  compareAll,
  namespacesWithOtherPods,
  readAll,
  settle,
  type View,
  type Wanted,
} from './writing.ts';
import { unwritten } from './written.ts';

export type { KubernetesOptions } from './held.ts';

/** How long a namesake is reported. Its objects are removed at once, and the other agent writes them again at its next comparison. */
const NAMESAKE_MS = 600_000;
const ALONE = 'what is neither TCP, UDP nor SCTP is denied with them';

/** Forgets the policies that cannot be enforced, so that their objects are removed. */
const giveUp = (held: Held, refused: Refused, faults: Map<string, Fault>): void => {
  for (const [id, fault] of refused) {
    held.wishes.delete(id);
    faults.set(id, fault);
  }
};

/** What a write has found out about the policies. */
type Findings = {
  /** The policies that cannot be enforced. */
  readonly faults: Map<string, Fault>;
  /** The namespaces that could be read far enough to find all of those. */
  readonly judged: Set<string>;
};

const noteNamesake = (held: Held, view: View): void => {
  const namespace = namespacesWithOtherPods(held.options, view).find((one) =>
    held.writtenIn.has(one),
  );
  if (namespace !== undefined) held.namesake = { namespace, atMs: held.options.now() };
};

const limitations = ({ namesake, options, troubles }: Held): readonly string[] => [
  ...[...troubles].map(
    ([namespace, { reason }]) => `policies can fail in namespace ${namespace}: ${reason}`,
  ),
  ...(namesake === undefined || options.now() - namesake.atMs > NAMESAKE_MS
    ? []
    : [
        `another agent named ${options.owner} seems to protect other pods in namespace ${namesake.namespace}, and each removes the NetworkPolicies of the other: give each its own enforcer.instance`,
      ]),
];

const readable = ({ options }: Held, { unread }: Ground): readonly string[] =>
  options.namespaces.filter((namespace) => !unread.has(namespace));

const judged = (held: Held, view: View, { hidden }: Ground, findings: Findings): Wanted => {
  noteNamesake(held, view);
  const { wishes, options, owed } = held;
  giveUp(held, beside(wishes, view.others, hidden, options), findings.faults);
  giveUp(held, beyond(wishes, options.namespaces, options.exceptionsMax), findings.faults);
  for (const namespace of view.own.keys()) findings.judged.add(namespace);
  return wantedIn(held, view, owed);
};

/** Makes the objects in the cluster match the desired policies. Policies that cannot be enforced are added to `findings`. */
const write = async (held: Held, findings: Findings): Promise<Result<Troubles, Fault>> => {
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
  const settled = await settle(api, held.options, readable(held, found.value), (view) =>
    judged(held, view, found.value, findings),
  );
  return settled.ok ? ok(new Map([...found.value.unread, ...settled.value])) : settled;
};

/** Whether our objects of a group could open what others have closed. They must go even if no policy can be judged. */
const mustYield = ({ ground: known, options }: Held, view: View, group: Group): boolean =>
  known?.seen.objection !== undefined ||
  rivalOf(view.others.get(group.namespace) ?? [], options.podLabels, group.direction) !== undefined;

type Pruned = {
  /** Why something that has ended may still be in force. */
  readonly fault: Fault | undefined;
  /** The ids of the policies that are not written in full in this namespace, if it could be read. */
  readonly lacking: ReadonlySet<string>;
};

const pruneIn = async (held: Held, api: PolicyApi, namespace: string): Promise<Pruned> => {
  const { options, wishes } = held;
  const lacking = new Set<string>();
  const all = new Map([...wishes.keys()].map((id) => [id, options.namespaces]));
  const attempt = async (isInPlace: boolean): Promise<Fault | undefined> => {
    const settled = await settle(api, options, [namespace], (view) => {
      const own = view.own.get(namespace);
      for (const id of own === undefined ? [] : unwritten(wishes, own, namespace)) lacking.add(id);
      const wanted = wantedIn(held, view, all, isInPlace);
      return (group) => (mustYield(held, view, group) ? [] : wanted(group));
    });
    return settled.ok ? settled.value.get(namespace) : settled.error;
  };
  const fault = await attempt(false);
  // Fewer exceptions may be spread over other objects than before, and a full quota lets none be created.
  return { fault: fault !== undefined && isRefusal(fault) ? await attempt(true) : fault, lacking };
};

/** A busy server may fail to list all pods and still take the small calls that end a policy. */
const mayPruneAfter = ({ groundFault }: Held, fault: Fault): boolean =>
  isRefusal(fault) || fault === groundFault;

/** Takes out what is not wanted any more, and adds nothing. A namespace that refuses does not keep policies in force in the others. */
const prune = async (
  held: Held,
  namespaces = held.options.namespaces,
): Promise<ReadonlyMap<string, Pruned>> => {
  const pruned = new Map<string, Pruned>();
  for (const namespace of namespaces) {
    const link = await linked(held);
    if (!link.ok) return pruned.set(namespace, { fault: link.error, lacking: new Set() });
    const one = await pruneIn(held, link.value.api, namespace);
    pruned.set(namespace, one);
    if (one.fault !== undefined && isOutage(one.fault)) break;
  }
  return pruned;
};

/**
 * Forgets failed policies that have expired, and says whether there were any. The backend is not notified when they expire, so it checks
 * the time itself.
 */
const forgetOwed = ({ owed, wishes }: Held, atMs: number): boolean => {
  const before = wishes.size;
  for (const id of owed.keys()) {
    const wish = wishes.get(id);
    if (wish !== undefined && wish.entry.expiresMs > atMs) continue;
    owed.delete(id);
    wishes.delete(id);
  }
  return wishes.size < before;
};

/** The fault of a policy that has failed in the namespaces `failing`. It names them if the policy is in force in others. */
const faultIn = (failing: readonly string[], all: readonly string[], troubles: Troubles): Fault => {
  const { code, reason } = troubles.get(failing[0]!)!;
  const where = failing.length < all.length ? `in namespace ${failing.join(', ')}: ` : '';
  return { code, reason: `${where}${reason}` };
};

/**
 * The last policies give way when there are too many exceptions, and those must not be the ones that are in force. One that has failed may be
 * in force in other namespaces, unless it was not enforceable.
 */
const rank = ({ status, failedWith }: Entry): number => {
  if (status === 'applied') return 0;
  return failedWith === 'not-enforceable' ? 2 : 1;
};

/**
 * Returns one outcome for each of `entries`, then one for each of `ended`. A policy whose write failed stays in `wishes`, so that the
 * next write does not remove the parts of it that exist. It counts as in force only after it has been requested again and written in
 * all of its namespaces.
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
  for (const entry of entries.toSorted((a, b) => rank(a) - rank(b))) {
    wishes.delete(entry.id);
    owed.delete(entry.id);
    const wish = wishOf(entry, options.namespaces, cluster);
    if (entry.expiresMs <= atMs) {
      faults.set(entry.id, { code: 'expired', reason: 'its time is over' });
    } else if (!wish.ok) faults.set(entry.id, objected(wish.error));
    else wishes.set(entry.id, wish.value);
  }
  const findings: Findings = { faults, judged: new Set() };
  const written = await write(held, findings);
  const troubles = written.ok
    ? written.value
    : new Map(options.namespaces.map((one) => [one, written.error]));
  for (const one of options.namespaces) if (!troubles.has(one)) held.writtenIn.add(one);
  if (written.ok) for (const [namespace, fault] of troubles) held.troubles.set(namespace, fault);
  // What the server refuses must neither keep ended policies in force, nor make those fail that are in force.
  const pruned = await prune(
    held,
    [...troubles].flatMap(([one, fault]) => (mayPruneAfter(held, fault) ? one : [])),
  );
  const isPruned = (namespace: string): boolean =>
    pruned.has(namespace) && pruned.get(namespace)!.fault === undefined;
  const stands = (id: string, namespace: string): boolean =>
    !troubles.has(namespace) ||
    (findings.judged.has(namespace) &&
      isPruned(namespace) &&
      !pruned.get(namespace)!.lacking.has(id));
  const outcomes = entries.map((entry) => {
    const fault = faults.get(entry.id);
    if (fault !== undefined) return failed(entry, fault);
    const { namespaces, isPartial } = wishes.get(entry.id)!;
    const failing = namespaces.filter((namespace) => !stands(entry.id, namespace));
    if (failing.length === 0) return applied(entry, isPartial ? ALONE : '');
    owed.set(entry.id, failing);
    return failed(entry, faultIn(failing, namespaces, troubles));
  });
  held.writeFault = [...troubles].find(([namespace]) => !isPruned(namespace))?.[1];
  return [
    ...outcomes,
    ...takenOut(ended, held.writeFault === undefined ? ok(undefined) : err(held.writeFault)),
  ];
};

/** Forgets the troubles of namespaces that lack no policy and accept writes again. */
const reviewTroubles = async (held: Held, api: PolicyApi, view: View): Promise<void> => {
  const { options, owed, troubles } = held;
  const lacking = new Set([...owed.values()].flat());
  for (const namespace of view.own.keys()) {
    if (!troubles.has(namespace) || lacking.has(namespace)) continue;
    const tried = await tryWrites(api, options, view, namespace);
    if (tried.ok && tried.value === undefined) troubles.delete(namespace);
  }
};

const census = async (held: Held): Promise<Result<Inspection, Fault>> => {
  const link = await linked(held);
  if (!link.ok) return link;
  const { connection, api } = link.value;
  const { options, wishes, owed } = held;
  const found = await ground(held, connection);
  if (!found.ok) return found;
  const { objection, hidden } = found.value;
  const view = await readAll(api, options, readable(held, found.value));
  if (!view.ok) return view;
  const troubles = new Map([...found.value.unread, ...view.value.unread]);
  for (const [namespace, fault] of troubles) held.troubles.set(namespace, fault);
  const [unread] = troubles.values();
  if (unread !== undefined && view.value.own.size === 0) return err(unread);
  // Where only the pods may not be listed, our objects must still end and give way.
  await prune(held, [...found.value.unread.keys()]);
  await reviewTroubles(held, api, view.value);
  noteNamesake(held, view.value);
  const wanted = wantedIn(held, view.value, owed);
  const { sound, foreign } = compareAll(options, view.value, wanted);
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
  return ok({
    ids: new Set(ids),
    foreign,
    packets: NO_PACKETS,
    effects: new Map(),
    ...(unread && { unread }),
  });
};

/** No repair follows an inspection that fails, so what has ended is taken out here, wherever the server allows it. */
const inspect = async (held: Held, atMs: number): Promise<Result<Inspection, Fault>> => {
  // A failed policy may be in force in some namespaces, and its expiry there is not somebody else's change.
  if (forgetOwed(held, atMs)) await prune(held);
  const found = await census(held);
  if (found.ok || !mayPruneAfter(held, found.error)) return found;
  const lacking = new Set([...(await prune(held)).values()].flatMap((one) => [...one.lacking]));
  const acknowledged = [...held.wishes.keys()].filter((id) => !held.owed.has(id));
  const ids = new Set(acknowledged.filter((id) => !lacking.has(id)));
  if (ids.size === acknowledged.length) return found;
  // A fault would leave the policies that are gone acknowledged as applied. The repair that follows instead makes them fail.
  return ok({ ids, foreign: 0, packets: NO_PACKETS, effects: new Map() });
};

/** Removes all our objects. */
const clear = async (held: Held): Promise<Result<void, Fault>> => {
  held.wishes.clear();
  const fault = [...(await prune(held)).values()].find((one) => one.fault !== undefined)?.fault;
  return fault === undefined ? ok(undefined) : err(fault);
};

export const kubernetesBackend = (options: KubernetesOptions): Backend => {
  const held: Held = {
    options,
    cluster: options.clusterNetworks.flatMap((text) => parseCidr(text) ?? []),
    wishes: new Map(),
    owed: new Map(),
    troubles: new Map(),
    link: undefined,
    ground: undefined,
    writtenIn: new Set(),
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
