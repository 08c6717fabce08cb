/** Finds the lane that leads to an address. Each actor remembers its own routes. */

import type { Declaration } from '#native/lanes/fields.ts';
import type { Lane } from '#native/lanes/lane.ts';
import { compile, type Protocol } from '#native/lanes/layout.ts';
import type { Register } from '#native/lanes/register.ts';
import type { Address } from '../actor.ts';
import { KEEPER } from '../durable/keeping.ts';
import type { OnFull } from '../spec.ts';
import { type ActorPlace, type PoolPlace, resolve } from '../system/directory.ts';
import type { Confirmations } from './confirmations.ts';
import { checkAddress, type Verbs, verbsOf } from './misuse.ts';
import { hashOf, leastLoaded, nextInTurn, rendezvous } from './router.ts';
import type { LoadOf } from './work.ts';

export type Route = {
  /** Index of the receiving actor, or -1 if the address matches no actor or is a pool. */
  readonly target: number;
  readonly lane: Lane | undefined;
  readonly declaration: Declaration;
  readonly protocol: Protocol;
  readonly verbs: Verbs;
  /** The kind of the last tell. A tell of the same kind needs no lookup in `verbs`. */
  told: string;
  readonly onFull: OnFull;
  incarnation: number;
  gone: boolean;
  readonly answers: AnswerRoom;
  /**
   * Where the receiver writes which deliveries it has confirmed. Only set where deliveries are sent.
   */
  readonly confirmed: Confirmations | undefined;
  /** Set when the address is a pool. */
  readonly pool: Pool | undefined;
};

/** The space reserved for answers in the return lane, in words. `bespoken` is the part that the open questions may need. */
export type AnswerRoom = { readonly words: number; bespoken: number };

export type OutLane = {
  readonly lane: Lane;
  readonly onFull: OnFull;
  readonly answersOnly: boolean;
  readonly confirmed?: Confirmations;
};

/** Creates a lane to an actor, for messages of this declaration or, without one, for answers. Returns undefined if not allowed. */
export type Lay = (to: number, declaration: Declaration | undefined) => OutLane | undefined;

/** A pool as one sender sees it. */
export class Pool {
  declare readonly place: PoolPlace;
  declare readonly members: readonly Route[];
  private last = -1;
  private readonly usable = (member: number): boolean => !this.members[member]!.gone;

  private readonly load = (member: number): number => this.loadOf(this.members[member]!);
  declare private readonly loadOf: (route: Route) => number;

  constructor(place: PoolPlace, members: readonly Route[], loadOf: (route: Route) => number) {
    this.loadOf = loadOf;
    this.place = place;
    this.members = members;
  }

  /** The members that get this message. None when all have ended for good. */
  receivers(message: object): readonly Route[] {
    const { route, by = '' } = this.place;
    const { length } = this.members;
    if (route === 'broadcast') return this.members.filter((member) => !member.gone);
    const key = (message as { readonly [field: string]: unknown })[by];
    const at =
      route === 'consistent-hash'
        ? rendezvous(hashOf(key), length, this.usable)
        : route === 'least-loaded'
          ? leastLoaded(this.last, length, this.usable, this.load)
          : nextInTurn(this.last, length, this.usable);
    if (at < 0) return [];
    this.last = at;
    return [this.members[at]!];
  }

  /**
   * The member of a `consistent-hash` pool that gets a delivery. A repeated delivery stays with its ended member if the substitute is
   * past its number, because the substitute would confirm it as a duplicate without ever having seen it.
   */
  receiverOf(message: object, n: number): Route | undefined {
    const { members, place } = this;
    const wasRouted = (to: Route | undefined): boolean => n <= (to?.confirmed?.routedUpTo ?? 0);
    const [living] = this.receivers(message);
    if (!wasRouted(living)) return living;
    const key = (message as { readonly [field: string]: unknown })[place.by ?? ''];
    const hadIt = (member: number): boolean => wasRouted(members[member]);
    return members[rendezvous(hashOf(key), members.length, hadIt)];
  }
}

/** Marks an empty entry of the cache. With `undefined`, a message to `undefined` would take the route that was left there. */
const NOBODY: Address = { name: '', declaration: {} };

/** Routes that match no actor are evicted at this number, because a program may build addresses from its input. */
const MISSES_MAX = 1024;

export class Routes {
  private readonly byName = new Map<string, Route>();
  private readonly byBranch = new Map<string, Map<string, Route>>();
  /** The routes of both maps. A list is much quicker to go through, which each start and end of an actor requires. */
  private known: Route[] = [];
  private readonly answerRooms = new Map<number, AnswerRoom>();
  private misses = 0;
  /** Caches the last two routes. Most steps send to at most two addresses, so this saves a lookup. */
  private lastAddress = NOBODY;
  private lastRoute: Route | undefined;
  private olderAddress = NOBODY;
  private olderRoute: Route | undefined;
  declare private readonly places: readonly ActorPlace[];
  declare private readonly path: string;
  declare private readonly register: Register;
  /** By index of the receiving actor. */
  declare readonly lanes: Map<number, OutLane>;
  declare private readonly lay: Lay;
  declare private readonly loadWith: LoadOf;

  constructor(
    places: readonly ActorPlace[],
    path: string,
    register: Register,
    lanes: Map<number, OutLane>,
    lay: Lay = () => undefined,
    loadWith: LoadOf = (_, waiting) => waiting,
  ) {
    this.loadWith = loadWith;
    this.places = places;
    this.path = path;
    this.register = register;
    this.lanes = lanes;
    this.lay = lay;
  }

  to(address: Address): Route {
    if (address === this.lastAddress) return this.lastRoute!;
    const route = address === this.olderAddress ? this.olderRoute! : this.find(address);
    this.olderAddress = this.lastAddress;
    this.olderRoute = this.lastRoute;
    this.lastAddress = address;
    this.lastRoute = route;
    return route;
  }

  /** Returns the route to the keeper of the address's durable mailbox, or undefined if there is none or this actor is the keeper. */
  keeperOf(address: Address): Route | undefined {
    const route = this.to(address);
    const keeper = this.keeperBehind(route);
    if (keeper !== undefined && this.places[route.target]?.pool !== undefined) {
      throw new TypeError(
        `${address.name}: a durable pool takes deliveries by its own address only`,
      );
    }
    return keeper;
  }

  /** The actors to which a delivery to this address may be written. */
  receiversOf(address: Address): readonly Route[] {
    const route = this.to(address);
    const keeper = this.keeperBehind(route);
    return keeper === undefined ? (route.pool?.members ?? [route]) : [keeper];
  }

  private keeperBehind({ target, pool, declaration }: Route): Route | undefined {
    const path = this.places[pool?.members[0]?.target ?? target]?.keeper;
    if (path === undefined || path === this.path) return undefined;
    return this.to({ name: KEEPER, branch: `.${path}`, declaration });
  }

  /** True if an address with this name has led to a living actor that this one may not send to. */
  isBarred(name: string): boolean {
    const lacksLane = ({ target, lane, gone }: Route): boolean =>
      target >= 0 && lane === undefined && !gone;
    return [this.byName, ...this.byBranch.values()].some((routes) => {
      const route = routes.get(name);
      return route !== undefined && (route.pool?.members ?? [route]).some(lacksLane);
    });
  }

  /** The protocol with which this actor writes to that one. Undefined unless there is exactly one. */
  protocolFor(actor: number): Protocol | undefined {
    let found: Protocol | undefined;
    for (const { target, pool, protocol } of this.known) {
      if (target !== actor && !pool?.members.some((member) => member.target === actor)) continue;
      if (found !== undefined && found !== protocol) return undefined;
      found = protocol;
    }
    return found;
  }

  private find(address: Address): Route {
    checkAddress(address);
    if (this.misses >= MISSES_MAX) this.renew();
    const { name, branch } = address;
    if (branch === undefined) return this.byName.get(name) ?? this.add(address, this.byName, name);
    let routes = this.byBranch.get(branch);
    if (routes === undefined) {
      routes = new Map();
      this.byBranch.set(branch, routes);
    }
    return routes.get(name) ?? this.add(address, routes, name);
  }

  /** Called when actors have started or ended. */
  refresh(): void {
    for (const route of this.known) {
      if (route.target >= 0) this.update(route);
      else for (const member of route.pool?.members ?? []) this.update(member);
    }
  }

  private update(route: Route): void {
    route.incarnation = this.register.incarnation(route.target);
    const wasGone = route.gone;
    route.gone = this.register.life(route.target) === 'gone';
    // No lane is laid to an actor that has ended, but a restart of its group brings it back.
    if (wasGone && !route.gone && route.lane === undefined) {
      Object.assign(route, this.routeTo(route.target, route));
    }
  }

  /** Called when actors are added or removed at run time. Evicts routes to missing or removed actors, so they are resolved again. */
  renew(): void {
    // Routes are refreshed first, because a held message keeps its route, and later refreshes do not reach an evicted route.
    this.refresh();
    this.misses = 0;
    this.lastAddress = NOBODY;
    this.olderAddress = NOBODY;
    const { isOver } = this;
    if (!this.known.some(isOver)) return;
    this.known = this.known.filter((route) => !isOver(route));
    for (const routes of [this.byName, ...this.byBranch.values()]) {
      for (const [name, route] of routes) if (isOver(route)) routes.delete(name);
    }
    for (const [branch, routes] of this.byBranch)
      if (routes.size === 0) this.byBranch.delete(branch);
  }

  private readonly isOver = ({ target, pool }: Route): boolean =>
    pool?.members.some(this.isOver) ?? (target < 0 || this.places[target]!.vacant === true);

  /** Forgets these actors, so that other actors can reuse their indices. */
  part(actors: readonly number[]): void {
    this.renew();
    for (const actor of actors) {
      this.lanes.delete(actor);
      this.answerRooms.delete(actor);
    }
  }

  /** The lane for answers to this actor. Undefined when it has ended for good. */
  wayBack(asker: number): Lane | undefined {
    const isThere = this.places[asker] !== undefined && this.register.life(asker) !== 'gone';
    return (this.lanes.get(asker) ?? (isThere ? this.lay(asker, undefined) : undefined))?.lane;
  }

  private add(address: Address, routes: Map<string, Route>, key: string): Route {
    const found = resolve(this.places, this.path, address.name, address.branch);
    const route =
      found.found === 'pool'
        ? this.poolRoute(address, found.members, found.pool)
        : this.routeTo(found.found === 'one' ? found.index : -1, address);
    if (route.target < 0 && route.pool === undefined) this.misses++;
    routes.set(key, route);
    this.known.push(route);
    return route;
  }

  private routeTo(target: number, { declaration }: Pick<Address, 'declaration'>): Route {
    const isGone = target < 0 || this.register.life(target) === 'gone';
    const known = this.lanes.get(target);
    const isMissing = known === undefined || known.answersOnly;
    // A remote actor that has ended for good runs again when its node restarts, and the route is kept until then.
    const mayRun = !isGone || this.places[target]?.at !== undefined;
    const out = (isMissing && mayRun ? this.lay(target, declaration) : undefined) ?? known;
    return {
      target,
      lane: out === undefined || out.answersOnly ? undefined : out.lane,
      declaration,
      protocol: compile(declaration),
      verbs: verbsOf(declaration),
      told: '',
      onFull: out?.onFull ?? 'backpressure',
      incarnation: target < 0 ? 0 : this.register.incarnation(target),
      gone: isGone,
      answers: this.answersOf(target, out),
      confirmed: out?.confirmed,
      pool: undefined,
    };
  }

  /**
   * All addresses of an actor share its room for answers. All lanes of a system have the same size
   * and keep a quarter for answers.
   */
  private answersOf(target: number, out: OutLane | undefined): AnswerRoom {
    const known = this.answerRooms.get(target);
    if (known !== undefined) return known;
    const room = { words: out?.lane.quarter ?? 0, bespoken: 0 };
    if (out !== undefined) this.answerRooms.set(target, room);
    return room;
  }

  /** Estimates an actor's load from what this sender can see: its own unread messages and open questions, and a running step. */
  private loadOf({ target, lane, answers, protocol }: Route): number {
    if (this.register.life(target) !== 'up') return Number.POSITIVE_INFINITY;
    const questions = answers.bespoken / Math.max(1, protocol.answerWords);
    return Math.max(this.loadWith(target, lane?.unread() ?? 0), questions);
  }

  private poolRoute(address: Address, members: readonly number[], place: PoolPlace): Route {
    const pool = new Pool(
      place,
      members.map((index) => this.routeTo(index, address)),
      (route) => this.loadOf(route),
    );
    return { ...this.routeTo(-1, address), gone: false, pool };
  }
}
