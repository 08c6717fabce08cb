/**
 * Spare threads that are ready to replace a dead one. Each has imported its modules (those of the foreground actors, or none), has
 * warmed up, and sleeps. Spares cost memory (docs/recovery.md) but no processor time.
 */
import { isShortage } from '#native/shortage.ts';
import { onPosts } from '../thread/posts.ts';
import { asError } from './as-error.ts';
import { inLull } from './lull.ts';
import { type Blank, bootThread } from './threads.ts';

/** Spares start only in a lull, because restarting actors need the processor first. */
const LULL = { quietMs: 2000, patienceMs: 20_000 };
/** After this many spares have exited unexpectedly, no more are started. */
const FAILURES_MAX = 3;
/** The pause after a start for which the system had no thread or no file descriptor. */
const SHORTAGE_MS = 30_000;

/** Node throws this error if it gets no thread, and emits it if the thread gets no file descriptor. */
const isUnstarted = (fault: unknown): boolean =>
  (fault as NodeJS.ErrnoException | undefined)?.code === 'ERR_WORKER_INIT_FAILED';

type Spare = {
  readonly blank: Blank;
  /** The environment variables, of which a thread gets a copy when it starts. */
  readonly env: string;
  /** Removes the listeners from the spare's worker. */
  readonly release: () => void;
};

export class Spares {
  private readonly count: number;
  private readonly boot: () => Blank;
  private readonly broken: (error: Error) => void;
  private readonly starting = new Set<Spare>();
  private readonly ready: Spare[] = [];
  private failures = 0;
  private callOff = (): void => {};
  private closed = false;

  /** `broken` is called when spares keep exiting unexpectedly. No more are started after that. */
  constructor(count: number, boot: () => Blank, broken: (error: Error) => void) {
    this.count = count;
    this.boot = boot;
    this.broken = broken;
  }

  /** Starts the missing spares in the first lull after `afterMs`. Each call replaces the pending one. */
  fill(afterMs = 0): void {
    this.callOff();
    if (this.count === 0) return;
    if (afterMs === 0) {
      this.callOff = inLull(LULL, () => this.addMissing());
      return;
    }
    const timer = setTimeout(() => this.fill(), afterMs).unref();
    this.callOff = () => clearTimeout(timer);
  }

  readyCount(): number {
    return this.ready.length;
  }

  /** Takes a ready spare that has the current environment, if there is one. It is replaced in the next lull. */
  take(): Blank | undefined {
    const spare = this.ready.shift();
    if (spare === undefined) return undefined;
    spare.release();
    this.fill();
    if (spare.env === JSON.stringify(process.env)) return spare.blank;
    // Its modules may have read the old values, so it cannot be brought up to date.
    spare.blank.worker.on('error', () => {}); // Nothing depends on this thread any more.
    void spare.blank.worker.terminate();
    return this.take();
  }

  async close(): Promise<void> {
    this.closed = true;
    this.callOff();
    const all = [...this.starting, ...this.ready.splice(0)];
    this.starting.clear();
    await Promise.all(
      all.map(({ blank, release }) => {
        release();
        return blank.worker.terminate();
      }),
    );
  }

  private addMissing(): void {
    try {
      while (!this.closed && this.starting.size + this.ready.length < this.count) this.add();
    } catch (fault) {
      if (!isUnstarted(fault)) throw fault;
      this.fill(SHORTAGE_MS);
    }
  }

  private add(): void {
    const blank = this.boot();
    const { worker } = blank;
    let error = new Error('it ended');
    const isReady = (): void => {
      this.starting.delete(spare);
      this.ready.push(spare);
    };
    const hasThrown = (thrown: unknown): void => {
      error = asError(thrown);
    };
    const hasEnded = (): void => {
      this.starting.delete(spare);
      const at = this.ready.indexOf(spare);
      if (at >= 0) this.ready.splice(at, 1);
      if (isUnstarted(error) || isShortage(error)) return this.fill(SHORTAGE_MS);
      if (++this.failures < FAILURES_MAX) return this.fill();
      this.closed = true;
      this.broken(error);
    };
    const release = (): void => {
      // Listeners are removed one by one, because a Worker has internal listeners that must stay.
      stopHearing();
      worker.off('error', hasThrown);
      worker.off('exit', hasEnded);
    };
    const spare: Spare = { blank, env: JSON.stringify(process.env), release };
    this.starting.add(spare);
    const stopHearing = onPosts(worker, isReady);
    worker.on('error', hasThrown);
    worker.on('exit', hasEnded);
  }
}

export const openSpares = (
  count: number,
  like: { readonly preload: readonly string[]; readonly memoryMb: number | undefined },
  codeCache: string | undefined,
  broken: (error: Error) => void,
): Spares =>
  new Spares(
    count,
    () => bootThread({ ...like, name: 'spare', rehearses: true, codeCache }),
    broken,
  );
