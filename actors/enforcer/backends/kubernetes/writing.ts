/**
 * Makes the objects in the API equal to the wanted ones: it reads them, writes those that differ, and repeats this
 * until none does.
 */
import { err, ok, type Result } from '#proto/result.ts';
import type { Fault } from '../backend.ts';
import type { PolicyApi } from './api.ts';
import { isForbidden, isRefusal, type Troubles } from './faults.ts';
import {
  type Body,
  baseName,
  fieldManager,
  type Group,
  groupName,
  isOwnName,
  labelsOf,
  openBody,
  type Site,
  type Spec,
} from './objects.ts';
import { allowsAllOf, groupsOf, holds, isAsAsked, type Seen, type Step, stepsOf } from './steps.ts';
import { groupsFor, type Others } from './wanted.ts';

/** All NetworkPolicies in the protected namespaces, except in those that may not be read. */
export type View = {
  readonly own: ReadonlyMap<string, readonly Seen[]>;
  readonly others: Others;
  readonly unread: Troubles;
};

/** Returns the objects that a group should have, given the foreign policies that exist. */
export type Wanted = (group: Group) => readonly Body[];

/** The maximum number of rounds of reading and writing, in case other clients keep changing our objects. */
const ROUNDS_MAX = 4;

/**
 * Labels also identify our objects: one restored from a backup has lost its field managers, and would otherwise deny its addresses
 * forever. Anybody can set or copy labels, so they count only together with a name that this agent would generate.
 */
const isOurs = ({ name, managers, labels }: Seen, { owner }: Site): boolean =>
  isOwnName(name, owner) &&
  (managers.includes(fieldManager(owner)) || holds(labels, labelsOf({ owner })));

export const readAll = async (
  api: PolicyApi,
  site: Site,
  namespaces: readonly string[],
): Promise<Result<View, Fault>> => {
  const own = new Map<string, readonly Seen[]>();
  const others = new Map<string, readonly Seen[]>();
  const unread = new Map<string, Fault>();
  for (const namespace of namespaces) {
    const listed = await api.list(namespace);
    if (!listed.ok) {
      if (!isForbidden(listed.error)) return listed;
      unread.set(namespace, listed.error);
      continue;
    }
    own.set(
      namespace,
      listed.value.filter((seen) => isOurs(seen, site)),
    );
    others.set(
      namespace,
      listed.value.filter((seen) => !isOurs(seen, site)),
    );
  }
  return ok({ own, others, unread });
};

const groupOf = (site: Site, namespace: string, name: string): Group | undefined =>
  groupsFor([namespace]).find(({ direction }) => groupName(site, direction) === name);

/** Finds the namespaces in which objects with this agent's name select other pods than it protects. */
export const namespacesWithOtherPods = (site: Site, { own }: View): readonly string[] =>
  [...own]
    .filter(([namespace, policies]) =>
      [...groupsOf(policies, site.owner).keys()].some(
        (name) => groupOf(site, namespace, name) === undefined,
      ),
    )
    .map(([namespace]) => namespace);

/**
 * Groups that select other pods are left over from an earlier configuration. They are deleted last, so that an address that both the
 * old and the new groups deny stays denied throughout to the pods that both select.
 */
const stepsIn = (
  site: Site,
  namespace: string,
  own: readonly Seen[],
  wanted: Wanted,
): readonly Step[] => {
  const groups = groupsOf(own, site.owner);
  const now = groupsFor([namespace]).flatMap((group) => {
    const standing = groups.get(groupName(site, group.direction)) ?? [];
    return stepsOf(wanted(group), standing, openBody(site, group));
  });
  const old = [...groups]
    .filter(([name]) => groupOf(site, namespace, name) === undefined)
    .flatMap(([name, standing]) =>
      stepsOf([], standing, formerOpening(site, namespace, name, standing)),
    );
  return [...now, ...old];
};

/** Builds the allow-all base of a group from an earlier configuration. It selects the same pods as that group's objects. */
const formerOpening = (
  site: Site,
  namespace: string,
  name: string,
  [first]: readonly Seen[],
): Body => {
  const isOut = (first?.spec.policyTypes ?? []).includes('Egress');
  const open = openBody(site, { namespace, direction: isOut ? 'out' : 'in' });
  const metadata = { ...open.metadata, name: baseName(site, name) };
  const podSelector = first?.spec.podSelector ?? open.spec.podSelector;
  return { ...open, metadata, spec: { ...open.spec, podSelector } };
};

/** An object that admission has changed may shut out anybody. One that only allows more is written, or no policy could end. */
const alteration = (body: Body, stored: Spec): Fault | undefined => {
  const { name, namespace } = body.metadata;
  if (allowsAllOf(stored, body.spec)) return undefined;
  const reason = `the API server would change NetworkPolicy ${namespace}/${name}: exempt objects with the label app.kubernetes.io/managed-by=cybermesh from mutating webhooks and admission policies`;
  return { code: 'rejected', reason };
};

/** Runs all steps as a dry run first, so that nothing is written unless the server accepts every step. */
const carryOut = async (api: PolicyApi, steps: readonly Step[]): Promise<Result<void, Fault>> => {
  for (const dryRun of [true, false]) {
    for (const step of steps) {
      if (step.kind === 'delete') {
        const removed = await api.remove(step.seen, dryRun);
        if (!removed.ok) return removed;
        continue;
      }
      const stored = await api.apply(step.body, { dryRun, over: step.over });
      if (!stored.ok) return stored;
      // An opening is not checked, so that no change to it keeps the agent from removing its objects.
      const fault = dryRun && !step.isOpening ? alteration(step.body, stored.value) : undefined;
      if (fault !== undefined) return err(fault);
    }
  }
  return ok(undefined);
};

/** Returns a fault if a foreign object has a name that one of our objects needs. */
const takenName = ({ others }: View, namespace: string, wanted: Wanted): Fault | undefined => {
  const names = new Set(others.get(namespace)?.map(({ name }) => name));
  for (const group of groupsFor([namespace])) {
    const taken = wanted(group).find(({ metadata }) => names.has(metadata.name));
    if (taken === undefined) continue;
    const { name } = taken.metadata;
    const reason = `NetworkPolicy ${namespace}/${name} is not one of ours, but has the name of one: remove it`;
    return { code: 'conflict', reason };
  }
  return undefined;
};

/** Returns a fault if one of the steps deletes an object that a finalizer keeps. */
const lingering = (steps: readonly Step[]): Fault | undefined => {
  for (const step of steps) {
    if (step.kind !== 'delete' || step.seen.finalizers.length === 0) continue;
    const { namespace, name, finalizers } = step.seen;
    const reason = `NetworkPolicy ${namespace}/${name} is deleted, but stays in force until the finalizer ${finalizers.join(', ')} is removed from it`;
    return { code: 'not-verified', reason };
  }
  return undefined;
};

/** Explains why a namespace still differs after the last round. `last` is the conflict of that round, if it had one. */
const unsettled = (last: Fault | undefined): Fault => {
  const reason = `somebody changes our NetworkPolicies as fast as they are written (${ROUNDS_MAX} times): ${last?.reason ?? 'they read back other than written, perhaps because of a mutating webhook or admission policy'}`;
  return { code: last?.code ?? 'not-verified', reason };
};

/**
 * The desired objects are computed again after each read, because foreign policies may have appeared in the meantime. A namespace that
 * refuses is left as it is and returned with its fault, and the others are still written. An error is a failure of the server as a whole.
 */
export const settle = async (
  api: PolicyApi,
  site: Site,
  namespaces: readonly string[],
  wantedIn: (view: View) => Wanted,
): Promise<Result<Troubles, Fault>> => {
  const refused = new Map<string, Fault>();
  const open = new Map<string, Fault>();
  for (let round = 0; round < ROUNDS_MAX && (round === 0 || open.size > 0); round++) {
    open.clear();
    const left = namespaces.filter((namespace) => !refused.has(namespace));
    const view = await readAll(api, site, left);
    if (!view.ok) return view;
    for (const [namespace, fault] of view.value.unread) refused.set(namespace, fault);
    const wanted = wantedIn(view.value);
    for (const [namespace, own] of view.value.own) {
      const taken = takenName(view.value, namespace, wanted);
      if (taken !== undefined) {
        refused.set(namespace, taken);
        continue;
      }
      const steps = stepsIn(site, namespace, own, wanted);
      if (steps.length === 0) continue;
      const done = await carryOut(api, steps);
      if (done.ok) open.set(namespace, lingering(steps) ?? unsettled(undefined));
      else if (done.error.code === 'conflict') open.set(namespace, unsettled(done.error));
      else if (isRefusal(done.error)) refused.set(namespace, done.error);
      else return done;
    }
  }
  return ok(new Map([...refused, ...open]));
};

/** Returns the groups that match the desired state exactly, and the number of our objects that differ from it. */
export const compareAll = (
  site: Site,
  view: View,
  wanted: Wanted,
): { readonly sound: ReadonlySet<Group>; readonly foreign: number } => {
  const sound = new Set<Group>();
  let foreign = 0;
  for (const [namespace, own] of view.own) {
    const groups = groupsOf(own, site.owner);
    for (const [name, standing] of groups) {
      if (groupOf(site, namespace, name) === undefined) foreign += standing.length;
    }
    for (const group of groupsFor([namespace])) {
      const standing = groups.get(groupName(site, group.direction)) ?? [];
      const asked = new Map(wanted(group).map((body) => [body.metadata.name, body]));
      const odd = standing.filter((seen) => {
        const body = asked.get(seen.name);
        return body === undefined || !isAsAsked(seen, body);
      });
      foreign += odd.length;
      if (odd.length === 0 && standing.length === asked.size) sound.add(group);
    }
  }
  return { sound, foreign };
};
