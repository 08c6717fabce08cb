/** Pure functions that assign places to actors and resolve addresses to them. */
import { KEEPER } from '../durable/keeping.ts';
import type { OwnPlace } from '../own-place.ts';
import type { ActorSpec, ChildSpec, PoolRouting, SupervisorSpec } from '../spec.ts';

/** The pool that an actor is a member of. */
export type PoolPlace = PoolRouting & { readonly path: string; readonly size: number };

/** One actor of the system: its index is its place in start order. */
export type ActorPlace = {
  readonly index: number;
  /** Names from below the root, joined by dots: `v1.replica`. */
  readonly path: string;
  readonly name: string;
  readonly actor: string;
  readonly thread: number;
  readonly pool?: PoolPlace;
  /** The actor's number in its pool, counted from 1. */
  readonly member?: number;
  /** The mailbox settings that senders need. */
  readonly mailbox?: Pick<ActorSpec['mailbox'], 'depth' | 'onFull'>;
  /** For an actor started at run time, the path of the child that it was started with. */
  readonly origin?: string;
  /** Distinguishes that child from earlier and later ones with the same path, also across processes. */
  readonly startId?: string;
  /** The number of the actor's first incarnation, since other actors may have used this place before. */
  readonly firstLife?: number;
  /** The other node on which it runs. */
  readonly at?: string;
  /** Path of the actor that keeps what is delivered to this one. */
  readonly keeper?: string;
  /** The actor has ended, and the place is unoccupied. */
  readonly vacant?: true;
};

export type Found =
  | { readonly found: 'one'; readonly index: number }
  /** A pool: its members in start order. */
  | { readonly found: 'pool'; readonly members: readonly number[]; readonly pool: PoolPlace }
  | { readonly found: 'none' }
  | { readonly found: 'many'; readonly paths: readonly string[] };

export const indicesOf = (found: Found): readonly number[] =>
  found.found === 'pool' ? found.members : found.found === 'one' ? [found.index] : [];

export const joinPath = (parent: string, name: string): string =>
  parent === '' ? name : `${parent}.${name}`;

type Entry = Pick<ActorPlace, 'path' | 'pool' | 'member'> & { readonly spec: ActorSpec };

/** Every actor of the tree in start order, with its path. */
export const actorsOf = (supervisor: SupervisorSpec, path = ''): readonly Entry[] =>
  supervisor.children.flatMap((child: ChildSpec, k): readonly Entry[] => {
    const own = joinPath(path, child.name);
    if (child.kind === 'supervisor') return actorsOf(child, own);
    const { pool, children } = supervisor;
    if (pool === undefined) return [{ path: own, spec: child }];
    return [
      { path: own, spec: child, pool: { ...pool, path, size: children.length }, member: k + 1 },
    ];
  });

/** The path of the enclosing group, which is '' for the root. */
export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('.')));

/** Whether `path` is `top` or a descendant of it. */
export const isAtOrBelow = (top: string, path: string): boolean =>
  path === top || path.startsWith(`${top}.`);

/** Resolves a `thread` setting to an actor's path. The setting is a sibling's name, or a dot followed by a full path. */
export const hostOf = (path: string, thread: string): string =>
  thread.startsWith('.') ? thread.slice(1) : joinPath(parentOf(path), thread);

/** The rest of the error text for a `thread` that names none of `places`. It often means a group, a pool or an actor of another group. */
export const threadHint = (places: readonly ActorPlace[], path: string, thread: string): string => {
  const name = thread.slice(thread.lastIndexOf('.') + 1);
  // A durable mailbox has the name of its actor, and comes before it.
  const own = places.filter((p) => p.actor !== KEEPER);
  const meant =
    own.find((p) => isAtOrBelow(hostOf(path, thread), p.path)) ??
    own.find((p) => p.path.split('.').includes(name));
  const where = thread.startsWith('.') ? '' : ' in the same group';
  return meant === undefined ? where : `${where}; did you mean .${meant.path}?`;
};

/** Numbers actors and threads. Throws a RangeError for a thread that names no earlier actor. */
export const placesOf = (root: SupervisorSpec): readonly ActorPlace[] => {
  const places: ActorPlace[] = [];
  let threads = 0;
  for (const { path, spec, pool, member } of actorsOf(root)) {
    const home = hostOf(path, spec.thread);
    const host = spec.thread === 'own' ? undefined : places.find((p) => p.path === home);
    if (spec.thread !== 'own' && host === undefined) {
      const hint = threadHint(places, path, spec.thread);
      throw new RangeError(`${path}: thread ${spec.thread} is not an earlier actor${hint}`);
    }
    if (places.some((p) => p.path === path)) throw new RangeError(`${path}: name is taken`);
    const thread = host?.thread ?? threads++;
    const { name, actor } = spec;
    const standing = pool === undefined ? {} : { pool, member: member! };
    places.push({ index: places.length, path, name, actor, thread, ...standing });
  }
  return places;
};

/** The part of a place that is passed to its actor. */
export const ownPlaceOf = ({ path, pool, member = 0 }: ActorPlace): OwnPlace =>
  pool === undefined ? { path } : { path, pool: { member, size: pool.size } };

const within = (scope: string, path: string): boolean =>
  scope === '' || path.startsWith(`${scope}.`);

/** The path used to resolve addresses. For a member of a pool, this is the pool's path. */
export const standing = (place: ActorPlace): string => place.pool?.path ?? place.path;

const verdict = (candidates: readonly ActorPlace[]): Found => {
  const first = candidates[0];
  if (first === undefined) return { found: 'none' };
  const stands = [...new Set(candidates.map(standing))];
  if (stands.length > 1) return { found: 'many', paths: stands };
  if (first.pool === undefined) return { found: 'one', index: first.index };
  // Places are used again, so their order need not be that of the members.
  const members = [...candidates].sort((a, b) => (a.member ?? 0) - (b.member ?? 0));
  return { found: 'pool', members: members.map((c) => c.index), pool: first.pool };
};

/** Searches one scope: first its direct children, then the actors in its groups. */
const inScope = (places: readonly ActorPlace[], scope: string, actor: string): Found => {
  const below = places.filter((p) => p.actor === actor && within(scope, p.path));
  const children = below.filter((p) => parentOf(standing(p)) === scope);
  return verdict(children.length > 0 ? children : below);
};

const inBranch = (
  places: readonly ActorPlace[],
  scope: string,
  actor: string,
  branch: string,
): Found => {
  const here = places.filter((p) => within(scope, p.path));
  const named = here.filter((p) => p.actor === actor && p.name === branch);
  if (named.length === 1) return { found: 'one', index: named[0]!.index };
  if (named.length > 1) return { found: 'many', paths: named.map((c) => c.path) };
  const scopes = new Set<string>();
  for (const p of here) {
    const parts = p.path.split('.');
    parts.slice(0, -1).forEach((part, k) => {
      const path = parts.slice(0, k + 1).join('.');
      if (part === branch && (path === scope || within(scope, path))) scopes.add(path);
    });
  }
  if (scopes.size !== 1) {
    return scopes.size === 0 ? { found: 'none' } : { found: 'many', paths: [...scopes] };
  }
  return inScope(places, [...scopes][0]!, actor);
};

/** Finds the actor at this path, or inside the group or pool at this path. */
const atPath = (places: readonly ActorPlace[], actor: string, path: string): Found => {
  const place = places.find((p) => p.path === path && p.actor === actor);
  if (place !== undefined) return { found: 'one', index: place.index };
  const inside = places.filter((p) => p.actor === actor && within(path, p.path));
  // A child that joins the group later must not make the group's address ambiguous.
  const original = inside.filter(({ origin }) => origin === undefined || !within(path, origin));
  return verdict(original.length > 0 ? original : inside);
};

/**
 * An actor started at run time is found by its full path. It is found by name only from within the child that it was started with,
 * because a unique name could otherwise become ambiguous later.
 */
const isKnownTo = (from: string, { origin, vacant }: ActorPlace): boolean =>
  vacant === undefined && (origin === undefined || origin === from || within(origin, from));

/**
 * Finds the actor that an address means to a sender: in the sender's own branch first (its siblings, then groups
 * of the branch), then upwards. A branch named by the address is looked for in the same order; one that begins with a
 * dot is a whole path. If `#` and a `startId` follow, it finds only that child, and no namesake.
 */
export const resolve = (
  places: readonly ActorPlace[],
  from: string,
  actor: string,
  branch?: string,
): Found => {
  if (branch?.startsWith('.')) {
    const [path = '', id] = branch.slice(1).split('#');
    const standing = places.filter((p) => !p.vacant && (id === undefined || p.startId === id));
    return atPath(standing, actor, path);
  }
  const known = places.filter((place) => isKnownTo(from, place));
  let scope = parentOf(from);
  for (;;) {
    const found =
      branch === undefined ? inScope(known, scope, actor) : inBranch(known, scope, actor, branch);
    if (found.found !== 'none' || scope === '') return found;
    scope = parentOf(scope);
  }
};

/** Returns the candidates in the nearest branch that has any, searching from the group of `from` upwards. */
export const nearestOf = (
  places: readonly ActorPlace[],
  from: string,
  candidates: readonly number[],
): readonly number[] => {
  let scope = parentOf(from);
  for (;;) {
    const inside = candidates.filter((index) => within(scope, places[index]!.path));
    if (inside.length > 0 || scope === '') return inside;
    scope = parentOf(scope);
  }
};
