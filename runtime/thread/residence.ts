/**
 * The inside of an actor thread: loads modules, connects lanes, opens and closes actors, and reports to the main
 * thread. `lodging.ts` binds it to a real thread.
 */
import { openCustody } from '#native/custody.ts';
import { makeFolder } from '#native/folders.ts';
import { giveUpMemory } from '#native/lanes/ballast.ts';
import type { Declaration } from '#native/lanes/fields.ts';
import { openRegister } from '#native/lanes/register.ts';
import { SlabPool } from '#native/lanes/slab.ts';
import { openWakers } from '#native/lanes/wakers.ts';
import { setNice } from '#native/processor.ts';
import { err } from '#proto/result.ts';
import type { IoAdapter } from '../actor.ts';
import { inspectionOf } from '../control/inspection.ts';
import type { Crash } from '../events.ts';
import type { ActorContext } from '../mailbox/actor-context.ts';
import { cutShort, takeBack } from '../mailbox/fall.ts';
import type { Host } from '../mailbox/host.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import type { ProgramOutcome, Question } from '../mailbox/program-questions.ts';
import type { ActorPlace } from '../system/directory.ts';
import type {
  Beat,
  Inspection,
  Link,
  Outside,
  Resident,
  Sending,
  ServiceTable,
  ThreadControl,
  ThreadSetup,
} from '../system/thread.ts';
import { Sight } from '../trace/sight.ts';
import type { TapSpec } from '../trace/tap.ts';
import { activityOf } from './activity.ts';
import { beatOf, withoutGarbage } from './beat.ts';
import { beginDrain, closeLimitMs, isDraining } from './draining.ts';
import { bornOrDumped, closeUnstarted, dumpedStart, rethrowNamed } from './failed-start.ts';
import { type Fall, hostOf, logFailedClose, thrown } from './host.ts';
import { type Loaded, loadStaying, protocolOf, sendingsOfAll } from './loading.ts';
import { type Passivation, passivate } from './passivation.ts';
import { closeIo, portOf, withDeadline } from './port.ts';
import { type Machine, Shell } from './shell.ts';
import { Telling } from './telling.ts';
import { Turns } from './turns.ts';
import { unhandledOn } from './unhandled.ts';
import { Wiring } from './wiring.ts';

/** How long the io of an actor that restarts by itself, or wakes up, may take to open. */
const BEGIN_MS = 60_000;

export class Residence implements ThreadControl {
  private readonly setup: ThreadSetup;
  private readonly outside: Outside;
  private readonly telling: Telling;
  private readonly machine: Machine;
  private readonly sight: Sight;
  private readonly custody: ReturnType<typeof openCustody>;
  private readonly shell: Shell;
  private readonly host: Host;
  private readonly loaded = new Map<number, Loaded>();
  private readonly turns = new Turns();
  private readonly mailboxes = new Map<number, Mailbox>();
  private readonly passivations = new Map<Mailbox, Passivation>();
  private readonly wiring: Wiring;
  private readonly reportUnhandled: (mailbox: Mailbox) => void;
  /** Later calls await this, because a new thread receives `load`, `connect` and `open` together. */
  private loading: Promise<readonly Sending[]> | undefined;

  constructor(setup: ThreadSetup, outside: Outside) {
    this.setup = setup;
    this.outside = outside;
    this.telling = new Telling(outside.post);
    if (setup.nice !== 0) setNice(setup.nice);
    const wakers = openWakers(setup.wakers);
    const register = openRegister(setup.register);
    const pool = new SlabPool(setup.arena, setup.thread, wakers);
    this.machine = { wakers, register, pool };
    this.wiring = new Wiring(setup, this.machine, (link) => outside.post({ kind: 'linked', link }));
    this.sight = new Sight(setup.sight, (line) => outside.post({ kind: 'tapped', line }));
    this.custody = openCustody(setup.custody, setup.thread);
    const inside = { ...this.machine, sight: this.sight, flightMessages: setup.flightMessages };
    this.host = hostOf(() => this.shell, inside, setup, {
      post: (event) => this.telling.now(event),
      fallen: (actor, fall) => this.fallen(actor, fall),
      tree: outside.main,
    });
    this.reportUnhandled = unhandledOn(this.host, setup.places);
    this.shell = new Shell(setup, this.machine, {
      crash: (mailbox, error) => this.host.crash(mailbox, mailbox.kind, error),
      ending: (mailbox) => void this.end(mailbox),
      waking: (mailbox) => void this.passivations.get(mailbox)?.wake(),
      pause: () => this.sight.pause(),
      mayBlock: () => this.turns.latest.size === 0 && !this.host.program.isReplying,
    });
  }

  load(): Promise<readonly Sending[]> {
    this.loading = this.loadAll(this.setup.residents);
    return this.loading;
  }

  protocols(actors: readonly number[]): ReturnType<ThreadControl['protocols']> {
    return actors.map((index) => protocolOf(this.loaded.get(index)!));
  }

  connect(links: readonly Link[], table: ServiceTable): void {
    this.wiring.connect(links, table);
  }

  admit(places: readonly ActorPlace[]): void {
    this.wiring.admit(places, this.mailboxes.values());
  }

  readonly echo = (): void => this.telling.now({ kind: 'echo' });

  lodge(residents: readonly Resident[]): Promise<readonly Sending[]> {
    return this.loadAll(residents);
  }

  serve(services: ServiceTable): void {
    this.wiring.serve(services);
  }

  attach(link: Link): void {
    const mailbox = this.mailboxes.get(link.to);
    this.wiring.attach(link, mailbox);
    if (mailbox !== undefined) this.shell.pollSet.rewire(mailbox);
    this.shell.soon();
  }

  part(actors: readonly number[]): boolean {
    if (actors.some((actor) => this.turns.latest.has(actor))) return false;
    for (const actor of actors) {
      const entry = this.loaded.get(actor);
      if (entry !== undefined) giveUpMemory(entry.resident.metrics);
      this.loaded.delete(actor);
      this.host.program.queues.forget(actor);
      this.host.evacuated.forget(actor);
    }
    const hasParted = this.wiring.part(actors, this.mailboxes.values());
    this.shell.pollSet.part(actors);
    return hasParted;
  }

  circle: ThreadControl['circle'] = () => undefined;

  async spread(declarations: readonly (readonly [number, Declaration])[]): Promise<void> {
    const { openLines } = await import('../remote/lines.ts'); // This also loads libp2p.
    await this.loading;
    const { host, machine, setup, wiring, shell, loaded, mailboxes, telling, outside } = this;
    const ground = { host, machine, setup, wiring, shell, loaded, mailboxes, telling, outside };
    this.circle = await openLines(ground, setup.nodes!, new Map(declarations));
  }

  open(actor: number, start?: number): Promise<void> {
    if (this.setup.places[actor]!.at !== undefined) return Promise.resolve(); // A stand-in starts with its remote node.
    return this.turns.run(actor, async () => {
      this.telling.opening(actor, start);
      await this.loading;
      await this.begin(actor).catch((error: unknown) => rethrowNamed(error, start));
      // Identify the thread before the actor's work can block it. Only then do deadlines exclude its waits for a processor.
      setImmediate(() => this.custody.identify());
    });
  }

  async drain(actor: number): Promise<boolean> {
    if (this.loaded.get(actor)?.actor.core.drain === undefined) return false;
    const before = this.mailboxes.get(actor);
    if (before?.wakes()) void this.passivations.get(before)?.wake();
    // An actor that its thread is restarting or waking up is about to handle messages, but has no io to drain to yet.
    if (before !== undefined || this.machine.register.life(actor) === 'down')
      await Promise.allSettled([this.turns.latest.get(actor)]);
    const mailbox = this.mailboxes.get(actor);
    return mailbox !== undefined && beginDrain(mailbox, this.shell, this.host);
  }

  close(actor: number, waits = true, limitMs?: number): Promise<void> {
    return this.turns.run(actor, async () => {
      const mailbox = this.mailboxes.get(actor);
      if (mailbox === undefined) return;
      this.mailboxes.delete(actor);
      this.withdraw(mailbox);
      this.reportUnhandled(mailbox);
      mailbox.close();
      let closing = closeIo(mailbox);
      if (limitMs !== undefined) closing = withDeadline(closing, limitMs, 'closing its io');
      closing.catch((error: unknown) => logFailedClose(this.host, mailbox, error));
      if (waits) await closing;
    });
  }

  relieve(actor: number): number {
    const mailbox = this.mailboxes.get(actor);
    if (mailbox === undefined) return 0;
    mailbox.relieved = true;
    this.shell.pollSet.activate(mailbox);
    const discarded = mailbox.held.discard();
    this.shell.soon();
    return discarded;
  }

  /** Stops the shell permanently, once the thread has no actors left. */
  retire(): void {
    this.shell.stop();
    this.machine.wakers.rouse(this.setup.thread);
  }

  ping(sentMs: number): Beat | Promise<Beat> {
    this.custody.identify();
    this.host.evacuated.forgetEnded((actor) => this.host.gone(actor) && !this.mailboxes.has(actor));
    const longestMs = this.shell.takeLongestMs();
    const measure = (): Beat => beatOf([...this.mailboxes.values()], sentMs, longestMs);
    return withoutGarbage(measure, this.outside.afterCollecting, this.setup.offHeapMb);
  }

  activity(): ReturnType<ThreadControl['activity']> {
    this.shell.soon(); // The next report must not find a watcher still behind the register.
    return activityOf(this.mailboxes, this.turns.latest.keys(), this.machine.register.epoch());
  }

  tap(specs: readonly TapSpec[]): void {
    this.sight.tap(specs);
  }

  inspect(actor: number): Inspection {
    return inspectionOf(this.at(actor), this.setup.places);
  }

  suspend(actor: number, suspended: boolean): void {
    const mailbox = this.at(actor);
    mailbox.suspended = suspended;
    mailbox.metrics.gauge('suspended', suspended ? 1 : 0);
    this.shell.soon();
  }

  async ask(actor: number, ...question: Question): Promise<ProgramOutcome> {
    const mailbox = this.mailboxes.get(actor);
    return mailbox ? this.host.program.ask(mailbox, ...question) : err('target-restarted');
  }

  tell(actor: number, message: Message, n: number): Promise<void> {
    // The main thread counts this tell as not handled, so a remote actor must not get it after the restart of its node.
    if (this.machine.register.life(actor) === 'gone') return Promise.resolve();
    return this.host.program.tell(actor, message, n);
  }

  private at(actor: number): Mailbox {
    const mailbox = this.mailboxes.get(actor);
    if (mailbox === undefined) throw new RangeError('it does not run');
    return mailbox;
  }

  private async loadAll(residents: readonly Resident[]): Promise<readonly Sending[]> {
    const { places } = this.setup;
    const entries = await loadStaying(residents, places, this.loading);
    for (const entry of entries) this.loaded.set(entry.resident.index, entry);
    return sendingsOfAll(entries, places);
  }

  private async begin(actor: number): Promise<void> {
    const entry = this.loaded.get(actor)!;
    const { host, machine, setup, wiring } = this;
    wiring.succeed(actor);
    const mailbox = bornOrDumped({ host, machine, setup, wiring }, entry, this.telling);
    this.mailboxes.set(actor, mailbox);
    mailbox.metrics.gauge('suspended', 0);
    mailbox.metrics.reset('stashed');
    try {
      await this.enliven(mailbox, entry);
    } catch (error) {
      if (mailbox.kind !== 'start') throw error;
      this.telling.now(dumpedStart(mailbox, error));
      await closeUnstarted(mailbox, host, entry.resident.closeMs);
      throw error;
    }
    if (mailbox.closed) return;
    this.shell.add(mailbox);
    host.program.queues.attach(mailbox);
    this.maySleep(mailbox, entry);
  }

  /** Opens the actor's io and starts its core. */
  private async enliven(mailbox: Mailbox, entry: Loaded): Promise<void> {
    const { io, core } = entry.actor;
    if (io !== undefined) {
      const { config, dataDir } = entry.resident;
      makeFolder(dataDir);
      const { custody, setup, outside } = this;
      const traceparent = (): string => this.sight.traceparent();
      const around = { node: setup.node, custody, main: outside.main, traceparent };
      const port = portOf(mailbox, dataDir, around);
      mailbox.adapter = (await io(config, port)) as IoAdapter<Record<string, unknown>>;
      if (mailbox.closed) return closeIo(mailbox); // it has crashed meanwhile
    }
    try {
      this.shell.enter(mailbox, 'start', () =>
        core.start?.(mailbox.state, mailbox.fx, mailbox.atMs),
      );
    } catch (error) {
      takeBack(mailbox, this.machine.pool); // It would be too late when the rejection is handled.
      throw error;
    }
  }

  private maySleep(mailbox: Mailbox, entry: Loaded): void {
    const { index, passivateMs, closeMs, config } = entry.resident;
    if (passivateMs === undefined) return;
    const passivation = passivate(mailbox, passivateMs, {
      open: () =>
        this.turns.run(index, async () => {
          if (mailbox.closed) return;
          mailbox.refresh(entry.actor.core.init(config));
          await withDeadline(this.enliven(mailbox, entry), BEGIN_MS, 'opening its io');
        }),
      close: async () => withDeadline(closeIo(mailbox), closeMs, 'closing its io'),
      crash: (phase, error) => {
        const isStart = phase === 'open' && mailbox.kind === 'start';
        this.host.crash(mailbox, isStart ? 'start' : phase, error);
      },
      soon: () => this.shell.soon(),
    });
    this.passivations.set(mailbox, passivation);
  }

  private withdraw(mailbox: Mailbox): void {
    this.shell.remove(mailbox);
    this.wiring.left(mailbox);
    this.passivations.get(mailbox)?.stop();
    this.passivations.delete(mailbox);
  }

  /** An actor has crashed. The thread and its other actors go on. */
  private fallen({ index }: ActorContext, fall: Fall): void {
    const mailbox = this.mailboxes.get(index)!;
    this.withdraw(mailbox);
    cutShort(mailbox, this.wiring.links.to(index), this.machine.pool, fall.reason);
    this.reportUnhandled(mailbox);
    this.shell.flush();
    void this.turns.run(index, () => this.renew(mailbox, fall));
  }

  /** Closes the crashed actor and, if its supervisor has granted a restart, starts the next incarnation at once. */
  private async renew(mailbox: Mailbox, { reason, crash, dump }: Fall): Promise<void> {
    const { index } = mailbox;
    if (this.mailboxes.get(index) !== mailbox) return; // closed meanwhile, by its supervisor
    // A stand-in has no state from which a new incarnation could start.
    if (this.setup.places[index]!.at !== undefined) return this.giveUp(crash());
    const { register } = this.machine;
    // With a full disk, the actor would fail again at once. One that drains is being stopped.
    const granted = reason !== 'no-room' && !isDraining(mailbox) && register.claim(index);
    if (granted) {
      register.end(index, 'down', 'crash');
      register.open(index);
    }
    this.mailboxes.delete(index);
    const outcome = granted ? 'restarts' : 'waits';
    this.telling.later(() => ({ kind: 'crash', crash: crash(), outcome, dump: dump() }));
    try {
      const { closeMs } = this.loaded.get(index)!.resident;
      const isOpen = mailbox.adapter !== undefined || mailbox.closing !== undefined;
      if (isOpen) await withDeadline(closeIo(mailbox), closeMs, 'closing its io');
      if (!granted || register.life(index) === 'gone') return; // brutal_kill does not wait for this.
      const beginning = this.begin(index);
      if (this.loaded.get(index)!.actor.io === undefined) await beginning;
      else await withDeadline(beginning, BEGIN_MS, 'opening its io');
    } catch (error) {
      this.giveUp(crash(), error);
      return;
    }
    if (register.life(index) === 'gone') return;
    register.begin(index);
    this.telling.later(() => ({ kind: 'restarted', actor: index }));
    this.shell.again(); // Waiting for the next turn of the event loop would add much to the restart time.
  }

  /** Ends the thread, because an actor that cannot be closed or reopened needs a new one. */
  private giveUp(before: Crash, error?: unknown): void {
    if (this.shell.stopped) return;
    this.shell.stop();
    const crash = error ? { ...before, kind: 'restart', ...thrown(error) } : before;
    this.telling.now({ kind: 'crash', crash, outcome: 'ends', dump: undefined });
    this.outside.exit();
  }

  /** The actor has called `stop`. */
  private async end(mailbox: Mailbox): Promise<void> {
    const { reason, text } = mailbox.ending!;
    if (this.mailboxes.get(mailbox.index) !== mailbox) return;
    // The closing may have to wait for its turn, and the shell would loop for ever over the unread messages meanwhile.
    this.shell.remove(mailbox);
    const { closeMs } = this.loaded.get(mailbox.index)!.resident;
    await this.close(mailbox.index, true, closeLimitMs(mailbox, closeMs)).catch(() => {}); // `close` has logged the error.
    this.telling.last({ kind: 'ended', actor: mailbox.index, reason, text });
  }
}
