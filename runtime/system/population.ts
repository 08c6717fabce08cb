/**
 * The actors and threads of a system, and the operations on them: starting an actor, noting its exit, and cleaning up after a dead
 * thread. It makes no decisions.
 */
import { availableParallelism } from 'node:os';
import type { Declaration } from '#native/lanes/fields.ts';
import { evacuatedIn, Hand } from '#native/lanes/hand.ts';
import { type EndReason, openRegister, type Register } from '#native/lanes/register.ts';
import { arenaTable, SlabPool } from '#native/lanes/slab.ts';
import { openWakers, type Wakers } from '#native/lanes/wakers.ts';
import { putBack } from '../mailbox/fall.ts';
import { type LoadOf, loadsIn } from '../mailbox/work.ts';
import { buildOf } from '../own-modules.ts';
import { FLIGHT_MESSAGES, LANE_DEFAULTS, type SystemSpec, TRACE_DEFAULTS } from '../spec.ts';
import { Sightings } from '../trace/sightings.ts';
import type { TapSpec } from '../trace/tap.ts';
import { Census } from './census.ts';
import { fillCodeCache } from './code-cache.ts';
import { type InHand, readRecord } from './death.ts';
import { knownSendings } from './known-sendings.ts';
import { layLanes } from './laying.ts';
import { Links, readersOf } from './links.ts';
import { type Member, residentOf, settledOf } from './member.ts';
import { giveUpShared, sharedMemory } from './shared-memory.ts';
import { openSpares, type Spares } from './spares.ts';
import { urgentModules } from './start-order.ts';
import type { Link, MainControl, Seed, Sending, ThreadSetup } from './thread.ts';
import {
  bootThread,
  type End,
  spawnThread,
  type Thread,
  type ThreadListener,
  tellAll,
  whileAlive,
} from './threads.ts';

const SPIN_US = 50;
const START_DEADLINE_MS = 60_000;
/** The lowest priority that a thread can have. */
const NICE_MAX = 19;

export type PopulationListener = ThreadListener & {
  /** Called when spare threads keep exiting, so that no more are started. */
  readonly broken: (error: Error) => void;
};

export class Population {
  readonly census: Census;
  /** The `sends` of the initial tree, and the addresses among them that match no actor. */
  sends: { all: readonly Sending[]; unresolved: readonly string[] } = { all: [], unresolved: [] };
  readonly sightings: Sightings;
  readonly loadWith: LoadOf;
  private readonly spec: SystemSpec;
  private readonly main: MainControl;
  private readonly on: PopulationListener;
  private readonly memory: ReturnType<typeof sharedMemory>;
  private readonly wakers: Wakers;
  readonly register: Register;
  private readonly evacuated: (actor: number) => number;
  private readonly byThread = new Map<number, Thread>();
  private readonly spares: Spares;
  readonly links: Links;
  readonly protocols = new Map<number, Declaration>();
  private isClosed = false;

  constructor(spec: SystemSpec, main: MainControl, on: PopulationListener) {
    this.spec = spec;
    this.main = main;
    this.on = on;
    this.census = new Census(spec.root, spec.nodes?.all.length === 1);
    const { places, threadsMax, actorsMax } = this.census;
    this.memory = sharedMemory(spec.slabs, threadsMax, actorsMax);
    this.loadWith = loadsIn(this.memory);
    const traced = spec.trace ?? TRACE_DEFAULTS;
    this.sightings = new Sightings(places, traced, (taps) => this.tap(taps));
    this.wakers = openWakers(this.memory.wakers);
    this.register = openRegister(this.memory.register);
    this.evacuated = evacuatedIn(this.memory.hands);
    this.links = new Links(this.memory.arena, this.wakers, this.register);
    const { spares, memoryMb, codeCache } = spec;
    // By default there is one spare that has loaded no actor. It costs little and saves the time to boot a thread.
    const like = { preload: spares === undefined ? [] : urgentModules(spec.root), memoryMb };
    this.spares = openSpares(spares ?? 1, like, codeCache, on.broken);
  }

  get members(): readonly Member[] {
    return this.census.members;
  }

  thread(member: Member): Thread | undefined {
    return this.byThread.get(member.place.thread);
  }

  threads(): readonly Thread[] {
    return [...this.byThread.values()];
  }

  /** Returns a value that differs from the previous one if the thread has had work in between. */
  worked(thread: number): number {
    return this.wakers.worked(thread);
  }

  residents(thread: number): readonly Member[] {
    return this.census.residents(thread);
  }

  incarnation(member: Member): number {
    return this.register.incarnation(member.place.index);
  }

  /** Counts the actor's unread messages. */
  depth({ place: { index } }: Member): number {
    return this.links.depthAt(index) + this.evacuated(index);
  }

  /** Counts the unread tells of an actor that has ended. */
  toldTo({ place: { index } }: Member): number {
    return this.links.toldTo(index) + this.evacuated(index);
  }

  /** Reclaims slabs that dead threads held. Returns how many slabs are still undecided. */
  sweepSlabs(): number {
    this.links.hasDropped = false;
    return this.links.sweep.pass();
  }

  /**
   * Creates the lanes before any actor starts. If the actors' sendings are not known yet, every thread loads its modules first.
   * Otherwise a thread loads them when its first actor starts.
   */
  async load(): Promise<void> {
    const { memoryMb, codeCache, build, nodes, node } = this.spec;
    const modules = this.modules();
    const residents = this.members.map((m) => residentOf(m, node.dataDir));
    const asked = { residents, places: this.census.places };
    const compiled = await fillCodeCache(codeCache, modules, memoryMb, asked);
    if (this.isClosed) throw new Error('the system has been stopped');
    const known = knownSendings(codeCache, build ?? buildOf(modules), this.members);
    if (compiled !== undefined) known.keep(compiled);
    // Other nodes need the protocols of all local actors, so all modules have to be loaded.
    const sendings = nodes === undefined ? (compiled?.sendings ?? known.read()) : undefined;
    if (sendings !== undefined) return this.lay(sendings);
    const threads = Array.from({ length: this.census.threadCount }, (_, k) => this.spawn(k));
    const names = (t: Thread): string =>
      Array.from(this.residents(t.index), (m) => m.place.path).join(', ');
    const told = await Promise.all(
      threads.map((t) => whileAlive(t, t.control.load(), `loading ${names(t)}`)),
    );
    this.lay(told.flat());
    await Promise.all(threads.map((t) => whileAlive(t, this.introduce(t), 'lanes')));
    known.keep({ sendings: told.flat(), sendsBy: this.members.map((m) => m.sendsBy ?? []) });
    await Promise.all(threads.flatMap((t) => this.reach(t)));
  }

  private lay(sendings: readonly Sending[]): void {
    const specs = this.members.map((m) => m.spec);
    const laid = layLanes(this.census.places, specs, sendings, this.spec.lanes ?? LANE_DEFAULTS);
    this.links.lay(laid);
    this.sends = { all: sendings, unresolved: laid.unresolved };
  }

  /** Sends the lanes to a thread that has loaded its modules, and fetches the protocols of its actors. */
  private async introduce(thread: Thread): Promise<void> {
    await Promise.all([this.ask(thread, this.residents(thread.index)), this.connect(thread)]);
  }

  private async ask(thread: Thread, members: readonly Member[]): Promise<void> {
    const protocols = await thread.control.protocols(members.map((m) => m.place.index));
    for (const [k, { index, declaration, ...reported }] of protocols.entries()) {
      this.protocols.set(index, declaration);
      Object.assign(members[k]!, reported);
    }
  }

  /** Resets the places of actors added at run time, and announces them to every thread. */
  async seat(members: readonly Member[]): Promise<void> {
    for (const { place } of members) {
      new Hand(this.memory.hands, place.index).forget();
      this.register.end(place.index, 'down'); // Clears the 'gone' state of the place's previous actor.
      const firstLife = this.register.incarnation(place.index);
      this.census.places[place.index] = { ...place, firstLife };
    }
    this.sightings.seated(members.map((m) => m.place));
    await this.announce(members);
  }

  /** Seats new actors and imports their modules. `check` throws if their start has been cancelled, and `end` rejects then. */
  async welcome(members: readonly Member[], check: () => void, end: Promise<never>): Promise<void> {
    await this.seat(members);
    const { dataDir } = this.spec.node;
    const offers: Sending[] = [];
    for (const index of new Set(members.map((m) => m.place.thread))) {
      check();
      const known = this.byThread.get(index);
      const residents = members.filter((m) => m.place.thread === index);
      const thread = known?.alive() ? known : this.spawn(index);
      const briefing = known === thread ? [] : this.brief(thread);
      const lodging = thread.control.lodge(residents.map((m) => residentOf(m, dataDir)));
      const loading = Promise.race([Promise.all([lodging, ...briefing]), end]);
      const [sendings] = await whileAlive(thread, loading, `loading ${residents[0]!.place.path}`);
      offers.push(...sendings.filter(({ service }) => service === 'offered'));
      await whileAlive(thread, this.ask(thread, residents), 'lanes');
    }
    if (offers.length === 0) return;
    this.links.offer(offers);
    await tellAll(this.threads(), (control) => control.serve(this.links.services));
  }

  /** Notifies every thread of the actors that now occupy these places, or that the places are vacant. */
  async announce(members: readonly Member[]): Promise<void> {
    const places = members.map((m) => this.census.places[m.place.index]!);
    await tellAll(this.threads(), (control) => control.admit(places));
  }

  /** Whether the actor runs on another node that is currently unreachable. */
  isAway({ place }: Member): boolean {
    return place.at !== undefined && this.register.life(place.index) === 'down';
  }

  isGone(member: Member): boolean {
    return this.register.life(member.place.index) === 'gone';
  }

  /** Whether the actor has ended permanently. Its place may already belong to another actor. */
  hasEnded(member: Member): boolean {
    return this.census.member(member.place.index) !== member || this.isGone(member);
  }

  toldUpTo(member: Member): number {
    return new Hand(this.memory.hands, member.place.index).toldUpTo;
  }

  /** Called when an actor has created a lane to a receiver that it did not know at the start. */
  linked(link: Link): void {
    this.links.add(link);
    for (const thread of readersOf(link, this.census.places)) {
      const control = this.byThread.get(thread)?.control;
      void control?.attach(link).catch(() => {}); // If the thread has ended, its replacement gets the lane.
    }
  }

  /** The modules of all actors, without duplicates. */
  private modules(): readonly string[] {
    return [...new Set(this.members.map((m) => m.spec.module))];
  }

  /** Tells a new thread of the lanes and of the live traces. */
  private connect({ control, index }: Thread): Promise<unknown> {
    const [links, taps] = [this.links.neededBy(index, this.census.places), this.sightings.specs()];
    const told = taps.length > 0 ? [control.tap(taps)] : [];
    return Promise.all([control.connect(links, this.links.services), ...told]);
  }

  /**
   * Resolves when the actor's io is open and its core has started, and rejects if either fails. Resolves to false if the actor has
   * already ended.
   */
  async start(member: Member): Promise<boolean> {
    member.state = 'starting';
    const { index, path } = member.place;
    const known = this.thread(member);
    const home = known?.alive() ? known : undefined;
    const thread = home ?? this.spawn(member.place.thread);
    // A stand-in's state in the register follows that of its actor on the other node.
    const isHere = member.spec.at === undefined;
    if (isHere) this.register.open(index);
    // A new thread gets all calls together, so that it wakes up once instead of three times.
    const laid = home ? [] : this.brief(thread);
    const work = Promise.all([...laid, thread.control.open(index, ++member.starts)]);
    await whileAlive(thread, work, `${path}: start`, START_DEADLINE_MS);
    if (member.state !== 'starting') return false;
    if (!thread.alive()) throw new Error(`${path}: its thread was ended while it started`);
    member.state = 'running';
    if (!this.protocols.has(index)) void this.ask(thread, [member]).catch(() => {}); // The thread has ended.
    if (isHere) this.register.begin(index);
    this.rouse();
    return true;
  }

  /** Makes the initial calls to a new thread. */
  private brief(thread: Thread): Promise<unknown>[] {
    return [thread.control.load(), this.connect(thread), ...this.reach(thread)];
  }

  /** If this thread hosts the stand-ins, connects it to the other nodes. */
  private reach(thread: Thread): Promise<void>[] {
    if (!this.residents(thread.index).some((m) => m.spec.at !== undefined)) return [];
    const here = [...this.protocols].filter(([index]) => this.census.isNetworked(index));
    return [whileAlive(thread, thread.control.spread(here), 'listening for other nodes')];
  }

  /** Starts the spare threads that are missing, `afterMs` from now at the earliest. */
  fillSpares(afterMs = 0): void {
    this.spares.fill(afterMs);
  }

  slabsFree(): number {
    const { arena } = this.memory;
    return arenaTable(arena).refs.filter((count, k) => count === 0 && k < arena.ordinary).length;
  }

  sparesReady(): number {
    return this.spares.readyCount();
  }

  /** Prevents further threads from starting, and gives up the shared memory. */
  close(): Promise<void> {
    this.isClosed = true;
    giveUpShared(this.memory);
    return this.spares.close();
  }

  /** Ends the actor's incarnation, which notifies watchers and askers. Returns the number of messages that will never be read. */
  end(member: Member, forGood: boolean, reason?: EndReason): number {
    const why = member.spec.at === undefined ? reason : 'unreachable';
    this.register.end(member.place.index, forGood ? 'gone' : 'down', why);
    this.rouse();
    return forGood ? this.depth(member) : 0;
  }

  /** Returns the message that an actor of a dead thread was handling, if any. It must be called before `bury`. */
  inHand(thread: number): InHand | undefined {
    const { protocols, wakers, memory, census } = this;
    for (const member of this.residents(thread)) {
      const { index } = member.place;
      const held = new Hand(memory.hands, index).held();
      const link = this.links.to(index).find((l) => l.from === held?.from);
      if (held === undefined || link === undefined) continue;
      const pool = new SlabPool(memory.arena, thread, wakers);
      const traced = (this.spec.trace ?? TRACE_DEFAULTS).carried;
      const record = readRecord(held, link, { wakers, pool, protocols, traced });
      const incarnation = this.incarnation(member);
      return { member, incarnation, from: census.places[link.from]!.path, ...record };
    }
    return undefined;
  }

  /**
   * Cleans up after a dead thread: removes it from the wakers and leaves its slabs to the sweep. The messages that its actors were
   * handling are suspected as poison, unless the thread was ended from outside through no fault of its own.
   */
  bury(thread: number, why: End | 'own'): void {
    const proxies = this.census.proxies().filter(({ place }) => place.thread === thread);
    for (const { place, spec } of [...this.residents(thread), ...proxies]) {
      const hand = new Hand(this.memory.hands, place.index, spec.mailbox.attempts);
      this.links.publishCompleted(place, hand.broken());
      if (why === 'own' || why === 'faulty') putBack(hand, this.links.to(place.index));
      else hand.acquit();
    }
    this.wakers.bury(thread);
    this.links.sweep.bury(thread);
    this.byThread.delete(thread);
    // The thread may have died between publishing and waking a receiver, or between clearing a wake flag and notifying.
    this.rouse();
  }

  /** Sends the active live traces to every thread. If a thread dies meanwhile, its replacement gets them when it starts. */
  private tap(taps: readonly TapSpec[]): void {
    for (const thread of this.byThread.values()) void thread.control.tap(taps).catch(() => {});
  }

  /** Wakes every thread, so that each sees what has changed in the register. */
  rouse(): void {
    for (const thread of this.byThread.keys()) this.wakers.rouse(thread);
  }

  /** Starts a thread, using a spare if one is ready. */
  private spawn(index: number): Thread {
    this.wakers.join(index);
    const setup = this.setupOf(index);
    const name = this.residents(index)[0]?.place.path ?? 'actors';
    const { memoryMb, codeCache } = this.spec;
    const blank = this.spares.take() ?? bootThread({ name, preload: [], memoryMb, codeCache });
    const thread = spawnThread(blank, setup, this.main, this.on);
    this.byThread.set(index, thread);
    return thread;
  }

  private setupOf(thread: number): ThreadSetup {
    const { node, nodes, offHeapMb, memoryMb, spinUs = SPIN_US } = this.spec;
    return {
      ...this.memory,
      thread,
      sight: this.sightings.memoryOf(thread),
      flightMessages: this.spec.flightMessages ?? FLIGHT_MESSAGES,
      seed: [...crypto.getRandomValues(new Int32Array(4))] as unknown as Seed,
      cores: availableParallelism(),
      ...{ node, nodes, offHeapMb, memoryMb, spinUs },
      places: this.census.places,
      nice: Math.min(NICE_MAX, ...this.residents(thread).map(({ spec }) => spec.nice ?? 0)),
      laneWords: (this.spec.lanes ?? LANE_DEFAULTS).words,
      residents: settledOf(this.residents(thread)).map((m) => residentOf(m, node.dataDir)),
    };
  }
}
