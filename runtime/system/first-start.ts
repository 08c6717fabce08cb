/** The first start of a system: which actors have started, which may start now, and who waits for them. */
import type { SupervisorSpec } from '../spec.ts';
import { inLull } from './lull.ts';
import type { Population } from './population.ts';
import { type Turn, turnsOf } from './start-order.ts';

/** What has come while the foreground started, and the first decisions, go before the start of the background. */
const FIRST_WORK = { quietMs: 500, patienceMs: 3000 };

type Waited = { readonly promise: Promise<void>; done: () => void; fail: (error: Error) => void };

const waited = (): Waited => {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  promise.catch(() => {}); // whoever waits hears of it
  return { promise, done: resolve, fail: reject };
};

export class FirstStart {
  private readonly turns: ReadonlyMap<string, Turn>;
  /** Paths of the actors that have not run yet. */
  private readonly missing: Set<string>;
  private readonly foreground = waited();
  private readonly everybody = waited();
  private isQuiet = false;
  /** Everybody has run. */
  isOver = false;

  constructor(root: SupervisorSpec) {
    this.turns = turnsOf(root);
    this.missing = new Set(this.turns.keys());
    this.look();
  }

  /** All but those in the background run. Rejects with the failure of the first that does not start. */
  get inForeground(): Promise<void> {
    return this.foreground.promise;
  }

  get whole(): Promise<void> {
    return this.everybody.promise;
  }

  /** It has not run yet. */
  awaits(path: string): boolean {
    return this.missing.has(path);
  }

  mayBegin(path: string): boolean {
    const { after, inBackground } = this.turns.get(path)!;
    if (inBackground && !this.isQuiet) return false;
    return after.every((before) => !this.missing.has(before));
  }

  /** The foreground runs. Calls `wake` when the background may begin. */
  rest(population: Pick<Population, 'threads'>, wake: () => void): void {
    if (![...this.turns.values()].some((turn) => turn.inBackground)) return;
    const waitedMs = (): number =>
      population.threads().reduce((sum, thread) => sum + thread.waitedMs(), 0);
    inLull({ ...FIRST_WORK, waitedMs }, () => {
      this.isQuiet = true;
      wake();
    });
  }

  /** It runs, or never will. */
  settle(path: string): void {
    if (this.missing.delete(path)) this.look();
  }

  private look(): void {
    if ([...this.missing].every((left) => this.turns.get(left)!.inBackground)) {
      this.foreground.done();
    }
  }

  /** Nothing is under way any more: true the first time that everybody has run. */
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
