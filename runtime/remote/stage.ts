/** The interface through which connections to other nodes use the thread that hosts their stand-ins. */
import { unixMs } from '#native/clock.ts';
import type { Declaration } from '#native/lanes/fields.ts';
import { laneView } from '#native/lanes/lane-memory.ts';
import { DELIVERY, KIND_MASK, REPLY } from '#native/lanes/record.ts';
import type { EndReason } from '#native/lanes/register.ts';
import type { Result } from '#proto/result.ts';
import type { Actor, Address, LogLevel } from '../actor.ts';
import { KEEPER } from '../durable/keeping.ts';
import { backlogBytesMax } from '../mailbox/backlog-limit.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import { lanesOf, readAgain, stopReading } from '../mailbox/unheard.ts';
import { type LoadOf, loadsIn } from '../mailbox/work.ts';
import type { ActorPlace } from '../system/directory.ts';
import type { GuestControl, Proxied } from '../system/thread.ts';
import { type Birthplace, mailboxOf } from '../thread/birth.ts';
import type { Loaded } from '../thread/loading.ts';
import type { Shell } from '../thread/shell.ts';
import type { Telling } from '../thread/telling.ts';
import { SWITCHES } from '../trace/sight.ts';
import { Addresses } from './addresses.ts';
import { Attention, type Outbox } from './attention.ts';
import { freeAnswersOf } from './free-answers.ts';
import { Pauses } from './pauses.ts';
import { DISAGREEMENTS, programPath } from './spread.ts';

/** What the thread gives to its stand-ins. */
export type Ground = Birthplace & {
  readonly shell: Shell;
  readonly loaded: ReadonlyMap<number, Loaded>;
  readonly mailboxes: Map<number, Mailbox>;
  readonly telling: Telling;
  readonly outside: { readonly main: GuestControl };
};

/** `NOW.then` runs a callback before the next turn of the event loop, and is cheaper than `queueMicrotask`. */
export const NOW = Promise.resolve();

export class Stage {
  /** The size of the large answers from all nodes that wait for their askers (large-answers.ts). */
  answerBytes = 0;
  readonly addresses: Addresses;
  readonly pauses: Pauses;
  readonly places: readonly ActorPlace[];
  private readonly ground: Ground;
  /** The messages of the proxies (proxies.ts), by place. */
  private readonly proxied: Map<number, Declaration>;
  /** The messages of the actors that run on this node. */
  private readonly declarations: ReadonlyMap<number, Declaration>;
  private readonly ownAddresses = new Map<number, Address>();
  private readonly loads: Int32Array;
  private readonly loadWith: LoadOf;

  constructor(ground: Ground, declarations: ReadonlyMap<number, Declaration>) {
    this.ground = ground;
    this.places = ground.setup.places;
    this.pauses = new Pauses(ground.shell, (standIn) => this.resume(standIn));
    this.addresses = new Addresses(ground.setup.nodes!.me);
    this.declarations = new Map([...declarations].filter(([actor]) => !this.isStandIn(actor)));
    this.proxied = new Map([...declarations].filter(([actor]) => this.isStandIn(actor)));
    this.loads = new Int32Array(ground.setup.loads);
    this.loadWith = loadsIn(ground.setup);
  }

  actors(): readonly { readonly path: string; readonly declaration?: Declaration }[] {
    return this.places.map(({ path, index }) => {
      const declaration = this.declarations.get(index);
      return declaration === undefined ? { path } : { path, declaration };
    });
  }

  /** This node as it presents itself to the others. */
  self(): { readonly name: string; readonly address: string; readonly atMs: number } {
    const { me, all } = this.ground.setup.nodes!;
    return { name: me, address: all.find(({ name }) => name === me)!.address, atMs: unixMs() };
  }

  /** The node of each actor of the topology, by path. Keepers here are left out, because every node runs one for each topic. */
  placement(): ReadonlyMap<string, string> {
    const { places, nodes } = this.ground.setup;
    return new Map(
      places
        .filter(({ actor, at }) => actor !== KEEPER || at !== undefined)
        .flatMap(({ path, origin, at = nodes!.me }) =>
          origin === undefined && path !== programPath(at) ? [[path, at]] : [],
        ),
    );
  }

  /** Tells `status` on what this node and another one disagree. */
  disagree(node: string, lines: readonly string[]): void {
    const event = { kind: 'fact', name: DISAGREEMENTS, value: lines.join('\n') } as const;
    this.ground.telling.now({ kind: 'signal', actor: this.programOf(node), event, atMs: unixMs() });
  }

  /** Returns -1 for an actor that runs neither here nor on that node. */
  indexOf(path: string, node: string): number {
    const { places } = this.ground.setup;
    const place = places.find((one) => one.path === path && one.origin === undefined);
    return place !== undefined && (place.at ?? node) === node ? place.index : -1;
  }

  standInsOf(node: string): readonly number[] {
    const { places } = this.ground.setup;
    return places.flatMap(({ at, origin, index }) =>
      at === node && origin === undefined ? index : [],
    );
  }

  isStandIn(actor: number): boolean {
    return this.places[actor]!.at !== undefined;
  }

  /** True if the actor was started at run time. */
  cameLater(actor: number): boolean {
    return this.places[actor]!.origin !== undefined;
  }

  /** Asks for a place for an actor that another node has started at run time. */
  seatGuest(node: string, path: string): Promise<Result<number, string>> {
    return this.ground.outside.main.seatGuest(node, path);
  }

  dismissGuest(place: number): void {
    this.fall(place, 'normal', true);
    void this.ground.outside.main.dismissGuest(place);
  }

  async seatProxy(node: string, path: string, proxy: Proxied): Promise<Result<number, string>> {
    const seated = await this.ground.outside.main.seatGuest(node, path, proxy);
    if (seated.ok) this.proxied.set(seated.value, proxy.declaration);
    return seated;
  }

  dismissProxy(place: number): void {
    this.proxied.delete(place);
    void this.ground.outside.main.dismissGuest(place);
  }

  proxiesOf(node: string): readonly ActorPlace[] {
    return this.places.filter(({ at, index }) => at === node && this.proxied.has(index));
  }

  childDeclaration(actor: number): Promise<Declaration | undefined> {
    return this.ground.outside.main.declarationOf(actor);
  }

  /** Resolves when new lanes from this thread have been sent to their receivers. An end must wait for that (last-answers.ts). */
  lanesKnown(): Promise<void> {
    return this.ground.outside.main.eventsRead(this.ground.setup.thread);
  }

  programOf(node: string): number {
    return this.indexOf(programPath(node), node);
  }

  residents(): readonly number[] {
    return [...this.declarations.keys()];
  }

  /** The actors here that are members of pools with the route `least-loaded`. */
  balanced(): readonly number[] {
    const { places } = this.ground.setup;
    return this.residents().filter((actor) => places[actor]!.pool?.route === 'least-loaded');
  }

  /** The number of messages from all senders that a local actor has yet to handle. */
  workOf(actor: number): number {
    if (this.isGone(actor)) return 0;
    let waiting = 0;
    for (const { memory } of this.ground.wiring.links.to(actor)) {
      waiting += laneView(memory).depth();
    }
    return this.loadWith(actor, waiting);
  }

  /** Whether something that an actor here has written still waits for one of these stand-ins. */
  hasUnsent(actor: number, standIns: ReadonlyMap<number, Mailbox>): boolean {
    if (standIns.values().some(({ local }) => local.hasMovedFrom(actor))) return true;
    return this.ground.wiring.links.from(actor).some(({ to, memory }) => {
      if (!standIns.has(to)) return false;
      const lane = laneView(memory);
      return lane.tail() !== lane.cursor();
    });
  }

  /** Publishes a remote actor's backlog to all local senders. */
  setLoad(actor: number, load: number): void {
    Atomics.store(this.loads, actor, load);
  }

  pathOf(actor: number): string {
    return this.places[actor]!.path;
  }

  declarationOf(actor: number): Declaration {
    return (
      this.declarations.get(actor) ??
      this.proxied.get(actor) ??
      this.actorOf(actor).self.declaration
    );
  }

  /** Returns the same object each time, so that route lookups are fast. */
  addressOf(actor: number): Address {
    const known = this.ownAddresses.get(actor);
    if (known !== undefined) return known;
    const { actor: name, path } = this.places[actor]!;
    const address = { name, branch: `.${path}`, declaration: this.declarationOf(actor) };
    this.ownAddresses.set(actor, address);
    return address;
  }

  /** The actor that a stand-in stands for. */
  actorOf(actor: number): Actor {
    const [known, declaration] = [this.entryOf(actor).actor, this.proxied.get(actor)];
    return declaration
      ? { ...known, self: { name: this.places[actor]!.actor, declaration } }
      : known;
  }

  /** A guest or proxy has the module and the metrics of the program of its node. */
  private entryOf(actor: number): Loaded {
    const { loaded, setup } = this.ground;
    const known = loaded.get(actor);
    if (known !== undefined) return known;
    const program = loaded.get(this.programOf(setup.places[actor]!.at!))!;
    return { ...program, resident: { ...program.resident, index: actor } };
  }

  isUp(actor: number): boolean {
    return this.ground.machine.register.life(actor) === 'up';
  }

  incarnation(actor: number): number {
    return this.ground.machine.register.incarnation(actor);
  }

  get epoch(): number {
    return this.ground.machine.register.epoch();
  }

  endedBy(actor: number): EndReason {
    return this.ground.machine.register.endedBy(actor);
  }

  isGone(actor: number): boolean {
    return this.ground.machine.register.life(actor) === 'gone';
  }

  /** True if the actor is ending because this node is stopping. */
  isLeaving(actor: number): boolean {
    return this.ground.machine.register.isLeaving(actor);
  }

  /** Runs `what` as the stand-in immediately. Returns false instead if the stand-in has earlier messages or cannot run. */
  says(mailbox: Mailbox, what: () => void): boolean {
    const { local, held, suspended, closed } = mailbox;
    if (local.length > 0 || held.length > 0 || suspended || closed) return false;
    this.ground.shell.enter(mailbox, 'records', what);
    return true;
  }

  /** Installs a wait strategy that also attends to the network. */
  attend(outbox: Outbox): void {
    const { shell, machine, setup } = this.ground;
    const { patience } = shell;
    const idle = (): boolean => shell.idle();
    shell.patience = new Attention(machine.wakers, setup, { outbox, patience, idle });
    shell.soon(); // Otherwise the thread would count as awake until another node is reached.
  }

  /** Collects incoming messages, so that they are handled right after the read and not in a later turn of the event loop. */
  gather(): void {
    this.ground.shell.gather();
    void NOW.then(this.ground.shell.due);
  }

  /** Handles the collected messages once the read is complete. */
  handle(): void {
    this.ground.shell.due();
  }

  /** Starts the next incarnation of a stand-in. */
  rise(actor: number, standIn: Actor): Mailbox {
    const { mailboxes, machine, shell } = this.ground;
    const entry = this.entryOf(actor);
    const mailbox = mailboxOf(this.ground, { ...entry, actor: standIn });
    // A sender on another thread may have seen the end late. New messages can be written as soon as the register is opened.
    if (this.isGone(actor)) this.discardUnread(mailbox);
    machine.register.open(actor);
    mailbox.adapter = { commands: {} }; // The thread must not block, because it reads from the network.
    mailboxes.set(actor, mailbox);
    shell.add(mailbox);
    this.ground.host.program.queues.attach(mailbox);
    machine.register.begin(actor);
    this.stir();
    return mailbox;
  }

  fall(actor: number, reason: EndReason, isForGood: boolean): void {
    const { mailboxes, machine, shell } = this.ground;
    const mailbox = mailboxes.get(actor);
    if (mailbox !== undefined) {
      shell.remove(mailbox);
      mailboxes.delete(actor);
      mailbox.held.drop();
      mailbox.close();
    }
    machine.register.end(actor, isForGood ? 'gone' : 'down', reason);
    // The main thread reports the program's waiting tells as not handled, and the actor runs again when its node restarts.
    if (isForGood) this.ground.host.program.queues.forget(actor);
    if (isForGood && mailbox !== undefined) this.discardUnread(mailbox);
    this.stir();
  }

  /** Empties the lanes to an actor that has ended permanently. Their messages must not reach it after the restart of its node. */
  private discardUnread(standIn: Mailbox): void {
    for (const lane of lanesOf(standIn.inputs)) {
      for (let at = lane.peek(); at >= 0; at = lane.peek()) {
        const tag = lane.i32[at + 1]!;
        standIn.out.readTrace(lane.i32, at);
        lane.take(at);
        if (tag & DELIVERY) continue; // Its sender reports it.
        const kind = tag & REPLY ? 'answer' : (standIn.protocol.kinds[tag & KIND_MASK] ?? '');
        this.ground.host.dead(standIn, 'actor-stopped', `#${lane.index}`, kind, tag <= KIND_MASK);
      }
      lane.release();
    }
  }

  /** Counts received tells that will not reach their actor as dead letters. */
  lost(standIn: Mailbox, to: number, count = 1): void {
    const path = this.places[to]?.path ?? 'child';
    for (let k = 0; k < count; k++)
      this.ground.host.dead(standIn, 'actor-stopped', path, 'tell', true);
  }

  /** Notifies the watchers of a stand-in that has never run that its actor cannot be reached. */
  miss(actor: number): void {
    const { register } = this.ground.machine;
    const { firstLife = 0 } = this.places[actor]!;
    if (register.incarnation(actor) > firstLife || register.life(actor) !== 'down') return;
    register.open(actor);
    this.fall(actor, 'unreachable', false);
  }

  /** `isTraced` is true if messages carry trace context, and `isWatched` while traces are recorded or shown live. */
  get isTraced(): boolean {
    return this.ground.host.sight.carried;
  }

  get isWatched(): boolean {
    return this.ground.host.sight.switches[SWITCHES] !== 0;
  }

  /** Stops reading the stand-in's lanes, which applies backpressure to its senders. Messages from the remote actor still flow. */
  ignore(mailbox: Mailbox): void {
    stopReading(mailbox.inputs);
    this.ground.machine.pool.reserve?.bar(mailbox.index);
    this.ground.shell.pollSet.rewire(mailbox);
    mailbox.asking.paused ??= freeAnswersOf(mailbox);
    this.ground.host.program.queues.detach(mailbox);
  }

  listen(mailbox: Mailbox): void {
    if (!readAgain(mailbox.inputs)) return;
    this.ground.machine.pool.reserve?.readmit(mailbox.index);
    this.ground.shell.pollSet.rewire(mailbox);
    mailbox.asking.paused = undefined;
    this.ground.host.program.queues.attach(mailbox);
    this.ground.shell.soon();
  }

  resume(mailbox: Mailbox): void {
    mailbox.suspended = false;
    this.ground.shell.pollSet.activate(mailbox);
    this.ground.shell.soon();
  }

  get answerBytesMax(): number {
    return backlogBytesMax(this.ground.setup.offHeapMb);
  }

  log(level: LogLevel, text: string): void {
    const line = { path: 'nodes', level, text, fields: {}, atMs: unixMs() };
    this.ground.telling.now({ kind: 'log', ...line });
  }

  private stir(): void {
    this.ground.wiring.directory!.stir();
  }
}
