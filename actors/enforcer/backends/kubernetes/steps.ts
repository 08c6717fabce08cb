/**
 * Orders the writes that lead from the present objects to the wanted ones, so that a crash between any two of them
 * harms nobody. Pure.
 */
import { canonicalJson } from '#proto/json.ts';
import { type Body, groupIn, type Labels, type Rule, type Spec } from './objects.ts';

/** A NetworkPolicy as read from the API. */
export type Seen = {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly labels: Labels;
  readonly annotations: Labels;
  readonly spec: Spec;
  /** The field managers that own fields of the object. */
  readonly managers: readonly string[];
  /** A deleted object stays in force until its finalizers have been removed. */
  readonly finalizers: readonly string[];
};

export type Step =
  /** `over` is our present object of this name, if there is one. An opening stays only until the other steps are done. */
  | {
      readonly kind: 'apply';
      readonly body: Body;
      readonly over: Seen | undefined;
      readonly isOpening?: true;
    }
  | { readonly kind: 'delete'; readonly seen: Seen };

/** Says whether the object enforces what was asked for. Labels and annotations that others added do not matter. */
export const isAsAsked = (seen: Seen, { metadata, spec }: Body): boolean =>
  canonicalJson(seen.spec) === canonicalJson(spec) &&
  holds(seen.labels, metadata.labels) &&
  holds(seen.annotations, metadata.annotations);

export const holds = (all: Labels, some: Labels): boolean =>
  Object.entries(some).every(([key, value]) => all[key] === value);

/** Returns a test of whether a list of peers or ports has all of another. A rule without the list allows everything. */
const having = (all: readonly object[] | undefined) => {
  const known = new Set(all?.map((one) => canonicalJson(one)));
  return (some: readonly object[] | undefined): boolean =>
    all === undefined || (some?.every((one) => known.has(canonicalJson(one))) ?? false);
};

/** Says whether `stored` differs from `asked` at most by further rules, peers and ports, so that it shuts out nobody else. */
export const allowsAllOf = (stored: Spec, asked: Spec): boolean => {
  const scope = ({ podSelector, policyTypes = [] }: Spec) =>
    canonicalJson([podSelector, policyTypes]);
  const covers = (rules: readonly Rule[] = [], wanted: readonly Rule[] = []): boolean => {
    const tests = rules.map(({ from, to, ports }) => ({
      hasPeers: having(from ?? to),
      hasPorts: having(ports),
    }));
    return wanted.every(({ from, to, ports }) =>
      tests.some(({ hasPeers, hasPorts }) => hasPeers(from ?? to) && hasPorts(ports)),
    );
  };
  return (
    scope(stored) === scope(asked) &&
    covers(stored.ingress, asked.ingress) &&
    covers(stored.egress, asked.egress)
  );
};

/**
 * The objects of a group are additive, so one of them alone blocks traffic that the others would allow. The base is therefore set to
 * allow everything before a group of several objects is created or deleted. Inner blocks are written before the blocks that except
 * them, and obsolete objects are deleted last. After each step, traffic that both the old and the new state allow is allowed, and
 * traffic that both deny is denied, unless the base is open. `wanted` lists inner blocks first and the base last. An empty list
 * removes the whole group.
 */
export const stepsOf = (
  wanted: readonly Body[],
  current: readonly Seen[],
  open: Body,
): readonly Step[] => {
  const standing = new Map(current.map((seen) => [seen.name, seen]));
  const base = standing.get(open.metadata.name);
  const names = new Set(wanted.map(({ metadata }) => metadata.name));
  const stale = current.filter(({ name }) => !names.has(name));
  const steps: Step[] = [];
  const several =
    wanted.length === 0 ? current.length > 1 : base === undefined && wanted.length > 1;
  const opens = several && (base === undefined || !isAsAsked(base, open));
  if (opens) steps.push({ kind: 'apply', body: open, over: base, isOpening: true });
  for (const body of wanted) {
    const over = standing.get(body.metadata.name);
    const isBase = body.metadata.name === open.metadata.name;
    if (over !== undefined && isAsAsked(over, body) && !(isBase && opens)) continue;
    steps.push({ kind: 'apply', body, over });
  }
  // The base, which is open by now, is deleted after all others.
  stale.sort((a, b) => Number(a === base) - Number(b === base) || (a.name < b.name ? -1 : 1));
  for (const seen of stale) steps.push({ kind: 'delete', seen });
  return steps;
};

/** Sorts objects into their groups. `current` must contain only our own objects. */
export const groupsOf = (
  current: readonly Seen[],
  owner: string,
): ReadonlyMap<string, readonly Seen[]> => {
  const groups = new Map<string, Seen[]>();
  for (const seen of current) {
    const group = groupIn(seen.name, owner);
    groups.set(group, [...(groups.get(group) ?? []), seen]);
  }
  return groups;
};
