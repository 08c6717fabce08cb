/** Delays work that can wait until the process is nearly idle, because the actors that already run need the processors first. */

export type Lull = {
  /** How long the process must be nearly idle. */
  readonly quietMs: number;
  /** After this long the work runs even if the process has never been idle. */
  readonly patienceMs: number;
  /** Total time (ms) that the threads have waited for a processor. On an overloaded machine, busy threads get little CPU time. */
  readonly waitedMs?: () => number;
};

/** Above this share of a processor the process is not quiet. */
const BUSY_SHARE = 0.5;

const processorMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

/** Calls `work` once, in the next lull. Returns a function that cancels the call. */
export const inLull = (lull: Lull, work: () => void): (() => void) => {
  const { quietMs, patienceMs, waitedMs = () => 0 } = lull;
  const untilMs = performance.now() + patienceMs;
  const neededMs = (): number => processorMs() + waitedMs();
  let timer: NodeJS.Timeout | undefined;
  const look = (): void => {
    const beforeMs = neededMs();
    timer = setTimeout(() => {
      const isBusy = neededMs() - beforeMs > quietMs * BUSY_SHARE;
      if (isBusy && performance.now() < untilMs) look();
      else work();
    }, quietMs).unref();
  };
  look();
  return () => clearTimeout(timer);
};
