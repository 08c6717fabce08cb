/** A timer for durations of any length. Those on the command line go up to a year. */

/** A timer of Node that is longer than this, 24.8 days, fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Calls `due` after `ms`, without keeping the process alive. Returns a function that cancels the timer. */
export const longTimer = (ms: number, due: () => void): (() => void) => {
  let timer: NodeJS.Timeout | undefined;
  const wait = (leftMs: number): void => {
    const next = leftMs > TIMER_MS_MAX ? () => wait(leftMs - TIMER_MS_MAX) : due;
    timer = setTimeout(next, Math.min(leftMs, TIMER_MS_MAX)).unref();
  };
  wait(ms);
  return () => clearTimeout(timer);
};
