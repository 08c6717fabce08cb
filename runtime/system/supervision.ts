/**
 * Carries out what the supervisors decide. Exits come in one at a time; restarts wait for their back-off without holding
 * up others; below one child of the root everything restarts one after the other, in start order (but see concurrency.ts).
 */
import { monotonicMs } from '#native/clock.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Exit, Plan, Settings } from '#supervisors/decide.ts';
import { isAlone } from '#supervisors/grant.ts';
import { isFailure, type Reason } from '#supervisors/strategy.ts';
import type { RuntimeEvent } from '../events.ts';
import type { SupervisorSpec } from '../spec.ts';
import { failedStart } from './death.ts';
import { parentOf } from './directory.ts';
import type { Drains } from './drains.ts';
import { FirstStart } from './first-start.ts';
import { Grants } from './grants.ts';
import { Judgement } from './judgement.ts';
import { lineOf, type Member } from './member.ts';
import { Newcomers } from './newcomers.ts';
import type { Population } from './population.ts';
import { isRemote, isSpared, revivedBy } from './stand-ins.ts';
import { Starts } from './starts.ts';
import { closingsOn, endEmptyThreads, isAlive, markLeaving } from './stopping.ts';
import { Stops } from './stops.ts';
import { groupAt } from './supervision-tree.ts';
import type { Thread } from './threads.ts';

type Death = {
  readonly members: readonly Member[];
  readonly exit: Omit<Exit, 'paths'>;
  /** True if the thread restarts the actor by itself, under a grant. */
  readonly returns: boolean;
  /** Set if the supervisor's decision was made immediately. */
  readonly plan?: Plan | undefined;
};

export type SupervisionListener = {
  /** Called with actors that have ended permanently. */
  readonly left: (members: readonly Member[]) => void;
  readonly report: (event: RuntimeEvent) => void;
  /** Messages that nobody will read any more. */
  readonly unread: (member: Member, count: number) => void;
  readonly drains: Drains;
  readonly stuck: (member: Member) => void;
  /** The supervision itself has failed. */
  readonly broken: (error: Error) => void;
  /** Calls the decider of a supervisor that has one. */
  readonly direct: NonNullable<Settings['direct']>;
  /** The root gave up, or its significant child ended. */
  readonly end: (outcome: 'shutdown' | 'failed') => void;
};

/** The list of members is replaced at each change, so each of these maps stays as it is. */
const pathsOf = oncePer(
  (members: readonly Member[]) => new Map(members.map((m) => [m.place.path, m])),
);

export class Supervision {
  private readonly judgement: Judgement;
  private readonly population: Population;
  private readonly on: SupervisionListener;
  private readonly deaths: Death[] = [];
  /** External requests, which are carried out between two decisions. */
  private readonly asked: { readonly work: () => Promise<void>; readonly done: () => void }[] = [];
  private readonly newcomers = new Newcomers();
  private readonly starts: Starts;
  private readonly stops: Stops;
  /** No more decisions are taken, and nobody is started. */
  halted = false;
  private working = false;
  /** True while actors are being stopped, by a decision or on request. The next decision depends on the result. */
  private isStopping = false;
  /** Something has happened that the turn under way may not have seen. */
  private due = false;
  private work: Promise<void> = Promise.resolve();
  private timer: NodeJS.Timeout | undefined;
  private readonly grants: Grants;
  readonly first: FirstStart;
  /** The actors in the foreground have started. */
  isUp = false;
  private beganMs = 0;

  constructor(root: SupervisorSpec, population: Population, seed: number, on: SupervisionListener) {
    this.first = new FirstStart(root);
    this.starts = new Starts(root, population, this.first, this.newcomers);
    this.stops = new Stops(population, on.stuck);
    this.judgement = new Judgement(root, { seed, direct: on.direct });
    this.population = population;
    this.on = on;
    this.grants = new Grants(population, this.judgement, seed);
    this.learn('');
  }

  /** Reads the tree again, in which this group has changed. */
  private learn(path: string): void {
    const { census } = this.population;
    if (groupAt(census.root, path)?.strategy !== 'one_for_one') this.grants.doubt();
    this.judgement.learn(census.root);
  }

  private get byPath(): ReadonlyMap<string, Member> {
    return pathsOf(this.population.members);
  }

  /** Registers actors added at run time. Resolves when all have started, and rejects if one fails to. */
  add(members: readonly Member[]): Promise<void> {
    this.learn(parentOf(lineOf(members)));
    return this.newcomers.add(members);
  }

  /** Starts these actors in order, now that their modules are loaded. */
  loaded(members: readonly Member[]): void {
    this.newcomers.loaded(members);
    for (const member of members) this.starts.wanted.set(member, 0);
    this.wake();
  }

  hasEnded(group: string): boolean {
    return this.judgement.hasEnded(group);
  }

  /** Stops the actors of one child permanently. If its group is concurrent, supervision goes on while they close. */
  async remove(members: readonly Member[]): Promise<void> {
    let overlaps = false;
    await this.between(async () => {
      for (const m of members) this.starts.wanted.delete(m);
      this.newcomers.forget(members);
      overlaps = this.stops.remove(members, (m) => {
        this.on.unread(m, this.population.end(m, true));
        this.on.report({ kind: 'ended', path: m.place.path, reason: 'normal' });
      });
      if (!overlaps) await this.stops.removed(members).then(() => this.clear(members, false));
    });
    if (!overlaps) return;
    await this.stops.removed(members);
    await this.between(() => this.clear(members, false));
  }

  /** Called when the child at this path has left the tree. */
  forget(path: string): void {
    this.judgement.forget(path);
    this.learn(parentOf(path));
  }

  /** Starts every actor in its turn. `first` tracks the progress. */
  startAll(): void {
    const up = (): void => {
      this.isUp = true;
      this.first.rest(this.population, () => this.wake());
      this.wake();
    };
    this.beganMs = performance.now();
    this.first.begin();
    void this.first.inForeground.then(up, () => {}); // Callers that await the start get the error.
    for (const m of this.population.members) this.starts.wanted.set(m, 0);
    this.wake();
  }

  /** Handles actors that died together, ignoring any that were not alive. `error` is the cause. */
  died(members: readonly Member[], reason: Reason, error = ''): void {
    const alive = members.filter(isAlive);
    if (alive.length === 0) return;
    // An actor that stops itself has started, even if the report of its end overtakes the answer to its start.
    for (const m of alive) if (!isFailure(reason) && this.newcomers.has(m)) this.started(m, false);
    const cause = error && `: ${error}`;
    const isNew = (m: Member): boolean =>
      this.newcomers.fail(m, new Error(`${m.place.path} ended while it started${cause}`));
    const endsDrain = (m: Member): boolean => this.on.drains.has(m) && this.on.drains.end(m);
    const isLeaving = (m: Member): boolean => endsDrain(m) || this.stops.isRemoved(m);
    const fresh = alive.filter((m) => !isNew(m) && !isRemote(m) && !isLeaving(m));
    // Each supervisor is notified of its own children.
    const families = [...Map.groupBy(fresh, (m) => parentOf(m.place.path)).values()];
    for (const m of alive) m.state = 'failed';
    const exit = { reason, atMs: monotonicMs(), error };
    const plan = families.length === 1 ? this.planAtOnce(families[0]!, exit) : undefined;
    for (const siblings of families) {
      this.deaths.push({ members: siblings, exit, returns: false, plan });
    }
    const gone = new Set(plan?.gone);
    const why = reason === 'no-room' ? 'crash' : reason;
    for (const m of alive) this.population.end(m, gone.has(m.place.path), why);
    this.wake();
  }

  /** Decides at once if no earlier decision is pending, so that watchers learn immediately whether the actors will restart. */
  private planAtOnce(members: readonly Member[], exit: Death['exit']): Plan | undefined {
    const isNext = !this.isStopping && !this.halted && this.deaths.every(({ plan }) => plan);
    return isNext ? this.plan(members, exit) : undefined;
  }

  private plan(members: readonly Member[], exit: Death['exit']): Plan {
    const plan = this.judgement.of({ ...exit, paths: members.map((m) => m.place.path) });
    if (plan.system === 'failed') markLeaving(this.population);
    return plan;
  }

  /** Called when an actor has crashed and its thread restarts it under a grant. */
  returns(member: Member): void {
    this.grants.learn(member);
    if (!isAlive(member) || this.stops.isRemoved(member)) return; // it is being stopped
    this.population.rouse();
    const exit = { reason: 'crash', atMs: monotonicMs() } as const;
    const plan = this.planAtOnce([member], exit);
    this.deaths.push({ members: [member], exit, returns: true, plan });
    this.wake();
  }

  /** Called when the incarnation that the thread started by itself is running. */
  returned(member: Member): void {
    if (member.state !== 'running') return;
    this.population.rouse();
    this.started(member, true);
  }

  /** Restarts an actor gracefully. This does not count as a crash, and the mailbox is kept. Resolves when the actor has closed. */
  restart(member: Member): Promise<void> {
    if (this.halted) return Promise.reject(new RangeError('the node is stopping'));
    return this.between(() => this.renew(member));
  }

  /** Runs `work` between two decisions. Resolves when the work is done or supervision has halted. */
  private between(work: () => Promise<void>): Promise<void> {
    if (this.halted) return Promise.resolve();
    return new Promise((done) => {
      this.asked.push({ work, done });
      this.wake();
    });
  }

  /** Stops all further decisions and starts. Resolves when those in progress have finished. */
  async halt(): Promise<void> {
    this.halted = true;
    clearTimeout(this.timer);
    this.grants.close();
    await this.work;
    for (const { done } of this.asked.splice(0)) done();
    this.newcomers.close();
    await Promise.allSettled([
      ...this.starts.busy.values(),
      this.stops.removed(this.population.members),
    ]);
  }

  private wake(): void {
    this.due = true;
    if (this.working || this.halted) return;
    this.working = true;
    this.due = false;
    this.work = this.turn()
      .catch((error: Error) => {
        this.halted = true;
        this.first.fail(error);
        this.on.broken(error);
        this.on.end('failed');
      })
      .finally(() => {
        this.working = false;
        if (this.due) this.wake();
      });
  }

  private async turn(): Promise<void> {
    while (this.deaths.length > 0 && !this.halted) await this.judge(this.deaths.shift()!);
    for (const { work, done } of this.asked.splice(0)) {
      this.isStopping = true;
      if (!this.halted) await work();
      this.isStopping = false;
      done();
    }
    if (this.halted) return;
    const nowMs = performance.now();
    this.starts.beginDue(
      nowMs,
      (m) => this.start(m),
      () => this.wake(),
    );
    if (this.starts.isIdle && this.first.end()) {
      // Spares are delayed for as long as the start took, so that the actors' first work has priority.
      this.population.fillSpares(nowMs - this.beganMs);
    }
    // A death that has no decision yet triggers another turn, which renews the grants.
    const isKnown = !this.halted && this.deaths.every(({ plan }) => plan);
    if (isKnown && this.isUp) this.grants.renew();
    clearTimeout(this.timer);
    // Actors that are already due need no timer. They wait for other actors, whose start or end triggers a turn.
    const nextMs = Math.min(...[...this.starts.wanted.values()].filter((ms) => ms > nowMs));
    if (nextMs === Number.POSITIVE_INFINITY) return;
    this.timer = setTimeout(() => this.wake(), Math.max(1, nextMs - performance.now()));
  }

  private async judge({ members: dead, exit, returns, plan: known }: Death): Promise<void> {
    // Some may have been stopped since, by the plan of an earlier death.
    const members = dead
      .filter((m) => this.byPath.get(m.place.path) === m)
      .filter((m) => m.state === 'failed' || (returns && isAlive(m)));
    // A decision that has been made is in the history, so it is carried out in any case.
    if (members.length === 0 && known === undefined) return;
    const plan = known ?? this.plan(members, exit);
    this.grants.doubt();
    const first = dead[0]!;
    if (returns && isAlone(plan, first.place.path)) return;
    this.isStopping = true;
    if (returns && first.state === 'running') {
      // The history has changed since the grant, so the incarnation that the thread started is stopped again.
      await this.stops.one(first);
      first.state = 'failed';
    }
    await this.carryOut(plan, exit.reason, members);
  }

  private async renew(member: Member): Promise<void> {
    if (member.state !== 'running') return; // The actor has died meanwhile, and its supervisor handles that.
    if (this.stops.isRemoved(member)) return;
    await this.stops.one(member);
    this.starts.wanted.set(member, performance.now());
  }

  private async carryOut(plan: Plan, reason: Reason, dead: readonly Member[]): Promise<void> {
    // Children leave the tree at any time, also while the plan is carried out.
    const { byPath } = this;
    // A child that drains is about to leave. Waiting for it would not do, because it may need the siblings that restart.
    const drains = (m: Member): boolean => this.on.drains.has(m);
    const find = (paths: readonly string[]): Member[] =>
      paths
        .flatMap((p) => byPath.get(p) ?? [])
        .filter((m) => !this.stops.isRemoved(m) && !isSpared(m) && !drains(m));
    for (const path of plan.escalated) this.on.report({ kind: 'escalated', path });
    await this.stops.removed(plan.stop.flatMap((p) => byPath.get(p) ?? []));
    const stopped = find(plan.stop).filter((m) => m.state === 'running' || this.starts.busy.has(m));
    const gone = find(plan.gone);
    await this.stops.all(stopped, new Set(gone), drains);
    for (const m of gone) {
      this.starts.wanted.delete(m);
      this.first.settle(m.place.path);
      m.state = isFailure(reason) ? 'failed' : 'stopped';
      this.on.unread(m, this.population.end(m, true));
      this.on.report({ kind: 'ended', path: m.place.path, reason });
    }
    this.on.left(gone);
    const notBeforeMs = performance.now() + plan.delayMs;
    for (const m of find(plan.start)) this.starts.wanted.set(m, notBeforeMs);
    this.isStopping = false;
    await this.clear([...dead, ...stopped, ...gone], plan.escalated.length > 0);
    if (plan.system === 'goes on') return;
    this.halted = true;
    this.on.end(plan.system);
  }

  /** Ends empty threads. After an escalation, restarting actors get new threads, which may help where a new state did not. */
  private async clear(members: readonly Member[], escalated: boolean): Promise<void> {
    const isDue = (m: Member): boolean => !escalated && this.starts.wanted.has(m);
    for (const m of await endEmptyThreads(this.population, members, isDue)) this.on.stuck(m);
  }

  private async start(m: Member): Promise<void> {
    const again = !this.starts.isNew(m);
    this.grants.learn(m);
    const starting = this.population.start(m);
    const thread = this.population.thread(m);
    try {
      if (!(await starting)) return;
    } catch (error) {
      await this.failed(m, thread, error as Error);
      return;
    }
    this.started(m, again);
    if (again) this.population.fillSpares();
  }

  private started(m: Member, again: boolean): void {
    const { path } = m.place;
    this.first.settle(path);
    this.newcomers.began(m);
    this.grants.began(m);
    for (const standIn of revivedBy(this.population, m)) this.starts.wanted.set(standIn, 0);
    this.on.report({ kind: 'started', path, incarnation: this.population.incarnation(m) });
    if (again) this.on.report({ kind: 'restarted', path, restarts: ++m.restarts });
  }

  /** A failed start counts as a crash of every actor on the thread, except for the first start of an actor added at run time. */
  private async failed(m: Member, thread: Thread | undefined, error: Error): Promise<void> {
    if (this.first.awaits(m.place.path)) this.first.fail(error);
    if (m.state !== 'starting') return; // The death of its thread has already been handled.
    const crash = failedStart(m, error);
    const { reason } = crash;
    this.on.report({ kind: 'crash', crash, atMs: Date.now() });
    if (this.newcomers.fail(m, error) || this.stops.isRemoved(m)) return; // The other actors on its thread keep running.
    if (thread !== undefined && closingsOn(thread).size > 0) await Promise.all(closingsOn(thread));
    if (m.state !== 'starting') return;
    // If the thread has ended, its successor is not to blame.
    if (!thread?.alive()) return this.died([m], reason, crash.error);
    const isInside = (r: Member): boolean => r.state === 'running' || this.starts.busy.has(r);
    this.died(this.population.residents(thread.index).filter(isInside), reason, crash.error);
    if (!(await thread.terminate('asked'))) this.on.stuck(m);
  }
}
