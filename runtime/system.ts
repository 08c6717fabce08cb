/** Starts, inspects and stops a system. Everything here runs on the main thread. */
import { Subject } from 'rxjs';
import { unixMs } from '#native/clock.ts';
import { unreachable } from '#proto/result.ts';
import type { Address, LogLevel, SystemEvent, TreeNode } from './actor.ts';
import { type ControlServer, serveControl } from './control/control.ts';
import { type Inside, insideOf } from './control/inside.ts';
import { orphanWarnings } from './durable/orphans.ts';
import type { Crash, RuntimeEvent } from './events.ts';
import { openWitness, type Witness } from './flight/witness.ts';
import {
  figuresOf,
  type MetricsSnapshot,
  numbersOf,
  readingsOf,
  treeOf,
} from './metrics/numbers.ts';
import { prometheusText } from './metrics/prometheus.ts';
import type { Snapshot } from './metrics/snapshot.ts';
import { openTelemetry, type Telemetry } from './metrics/telemetry.ts';
import { openPool } from './pool.ts';
import type { SystemSpec } from './spec.ts';
import { Children } from './system/children.ts';
import { DeadLetterBook } from './system/dead-letters.ts';
import { deathOf } from './system/death.ts';
import { Deciders } from './system/deciders.ts';
import { Drains } from './system/drains.ts';
import { GuestPlaces, guestControl } from './system/guests.ts';
import { heapWarnings } from './system/heap-flags.ts';
import { isOutdated, type Member } from './system/member.ts';
import { Population } from './system/population.ts';
import { type ProgramCalls, programCalls } from './system/program-calls.ts';
import { ProgramDeliveries } from './system/program-deliveries.ts';
import { ProgramTells } from './system/program-tells.ts';
import { busyAfter, type Observed, whenIdle } from './system/quiescence.ts';
import { openRecord } from './system/record.ts';
import type { Stopped, System } from './system/running-system.ts';
import { haltForShutdown, shutDown } from './system/shutdown.ts';
import { heldIn, isAlive } from './system/stopping.ts';
import { Supervision } from './system/supervision.ts';
import type { ThreadEvent } from './system/thread.ts';
import type { End, Thread, ThreadExit } from './system/threads.ts';
import { SILENT_MS, starvedText, type Watchdog, watchOver } from './system/watchdog.ts';
import { widenYoungHeaps } from './thread/heaps.ts';

export type { Stopped, System };

type Watch = (event: RuntimeEvent) => void;

/** Returns the system at once, while it is still starting. If the start fails, the system stops itself. */
export const openSystem = (spec: SystemSpec, watch: Watch = () => {}): System => {
  widenYoungHeaps();
  const running = new Running(spec);
  running.events.subscribe(watch);
  running.begin();
  return running.system();
};

/**
 * Resolves when the actors selected by `spec.waitsFor` are running. If one fails to start, this rejects and leaves nothing running.
 * `watch` receives every event, and `system.events` only those after the start.
 */
export const startSystem = async (spec: SystemSpec, watch?: Watch): Promise<System> => {
  const system = openSystem(spec, watch);
  try {
    await (spec.waitsFor === 'foreground' ? system.whenServing : system.whenStarted);
  } catch (error) {
    await system.whenStopped;
    throw error;
  }
  return system;
};

class Running {
  readonly events = new Subject<RuntimeEvent>();
  private readonly spec: SystemSpec;
  private readonly record = openRecord((path, text) => this.log('warn', text, path));
  private readonly pool = openPool();
  private readonly population: Population;
  private readonly letters: DeadLetterBook;
  private readonly tells: ProgramTells;
  private readonly deliveries: ProgramDeliveries;
  private readonly calls: ProgramCalls;
  private readonly observed: Observed;
  private readonly supervision: Supervision;
  private readonly children: Children;
  private readonly guests: GuestPlaces;
  private readonly watchdog: Watchdog;
  private readonly witness: Witness;
  private readonly inside: Inside;
  private readonly telemetry: Telemetry;
  private control: Promise<ControlServer> | undefined;
  private readonly drains = new Drains();
  /** Crashes that threads have reported themselves before exiting, by thread. */
  private readonly reported = new Map<number, Crash>();
  private readonly deciders = new Deciders((path, text) => this.log('error', text, path));
  private stopping: Promise<Stopped> | undefined;
  private readonly stopped = Promise.withResolvers<Stopped>();

  constructor(spec: SystemSpec) {
    this.spec = spec;
    const main = {
      tree: async () => this.tree(),
      metrics: async () => prometheusText(this.metrics()),
      figures: async (names: readonly string[]) => figuresOf(this.population.members, names),
      notices: async () => this.record.notices(),
      pool: (module: string, task: string, argument: unknown) =>
        this.pool.run(module, task, argument),
      start: (...call: Parameters<Children['start']>) => this.children.start(...call),
      stop: (path: string) => this.children.stop(path),
      ...guestControl(() => this.guests),
    };
    this.population = new Population(spec, main, {
      event: (event) => this.onThread(event),
      exit: (thread, exit) => this.onExit(thread, exit),
      broken: (error) => this.log('warn', `no spare threads any more: ${error.message}`),
    });
    this.letters = new DeadLetterBook(this.population, this.record, (letter) =>
      this.report({ kind: 'dead', letter }),
    );
    this.tells = new ProgramTells(this.population, (m, n) => this.letters.left(m, n));
    this.witness = openWitness(spec, (path, { level, text }) => this.log(level, text, path));
    this.supervision = new Supervision(spec.root, this.population, spec.seed ?? 1, {
      report: (event) => this.report(this.deciders.explain(event)),
      unread: (member, count) => this.letters.unread(member, count),
      left: (members) => this.children.left(members),
      drains: this.drains,
      stuck: (member) => this.stuck(member.place.thread),
      broken: (error) => this.log('error', `the supervision has failed: ${error.stack}`),
      direct: (group, failure) => this.deciders.ask(this.population.census.root, group, failure),
      end: (outcome) => void this.stop(outcome),
    });
    this.children = new Children(spec, this.population, this.supervision, {
      drains: this.drains,
      load: (line) => this.deciders.load(line),
      removed: (members) => {
        this.letters.keep(members);
        for (const member of members) this.tells.update(member);
        for (const { place } of members) this.record.forget(place.path);
      },
      heardOut: (path) => this.witness.forget(path),
      warn: (text) => this.log('warn', text),
    });
    const { population, children, tells } = this;
    const around = { population, children, isStopping: (): boolean => this.supervision.halted };
    this.deliveries = new ProgramDeliveries(spec, around);
    const doubts = { misfits: children.misfits, warn: (text: string) => this.log('warn', text) };
    const { callsAt, ...calls } = programCalls(spec, population, tells, this.deliveries, doubts);
    this.calls = calls;
    this.observed = { ...around, callsAt };
    this.guests = new GuestPlaces(this.population, (text) => this.log('warn', text));
    const limits = { silentMs: spec.silentMs ?? SILENT_MS, offHeapMb: spec.offHeapMb };
    this.watchdog = watchOver(this.population, limits, {
      faulty: (thread, text, stack) => void this.terminate(thread, 'faulty', text, stack),
      circle: (paths, discarded) => this.report({ kind: 'deadlock', paths, discarded }),
      starved: ({ place }, forMs) =>
        this.log('warn', starvedText(forMs, this.population.slabsFree()), place.path),
    });
    this.telemetry = openTelemetry(spec, this.population.sightings, this.witness, this.events);
    this.inside = this.openInside();
  }

  private openInside(): Inside {
    return insideOf({
      population: this.population,
      settings: this.spec.settings ?? [],
      beats: () => this.watchdog.beats(),
      restart: (member) => this.supervision.restart(member),
      terminate: (thread) => this.terminate(thread, 'killed'),
      told: (member, text) => {
        const notice = `${member.place.path} ${text}`;
        this.onSignal(member, { kind: 'notice', topic: 'operator', text: notice }, unixMs());
      },
    });
  }

  /** A failure during the start rejects `whenStarted`, and `whenServing` if that is still pending. */
  begin(): void {
    void this.start().catch((error: Error) => this.supervision.first.fail(error));
    this.supervision.first.whole.catch(() => void this.stop('failed'));
  }

  private async start(): Promise<void> {
    const log = (level: LogLevel, text: string): void => this.log(level, text);
    this.telemetry.start(() => this.metrics(), log);
    const { controlSocket = true, node, record } = this.spec;
    if (controlSocket) this.control = serveControl(node, this.system(), record);
    await this.control;
    await this.deciders.load(this.spec.root);
    for (const text of await orphanWarnings(this.spec)) log('warn', text);
    await this.population.load();
    this.children.misfits.checkSends();
    for (const text of heapWarnings(this.spec.memoryMb)) log('warn', text);
    if (this.stopping === undefined) this.supervision.startAll();
  }

  system(): System {
    return {
      ...this.calls,
      events: this.events,
      tree: () => this.tree(),
      metrics: () => this.metrics(),
      metricsText: () => prometheusText(this.metrics()),
      snapshot: () => this.snapshot(),
      facts: this.record.facts,
      notices: this.record.notices,
      deadLetters: () => this.letters.all(),
      inside: this.inside,
      kill: (path) => this.kill(path),
      held: () => heldIn(this.population),
      // As the handler of a signal, `stop` is called with the signal's name.
      stop: ((child?: Address) =>
        !child || /^SIG[A-Z\d]+$/.test(String(child))
          ? this.stop('asked')
          : this.children.stop(child.branch)) as System['stop'],
      start: (of, child) => this.children.startFor(of, child),
      whenIdle: (deadlineMs) => whenIdle(this.observed, deadlineMs),
      whenServing: this.supervision.first.inForeground,
      whenStarted: this.supervision.first.whole,
      whenStopped: this.stopped.promise,
    };
  }

  private tree(): TreeNode {
    return treeOf(this.population, this.record.facts(), this.population.census.root);
  }

  private metrics(): MetricsSnapshot {
    const actors = this.population.members.map((m) => numbersOf(this.population, m));
    const threads = [...this.watchdog.beats()].map(([thread, beat]) => ({ thread, ...beat }));
    const [sparesReady, slabsFree] = [this.population.sparesReady(), this.population.slabsFree()];
    const runtime = this.telemetry.numbers();
    return { actors, threads, deadLetters: this.letters.all(), sparesReady, slabsFree, runtime };
  }

  private snapshot(): Snapshot {
    const [tree, readings] = [this.tree(), readingsOf(this.population)];
    const [deadLetters, notices] = [this.letters.all(), this.record.notices()];
    return { atMs: unixMs(), tree, readings, deadLetters, notices };
  }

  private report(event: RuntimeEvent): void {
    this.events.next(event);
  }

  private log(level: LogLevel, text: string, path = ''): void {
    this.report({ kind: 'log', path, level, text, fields: {}, atMs: unixMs() });
  }

  private onThread(event: ThreadEvent): void {
    switch (event.kind) {
      case 'crash':
        return this.onCrash(event);
      case 'restarted':
      case 'ended': {
        const member = this.population.census.member(event.actor);
        if (isOutdated(member, event.start)) return;
        if (event.kind === 'restarted') return this.supervision.returned(member);
        if (!this.drains.end(member)) this.supervision.died([member], event.reason);
        return;
      }
      case 'signal':
        return this.onSignal(this.population.census.member(event.actor), event.event, event.atMs);
      case 'log':
        if (this.children.isHeard(event.path)) this.witness.log(event);
        return this.report(event);
      case 'dumped':
        return this.witness.crashed(event.crash, event.dump, unixMs());
      case 'dead':
        this.record.letter(event.letter);
        this.watchdog.sweep(); // An unread message may still hold slabs.
        return this.report(event);
      case 'linked':
        return this.population.linked(event.link);
      case 'echo': // Only `Thread.eventsRead` waits for it.
        return;
      case 'tapped':
        return this.population.sightings.tapped(event.line);
      default:
        return unreachable(event);
    }
  }

  private onSignal({ place: { path } }: Member, event: SystemEvent, atMs: number): void {
    // The end of a child can overtake its last facts. Nothing would remove them if they were kept after that.
    if (event.kind === 'fact' && this.population.census.has(path))
      this.record.fact(path, event.name, event.value);
    if (event.kind === 'notice') {
      const { topic, text } = event;
      this.record.notice({ atMs, path, topic, text });
      if (this.children.isHeard(path))
        this.witness.log({ path, atMs, level: 'info', text, fields: { topic } });
    }
    this.report({ kind: 'signal', path, event, atMs });
  }

  private onCrash({ crash, outcome, dump, start }: ThreadEvent & { kind: 'crash' }): void {
    const member = this.population.census.member(crash.actor);
    // A crash that ends its thread already has a report, of the preceding crash or failed start. A full disk has no room for one.
    if (outcome !== 'ends' && crash.reason !== 'no-room') {
      this.witness.crashed(crash, dump, unixMs());
    }
    this.report({ kind: 'crash', crash, atMs: unixMs() });
    this.watchdog.sweep();
    if (outcome !== 'ends' && isOutdated(member, start)) return;
    switch (outcome) {
      case 'restarts':
        return this.supervision.returns(member);
      case 'waits':
        // A child that is being stopped must not be restarted, and its stop ends its incarnation.
        if (this.drains.end(member) && !this.supervision.halted) member.state = 'failed';
        else this.supervision.died([member], crash.reason, crash.error);
        return;
      case 'ends': // The thread's exit follows.
        this.reported.set(member.place.thread, crash);
        return;
      default:
        return unreachable(outcome);
    }
  }

  private onExit(thread: Thread, exit: ThreadExit): void {
    const inHand = exit.why === 'asked' ? undefined : this.population.inHand(thread.index);
    this.population.bury(thread.index, exit.why);
    this.guests.bury(thread.index);
    this.watchdog.sweep();
    const inside = this.population.residents(thread.index).filter(isAlive);
    const known = this.reported.get(thread.index);
    this.reported.delete(thread.index);
    // An actor may have finished its start after the end of its thread was asked for. One that is still starting fails by itself.
    const late = inside.filter((m) => m.state === 'running' && !this.supervision.halted);
    if (exit.why === 'asked') return this.supervision.died(late, 'crash', 'its thread was ended');
    // No crash is reported for an actor that was being stopped, so only this line says that its closing was cut off.
    if (inside.length === 0 && exit.why === 'killed' && exit.error) this.log('warn', exit.error);
    if (inside.length === 0) return;
    if (known === undefined) {
      const atMs = unixMs();
      const { crash, dump } = deathOf(exit, inside, inHand, atMs);
      this.witness.crashed(crash, dump, atMs);
      this.report({ kind: 'crash', crash, atMs });
    }
    const { reason, error } = known ?? exit;
    this.supervision.died(inside, reason, error);
  }

  private stuck(thread: number): void {
    const paths = this.population.residents(thread).map((m) => m.place.path);
    this.report({ kind: 'stuck', thread, paths });
  }

  private async terminate(thread: Thread, why: End, text = '', stack = ''): Promise<void> {
    if (!(await thread.terminate(why, text, stack))) this.stuck(thread.index);
  }

  private async kill(path: string): Promise<void> {
    const member = this.population.census.memberAt(path);
    if (member === undefined) throw new RangeError(`no actor ${path}`);
    const thread = this.population.thread(member);
    if (thread !== undefined) await this.terminate(thread, 'killed');
  }

  private stop(reason: Stopped['reason']): Promise<Stopped> {
    this.stopping ??= this.stopNow(reason);
    return this.stopping;
  }

  private async stopNow(reason: Stopped['reason']): Promise<Stopped> {
    const beganMs = performance.now();
    const times = await haltForShutdown(this.supervision, this.deliveries, this.spec);
    this.letters.close();
    const shutdown = await shutDown(this.population, beganMs, times, {
      report: (event) => this.report(event),
      ended: (member) => this.drains.wait(member),
      told: (member) => this.tells.begun(member),
      busyAfter: (deadlineMs) => busyAfter(this.observed, deadlineMs),
    });
    this.tells.end();
    this.deliveries.end();
    this.letters.end();
    await this.release();
    const stopped = { ...shutdown, reason };
    this.stopped.resolve(stopped);
    this.events.complete();
    return stopped;
  }

  private async release(): Promise<void> {
    this.watchdog.stop();
    this.children.close();
    this.guests.close();
    await this.telemetry.close();
    this.population.sightings.close();
    await this.control?.then((server) => server.close()).catch(() => {}); // A socket error has already failed the start.
    await this.pool.close();
    await this.population.close();
    await this.witness.settled();
  }
}
