/** Delays work that can wait until the process is nearly idle, because the actors that already run need the processors first. */

export type Lull = {
  /** So long the process has had little to do. */
  readonly quietMs: number;
  /** One that is never quiet does the work all the same, so long after it was asked for. */
  readonly patienceMs: number;
  /** How long its threads have been ready to run and had no processor, in all, ms: on a full machine they work little. */
  readonly waitedMs?: () => number;
};

/** Above this share of a processor the process is not quiet. */
const BUSY_SHARE = 0.5;

const processorMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

/** Calls `work` once, in the next lull. The function that it returns calls that off. */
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
