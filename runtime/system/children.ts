/**
 * Starts and stops children at run time. Such a child (a `Line`) is supervised like any other: its group restarts it, and stops it
 * when the group ends permanently. Its name is then free again.
 *
 * A start takes several turns of the event loop, and in each the child may be stopped, or its group or the system may end. So a child
 * is tracked from the call on, and always ends through `end`, which runs once and waits for the loading to give up.
 */

import type { Declaration } from '#native/lanes/fields.ts';
import { err, ok } from '#proto/result.ts';
import type { Address, Started } from '../actor.ts';
import { KEEPER } from '../durable/keeping.ts';
import { withOwnMailboxes } from '../durable/lines.ts';
import { checkStart, wantedOf } from '../mailbox/starting.ts';
import { referenceIn } from '../remote/references.ts';
import { type ChildSpec, SHUTDOWN_PHASES, type SystemSpec } from '../spec.ts';
import { Refusal } from './census.ts';
import { inTurns } from './concurrency.ts';
import { isAtOrBelow, joinPath, parentOf } from './directory.ts';
import type { Drains } from './drains.ts';
import { CLOSE_MS, dropFolders, type Member } from './member.ts';
import { Misfits } from './misfits.ts';
import type { Population } from './population.ts';
import { budgetOf, drainOne, mayHaveSlept } from './shutdown.ts';
import { closedAfterCrash } from './stopping.ts';
import type { Supervision } from './supervision.ts';
import { groupAt } from './supervision-tree.ts';
import type { StartedAt, StartedLine, Wanted } from './thread.ts';
import { Vacancies } from './vacancies.ts';

type Surroundings = {
  readonly drains: Drains;
  /** Loads the deciders of the supervisors in this child. */
  readonly load: (line: ChildSpec) => Promise<void>;
  /** Called with actors that have ended and have been removed from the tree. */
  readonly removed: (members: readonly Member[]) => void;
  /** Called for each of those actors once the events that it sent before its end have been read. */
  readonly heardOut: (path: string) => void;
  readonly warn: (text: string) => void;
};

type Line = {
  readonly path: string;
  /** Empty until the child is added to the tree. */
  members: readonly Member[];
  /** Set when the child is added to the tree. An empty group has no members even then. */
  isAdmitted?: true;
  /** Settles when the child's modules have loaded or the loading has failed. */
  loading?: Promise<unknown>;
  isStarted?: true;
  /** The child's path inside the group that it shares with its durable mailboxes. Listings and `init` give this one. */
  innerPath?: string;
  ending?: Promise<void>;
  /** Rejected when the child is stopped, so that its end need not wait for an import that hangs. */
  readonly stopped: PromiseWithResolvers<never>;
};

const stoppedEarly = (path: string): Error => new Error(`${path} was stopped while it started`);

export class Children {
  readonly misfits: Misfits;
  private readonly spec: SystemSpec;
  private readonly population: Population;
  private readonly supervision: Supervision;
  private readonly on: Surroundings;
  private readonly vacancies: Vacancies;
  /** In start order. If several have the same path, all but the last are ending. */
  private readonly lines = new Set<Line>();
  /** The paths of actors that have left the tree, and whose last events may be unread. */
  private readonly leaving = new Set<string>();

  constructor(
    spec: SystemSpec,
    population: Population,
    supervision: Supervision,
    on: Surroundings,
  ) {
    this.spec = spec;
    this.population = population;
    this.supervision = supervision;
    this.on = on;
    this.misfits = new Misfits(population, on.warn);
    this.vacancies = new Vacancies(population, on.warn);
  }

  /** Implements `system.start`: the same as `fx.start`, with the result as a promise. */
  async startFor<D extends Declaration>(of: Address<D>, child: StartedLine): Promise<Started<D>> {
    checkStart(of, child);
    const started = await this.start('', wantedOf(of), child);
    return started.ok ? ok({ ...of, branch: started.value }) : started;
  }

  /** `from` is the path of the calling actor, or '' for the program. */
  async start(from: string, of: Wanted, child: StartedLine): Promise<StartedAt> {
    // A pool takes no further children, so those of its members join the group around it.
    const pool = this.population.census.memberAt(from)?.place.pool;
    const { under = parentOf(pool?.path ?? from) } = child;
    if (typeof under !== 'string') {
      const reason = "`under` must be the path of a group, such as 'customers'";
      return { ...err('failed' as const), reason };
    }
    const path = joinPath(under, child.name);
    const before = this.lineAt(path);
    // Watchers and the program hear of a permanent end before supervision reports it here.
    if (before?.isStarted) this.left(before.members.filter((m) => this.population.isGone(m)));
    if (before !== undefined && before.ending === undefined) {
      return { ...err('name-taken' as const), reason: `${path} is there already` };
    }
    const line: Line = { path, members: [], stopped: Promise.withResolvers() };
    line.stopped.promise.catch(() => {}); // Usually the loading is over by then.
    this.lines.add(line);
    try {
      const loading = this.load(line, of, { ...child, under }, before?.ending);
      line.loading = loading;
      const { begun } = await loading;
      this.supervision.loaded(line.members);
      await begun;
      line.isStarted = true;
      return ok(`.${path}`);
    } catch (error) {
      await this.end(line);
      const failure = error instanceof Refusal ? error.failure : 'failed';
      return { ...err(failure), reason: (error as Error).message };
    }
  }

  /** The paths of the children that are being started or stopped. */
  changing(): readonly string[] {
    return [...this.lines].flatMap(({ path, isStarted, ending }) =>
      isStarted && ending === undefined ? [] : path,
    );
  }

  /** Drains a child and stops it permanently. `branch` comes from the address that its start returned. */
  async stop(branch = ''): Promise<void> {
    const path = branch.slice(1);
    if (!branch.startsWith('.')) {
      throw new RangeError('only what was started at run time can be stopped, by its address');
    }
    const far = referenceIn(branch);
    if (far !== undefined && far.node !== this.spec.node.name) {
      throw new RangeError(`${far.path} runs on ${far.node}, and only that node can stop it`);
    }
    const line = this.lineAt(path) ?? [...this.lines].find((one) => one.innerPath === path);
    if (line !== undefined) return this.end(line);
    const known = this.population.members.find((m) => isAtOrBelow(path, m.place.path));
    if (known === undefined) return; // it has ended already
    const { origin } = known.place;
    if (origin === path) return; // It has ended during the shutdown, which leaves it in the tree.
    throw new RangeError(
      origin !== undefined && isAtOrBelow(origin, path)
        ? `${path} was started with ${origin}, and ends with that`
        : `${path} was not started at run time, and ends with the system`,
    );
  }

  /** Called when actors have ended permanently, alone or with their group. A child ends when it has no actors left. */
  left(gone: readonly Member[]): void {
    const { population } = this;
    for (const line of this.lines) {
      const isInside = ({ place }: Member): boolean => isAtOrBelow(line.path, place.path);
      if (line.members.length === 0 || !gone.some(isInside)) continue;
      if (population.members.every((m) => !isInside(m) || population.isGone(m)))
        void this.end(line);
    }
  }

  /** Whether a crash of the actor at this path can still be reported. The end of a child can overtake the event of its crash. */
  isHeard(path: string): boolean {
    return this.population.census.has(path) || this.leaving.has(path);
  }

  close(): void {
    this.vacancies.close();
  }

  private lineAt(path: string): Line | undefined {
    return [...this.lines].findLast((line) => line.path === path);
  }

  /** Adds the child to the tree once its name is free, and loads its modules. */
  private async load(
    line: Line,
    of: Wanted,
    { under, ...given }: StartedLine & { readonly under: string },
    predecessor: Promise<void> | undefined,
  ): Promise<{ readonly begun: Promise<void> }> {
    const { childOf, checkHere, checkPhases } = await import('../child-spec.ts');
    const named = 'children' in given ? given : { ...given, actor: given.actor ?? of.name };
    const spec = childOf(named, under);
    checkHere(spec);
    checkPhases(spec, this.spec.shutdown ?? SHUTDOWN_PHASES);
    await predecessor;
    await Promise.race([this.on.load(spec), line.stopped.promise]);
    // A child that joined a thread which is being ended would die with it. Every thread is told of the child, so any of them delays it anyway.
    const endings = this.population.threads().flatMap((thread) => thread.ending() ?? []);
    if (endings.length > 0) await Promise.race([Promise.all(endings), line.stopped.promise]);
    this.checkWanted(line);
    this.checkOpen(under);
    const kept = this.kept(spec, under);
    line.members = this.population.census.admit(under, kept);
    if (kept !== spec) line.innerPath = joinPath(line.path, spec.name);
    line.isAdmitted = true;
    const begun = this.supervision.add(line.members);
    if (line.members.length === 0) return { begun: Promise.resolve() };
    begun.catch(() => {}); // If the loading fails as well, the loading error is reported.
    const addressed = line.members.filter((m) => m.place.actor === of.name);
    if (of.name === undefined) throw new TypeError('the first argument of start is not an address');
    if (addressed.length === 0) throw new TypeError(`${line.path} has no ${of.name}`);
    await this.population.welcome(line.members, () => this.checkWanted(line), line.stopped.promise);
    this.checkWanted(line);
    this.misfits.check(line.path, of, addressed);
    return { begun };
  }

  private checkWanted({ path, ending }: Line): void {
    if (this.supervision.halted) throw new Error('the system is stopping');
    if (ending !== undefined) throw stoppedEarly(path);
  }

  private checkOpen(group: string): void {
    const isEnding = ({ path, isAdmitted, ending }: Line): boolean =>
      ending !== undefined && isAdmitted === true && isAtOrBelow(path, group);
    if (this.supervision.hasEnded(group) || [...this.lines].some(isEnding)) {
      throw new Refusal('no-such-group', `${group} has ended`);
    }
  }

  /** Adds the child's durable mailboxes, which share the thread of the existing ones. */
  private kept(line: ChildSpec, under: string): ChildSpec {
    const { census, members } = this.population;
    const group = groupAt(census.root, under);
    if (group === undefined) return line; // it will be refused
    const { node, kafka } = this.spec;
    const keeper = members.find(({ place }) => place.actor === KEEPER && place.at === undefined);
    const host = keeper && `.${keeper.place.path}`;
    return withOwnMailboxes(line, group, under, { me: node.name, kafka }, host);
  }

  private end(line: Line): Promise<void> {
    line.ending ??= this.endNow(line).finally(() => this.lines.delete(line));
    return line.ending;
  }

  private async endNow(line: Line): Promise<void> {
    line.stopped.reject(stoppedEarly(line.path));
    await Promise.allSettled([line.loading]);
    const { path, members } = line;
    if (!line.isAdmitted) return;
    const inner = [...this.lines].filter(
      (one) => one.isAdmitted && one.path.startsWith(`${path}.`),
    );
    const { root } = this.population.census;
    const withActors = inner.filter((one) => one.members.length > 0);
    const byFirst = new Map(withActors.reverse().map((one) => [one.members[0]!, one]));
    await inTurns(root, [...byFirst.keys()], (first) => this.end(byFirst.get(first)!));
    for (const one of inner) await this.end(one); // Only empty groups are left.
    const inTime = new Set<Member>();
    await inTurns(root, members, async (m) => {
      if (await this.drain(m)) inTime.add(m);
    });
    const sleepers = members.filter((m) => mayHaveSlept(m) && inTime.has(m));
    await inTurns(root, sleepers, async (m) => void (await this.drain(m)));
    if (members.length > 0) await this.supervision.remove(members);
    // An io that is still closing may write into its folder.
    await Promise.all(members.map((m) => closedAfterCrash(this.population, m)));
    // The system's shutdown stops all actors that are still in the tree, and their threads.
    if (this.supervision.halted) return;
    this.dropFoldersOf(line);
    for (const { place } of members) this.leaving.add(place.path);
    this.on.removed(this.population.census.remove(path));
    this.supervision.forget(path);
    this.left(members);
    await this.vacancies.add(members);
    for (const { place } of members) {
      this.leaving.delete(place.path);
      this.on.heardOut(place.path);
    }
  }

  /** Resolves to false if the actor has crashed or run out of time. */
  private async drain(m: Member): Promise<boolean> {
    const { drains } = this.on;
    if (await drainOne(this.population, m, Number.POSITIVE_INFINITY, () => drains.wait(m))) {
      if (m.state === 'running') drains.decline(m);
      return true;
    }
    // A crash has its own report, and a shutdown lists the actor as late.
    if (m.state === 'running' && budgetOf(m) > 0 && !this.supervision.halted)
      this.on.warn(`${m.place.path} did not finish its work within its shutdownMs, and is stopped`);
    return false;
  }

  /** Nobody waits for the io of a `brutal_kill` actor, so on a thread that lives on it may still be closing and need its folder. */
  private dropFoldersOf(line: Line): void {
    const { path, members } = line;
    const drop = (): void => dropFolders(this.spec.node.dataDir, path, members);
    const mayBeClosing = (m: Member): boolean =>
      m.spec.shutdownMs === 'brutal_kill' && this.population.thread(m)?.alive() === true;
    if (!members.some(mayBeClosing)) return drop();
    const later = (): void => {
      // By now the folder may belong to a namesake, in this system or the next.
      if (!this.supervision.halted && (this.lineAt(path) ?? line) === line) drop();
    };
    setTimeout(later, CLOSE_MS).unref();
  }
}
