/** The first start of a system: which actors have started, which may start now, and who waits for them. */
import type { SupervisorSpec } from '../spec.ts';
import { inLull } from './lull.ts';
import type { Population } from './population.ts';
import { type Turn, turnsOf } from './start-order.ts';

/** Background actors wait for a lull, so that the input queued during the start and the first decisions are handled first. */
const FIRST_WORK = { quietMs: 500, patienceMs: 3000 };

type Waited = { readonly promise: Promise<void>; done: () => void; fail: (error: Error) => void };

const waited = (): Waited => {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  promise.catch(() => {}); // Callers that await the promise still get the rejection.
  return { promise, done: resolve, fail: reject };
};

export class FirstStart {
  private readonly turns: ReadonlyMap<string, Turn>;
  /** Paths of the actors that have not run yet. */
  private readonly missing: Set<string>;
  private readonly foreground = waited();
  private readonly everybody = waited();
  private isQuiet = false;
  /** True once every actor has started. */
  isOver = false;

  constructor(root: SupervisorSpec) {
    this.turns = turnsOf(root);
    this.missing = new Set(this.turns.keys());
  }

  /** Called when the lanes are laid. A system without actors in the foreground serves from then on, because only then can it take children. */
  begin(): void {
    this.look();
  }

  /** Resolves when all foreground actors are running. Rejects with the error of the first actor that fails to start. */
  get inForeground(): Promise<void> {
    return this.foreground.promise;
  }

  get whole(): Promise<void> {
    return this.everybody.promise;
  }

  /** Whether the actor has yet to start for the first time. */
  awaits(path: string): boolean {
    return this.missing.has(path);
  }

  mayBegin(path: string): boolean {
    const { after, inBackground } = this.turns.get(path)!;
    if (inBackground && !this.isQuiet) return false;
    return after.every((before) => !this.missing.has(before));
  }

  /** Called once the foreground actors are running. Calls `wake` when the background actors may start. */
  rest(population: Pick<Population, 'threads'>, wake: () => void): void {
    if (![...this.turns.values()].some((turn) => turn.inBackground)) return;
    const waitedMs = (): number =>
      population.threads().reduce((sum, thread) => sum + thread.waitedMs(), 0);
    inLull({ ...FIRST_WORK, waitedMs }, () => {
      this.isQuiet = true;
      wake();
    });
  }

  /** Records that the actor is running or will never run. */
  settle(path: string): void {
    if (this.missing.delete(path)) this.look();
  }

  private look(): void {
    if ([...this.missing].every((left) => this.turns.get(left)!.inBackground)) {
      this.foreground.done();
    }
  }

  /** Called when no start is in progress. Returns true once, when every actor has started. */
  end(): boolean {
    if (this.isOver || this.missing.size > 0) return false;
    this.isOver = true;
    this.everybody.done();
    return true;
  }

  fail(error: Error): void {
    this.foreground.fail(error);
    this.everybody.fail(error);
  }
}
