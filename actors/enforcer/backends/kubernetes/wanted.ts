/** Collects the policies that should be in force, and which of them can be. Pure. */
import type { Fault } from '../backend.ts';
import type { Direction } from '../firewall-rules.ts';
import { type Body, bodiesOf, type Group, type Site, type Spread } from './objects.ts';
import { piecesOf } from './pieces.ts';
import type { Wish } from './refusals.ts';
import { rivalOf, rivalReason } from './rivals.ts';
import { weightOfAll } from './shards.ts';
import type { Seen } from './steps.ts';

/** The policies by their ids, in the order in which they were asked for. */
export type Wishes = ReadonlyMap<string, Wish>;
export type Refused = ReadonlyMap<string, Fault>;
/** NetworkPolicies that others have made, by namespace. */
export type Others = ReadonlyMap<string, readonly Seen[]>;

const DIRECTIONS: readonly Direction[] = ['in', 'out'];

const fault = (reason: string): Fault => ({ code: 'not-enforceable', reason });

export const groupsFor = (namespaces: readonly string[]): readonly Group[] =>
  namespaces.flatMap((namespace) => DIRECTIONS.map((direction) => ({ namespace, direction })));

const isAbout = ({ claims, namespaces }: Wish, { namespace, direction }: Group): boolean =>
  namespaces.includes(namespace) && claims.some((claim) => claim.direction === direction);

/**
 * Finds the policies that cannot be enforced because of a foreign NetworkPolicy, or because pods do not see their clients' addresses
 * (the namespaces in `hidden`). A policy is enforced in all of its namespaces and directions, or not at all.
 */
export const beside = (
  wishes: Wishes,
  others: Others,
  hidden: ReadonlyMap<string, string>,
  site: Site,
): Refused => {
  const refused = new Map<string, Fault>();
  for (const [namespace, reason] of hidden) {
    for (const id of idsAbout(wishes, { namespace, direction: 'in' }, true)) {
      refused.set(id, fault(reason));
    }
  }
  for (const [namespace, policies] of others) {
    for (const direction of DIRECTIONS) {
      const rival = rivalOf(policies, site.podLabels, direction);
      if (rival === undefined) continue;
      for (const id of idsAbout(wishes, { namespace, direction }, true)) {
        if (refused.has(id)) continue;
        refused.set(id, fault(rivalReason(rival, direction, wishes.get(id)!.networks)));
      }
    }
  }
  return refused;
};

/** Counts the exceptions that a group of objects needs in all. */
const weightIn = (wishes: readonly Wish[], group: Group): number => {
  const claims = claimsIn(wishes, group);
  return weightOfAll(piecesOf(claims, 4)) + weightOfAll(piecesOf(claims, 6));
};

const claimsIn = (wishes: readonly Wish[], group: Group) =>
  wishes
    .filter((wish) => isAbout(wish, group))
    .flatMap(({ claims }) => claims.filter(({ direction }) => direction === group.direction));

/** Returns how many policies, counted from the first, stay within the limit together. */
const fitting = (wishes: readonly Wish[], groups: readonly Group[], max: number): number => {
  const fits = (count: number): boolean =>
    groups.every((group) => weightIn(wishes.slice(0, count), group) <= max);
  if (fits(wishes.length)) return wishes.length;
  let low = 0;
  let high = wishes.length;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (fits(middle)) low = middle;
    else high = middle;
  }
  return low;
};

/** Finds the policies for which the earlier ones leave no room. Dry runs do not count, because they write nothing. */
export const beyond = (
  wishes: Wishes,
  namespaces: readonly string[],
  exceptionsMax: number,
): Refused => {
  const all = [...wishes.values()].filter((wish) => !isDry(wish));
  const groups = groupsFor(namespaces);
  const count = fitting(all, groups, exceptionsMax);
  if (count === all.length) return new Map();
  const kept = all.slice(0, count);
  let room = groups.map((group) => exceptionsMax - weightIn(kept, group));
  // Each later policy is weighed by itself, because weighing all of them anew for each of thousands would take minutes.
  for (const wish of all.slice(count + 1)) {
    const left = groups.map((group, k) => room[k]! - weightIn([wish], group));
    if (left.some((one) => one < 0)) continue;
    kept.push(wish);
    room = left;
  }
  // Policies that cut into each other's networks weigh more together than apart.
  const taken = new Set(kept.slice(0, fitting(kept, groups, exceptionsMax)));
  const reason = `more than ${exceptionsMax} exceptions for the same pods (kubernetes.exceptionsMax)`;
  return new Map(all.flatMap((wish) => (taken.has(wish) ? [] : [[wish.entry.id, fault(reason)]])));
};

/** A dry run is checked like every other policy, but nothing is written. */
export const isDry = ({ entry }: Wish): boolean => entry.rule.guardrails.dry_run === true;

/** Builds the objects of a group, with inner blocks first and the base last. */
export const bodiesFor = (
  site: Site,
  group: Group,
  wishes: Wishes,
  spread?: Spread,
): readonly Body[] => {
  const own = [...wishes.values()].filter((wish) => !isDry(wish) && isAbout(wish, group));
  const untilMs = own.reduce((latest, { entry }) => Math.max(latest, entry.expiresMs), 0);
  return bodiesOf(site, group, claimsIn(own, group), untilMs, spread);
};

/** The ids of the policies that apply to a group. */
export const idsAbout = (wishes: Wishes, group: Group, withDry: boolean): readonly string[] =>
  [...wishes].flatMap(([id, wish]) =>
    isAbout(wish, group) && (withDry || !isDry(wish)) ? [id] : [],
  );
