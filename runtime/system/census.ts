/**
 * The places of actors in the tree. Children can be added and removed at run time, while those from the start keep their places.
 * Shared memory is reserved for the largest number, and takes physical memory only when it is used.
 */
import { unixMs } from '#native/clock.ts';
import { mappedMemory } from '#native/lanes/mapped-memory.ts';
import { hex } from '#proto/bytes.ts';
import { metricsBytes } from '../metrics/metrics.ts';
import type { StartFailure } from '../outcomes.ts';
import { SPEAKING } from '../remote/spread.ts';
import { type ChildSpec, PROXIES_MAX, type SupervisorSpec } from '../spec.ts';
import {
  type ActorPlace,
  actorsOf,
  type Found,
  hostOf,
  joinPath,
  placesOf,
  resolve,
  threadHint,
} from './directory.ts';
import type { Member } from './member.ts';
import { groupAt, withChild, withoutChild } from './supervision-tree.ts';
import type { Proxied } from './thread.ts';

/** The limits on concurrent actors that were started at run time, and on the additional threads for them. */
export const STARTED_MAX = 1024;
export const STARTED_THREADS_MAX = 256;
/** The limit on guests from all other nodes together: actors started there at run time that deliver to actors here. */
export const GUESTS_MAX = 1024;

/** The reason why a child cannot be added. */
export class Refusal extends Error {
  readonly failure: StartFailure;

  constructor(failure: StartFailure, text: string) {
    super(text);
    this.failure = failure;
  }
}

type Entry = ReturnType<typeof actorsOf>[number];

const memberOf = ({ spec }: Entry, place: ActorPlace): Member => ({
  place: {
    ...{ ...place, mailbox: spec.mailbox },
    ...(spec.at === undefined ? {} : { at: spec.at }),
    ...(spec.keeper === undefined ? {} : { keeper: spec.keeper }),
  },
  spec,
  metrics: mappedMemory(metricsBytes()),
  ...(place.origin === undefined ? {} : { sinceMs: unixMs() }),
  state: 'starting',
  restarts: 0,
  starts: 0,
});

export class Census {
  root: SupervisorSpec;
  /** In start order. */
  members: readonly Member[];
  /** By index. A free place keeps the name of its last actor. */
  readonly places: ActorPlace[];
  readonly actorsMax: number;
  readonly threadsMax: number;
  private readonly byIndex: Member[];
  private readonly byPath: Map<string, Member>;
  /** The places of the actors that were started with the system. */
  private readonly original: readonly ActorPlace[];
  private readonly freePlaces: number[] = [];
  private readonly freeThreads: number[] = [];
  /** Places that guests have, or have left and that are not free yet. */
  private readonly lent = new Set<number>();
  /** The same for proxies. */
  private readonly proxied = new Set<number>();
  /** The places that are kept for guests and proxies. */
  private readonly guestsMax: number;
  private readonly isOnlyNode: boolean;
  private threads: number;

  /** `isOnlyNode` is true if `nodes` lists only this node, which then has no network thread. */
  constructor(root: SupervisorSpec, isOnlyNode = false) {
    this.root = root;
    this.isOnlyNode = isOnlyNode;
    const entries = actorsOf(root);
    this.members = placesOf(root).map((place, k) => memberOf(entries[k]!, place));
    this.places = this.members.map((m) => m.place);
    this.byIndex = [...this.members];
    this.byPath = new Map(this.members.map((m) => [m.place.path, m]));
    this.original = [...this.places];
    this.threads = 1 + Math.max(-1, ...this.places.map((p) => p.thread));
    this.guestsMax = this.places.some(({ at }) => at !== undefined) ? GUESTS_MAX + PROXIES_MAX : 0;
    this.actorsMax = this.places.length + STARTED_MAX + this.guestsMax;
    this.threadsMax = this.threads + STARTED_THREADS_MAX;
  }

  /** The number of thread indices assigned so far. It is read at the first start. */
  get threadCount(): number {
    return this.threads;
  }

  member(index: number): Member {
    return this.byIndex[index]!;
  }

  memberAt(path: string): Member | undefined {
    return this.byPath.get(path);
  }

  /** Whether the tree has an actor at this path. */
  has(path: string): boolean {
    return this.byPath.has(path);
  }

  /** Resolves an address of the program. The usual ones take no longer if many actors have been started. */
  find(actor: string, branch?: string): Found {
    if (!branch?.startsWith('.')) return resolve(this.original, '', actor, branch);
    const place = this.byPath.get(branch.slice(1))?.place;
    return resolve(place?.actor === actor ? [place] : this.places, '', actor, branch);
  }

  residents(thread: number): readonly Member[] {
    return this.members.filter((m) => m.place.thread === thread);
  }

  /** The proxies for children of other nodes. They are outside the tree. */
  proxies(): readonly Member[] {
    return [...this.proxied].flatMap((index) => (this.isProxy(index) ? this.member(index) : []));
  }

  isProxy(index: number): boolean {
    return this.proxied.has(index) && this.places[index]!.vacant === undefined;
  }

  /** A new network thread needs the messages of the proxies, and of the local actors of the initial tree. */
  isNetworked(index: number): boolean {
    const { at, origin } = this.places[index]!;
    return this.isProxy(index) || (at === undefined && origin === undefined);
  }

  /** Assigns places to a child and its descendants. Throws a Refusal if that is not possible. */
  admit(under: string, child: ChildSpec): readonly Member[] {
    const group = groupAt(this.root, under);
    if (group === undefined || group.pool !== undefined) {
      const what = group === undefined ? 'no group' : 'a pool, whose members are alike';
      throw new Refusal('no-such-group', `${under} is ${what}`);
    }
    if (group.isInternal) throw new Refusal('no-such-group', `${under} is the runtime's own group`);
    const { pool: _, ...plain } = group;
    const entries = actorsOf({ ...plain, children: [child] }, under);
    const origin = under === '' ? child.name : `${under}.${child.name}`;
    if (group.children.some(({ name }) => name === child.name)) {
      throw new Refusal('name-taken', `${origin} is there already`);
    }
    const free = this.freePlaces.length + this.actorsMax - this.places.length;
    const left = free - (this.guestsMax - this.lent.size - this.proxied.size);
    if (entries.length > left) throw new Refusal('too-many', this.crowdText(STARTED_MAX - left));
    const before = this.members;
    try {
      const startId = hex(crypto.getRandomValues(new Uint8Array(6)));
      for (const entry of entries) this.settle(entry, origin, startId);
    } catch (error) {
      const settled = this.members.slice(before.length);
      this.members = before;
      this.vacate(settled);
      this.release(settled);
      throw error;
    }
    this.root = withChild(this.root, under, child);
    return this.members.slice(before.length);
  }

  /** Removes a child that was started at run time. Its places are not free until `release` is called. */
  remove(origin: string): readonly Member[] {
    const gone = this.members.filter((m) => m.place.origin === origin);
    this.members = this.members.filter((m) => m.place.origin !== origin);
    this.root = withoutChild(this.root, origin);
    this.vacate(gone);
    return gone;
  }

  /**
   * Assigns a place outside the tree to the actor at path `there` on the node of `program`. The guest's path is prefixed with the
   * program's, because durable mailboxes identify senders by path. Returns undefined if there are too many guests or proxies.
   */
  lend(program: Member, there: string, proxy?: Proxied): Member | undefined {
    const [taken, most] = proxy ? [this.proxied, PROXIES_MAX] : [this.lent, GUESTS_MAX];
    if (taken.size === most) return undefined;
    const index = this.freePlaces.shift() ?? this.places.length;
    const path = joinPath(program.place.path, there);
    const { name: actor, mailbox } = proxy ?? { ...program.spec, name: program.place.actor };
    const place = { ...program.place, index, path, origin: path, actor, mailbox };
    const guest: Member = {
      ...program,
      place,
      spec: { ...program.spec, mailbox },
      state: 'running',
    };
    taken.add(index);
    this.places[index] = guest.place;
    this.byIndex[index] = guest;
    return guest;
  }

  /** Marks the places as vacant, so that no address resolves to them. */
  vacate(members: readonly Member[]): void {
    const { places } = this;
    for (const { place } of members) {
      places[place.index] = { ...places[place.index]!, vacant: true };
      this.byPath.delete(place.path);
    }
  }

  /** Frees places to which nothing refers any more. `running` holds the threads that have not ended. */
  release(members: readonly Member[], running: ReadonlySet<number> = new Set()): void {
    for (const { place } of members) {
      this.freePlaces.push(place.index);
      this.lent.delete(place.index);
      this.proxied.delete(place.index);
      const isUsed = running.has(place.thread) || this.residents(place.thread).length > 0;
      if (!isUsed && !this.freeThreads.includes(place.thread)) this.freeThreads.push(place.thread);
    }
  }

  private crowdText(taken: number): string {
    const running = this.members.filter(({ place }) => place.origin !== undefined).length;
    const text = `${running} actors run that were started at run time (limit ${STARTED_MAX})`;
    if (running === taken) return text;
    return `${text}, and ${taken - running} have ended whose last messages still wait for their receivers`;
  }

  /** An actor started with a durable mailbox is wrapped in a group of the same name (durable/lines.ts). */
  private hostAt(home: string): Member | undefined {
    const inside = joinPath(home, home.slice(home.lastIndexOf('.') + 1));
    return (
      this.byPath.get(home) ??
      this.members.find(({ place }) => place.path === inside && place.origin === home) ??
      this.members.find(({ place }) => `.${home}` === SPEAKING && place.at !== undefined)
    );
  }

  private settle(entry: Entry, origin: string, startId: string): void {
    const { path, spec, pool, member } = entry;
    const home = hostOf(path, spec.thread);
    const host = this.hostAt(home);
    const isOwn = spec.thread === 'own' || (spec.thread === SPEAKING && this.isOnlyNode);
    if (!isOwn && host === undefined) {
      const running = this.members.map((m) => m.place);
      const hint = threadHint(running, path, spec.thread);
      throw new Refusal('failed', `${path}: thread ${spec.thread} is not a running actor${hint}`);
    }
    const thread = host?.place.thread ?? this.freeThreads.shift() ?? this.threads;
    if (thread === this.threadsMax) {
      const text = `${STARTED_THREADS_MAX} threads run for them: let some share a thread`;
      throw new Refusal('too-many', text);
    }
    if (thread === this.threads) this.threads++;
    const index = this.freePlaces.shift() ?? this.places.length;
    const standing = pool === undefined ? {} : { pool, member: member! };
    const { name, actor } = spec;
    const one = memberOf(entry, { index, path, name, actor, thread, origin, startId, ...standing });
    this.places[index] = one.place;
    this.byIndex[index] = one;
    this.byPath.set(path, one);
    this.members = [...this.members, one];
  }
}
