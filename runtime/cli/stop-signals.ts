/** The first Ctrl-C drains the node, and the second stops it immediately. */
import { setImmediate } from 'node:timers/promises';

/** The child gets Ctrl-C from both the terminal and the launcher, so signals within this interval count as one press. */
export const SAME_PRESS_MS = 500;

export type StopWish = 'drain' | 'force' | 'same';

/** Counts presses; `atMs` is any clock in milliseconds. */
export const pressCounter = (): ((atMs: number) => StopWish) => {
  let presses = 0;
  let last = Number.NEGATIVE_INFINITY;
  return (atMs) => {
    const same = atMs - last < SAME_PRESS_MS;
    if (same) return 'same';
    last = atMs;
    presses++;
    return presses === 1 ? 'drain' : 'force';
  };
};

export type StopHandlers = { readonly drain: (signal: string) => void; readonly force: () => void };

/** Listens for SIGINT, SIGTERM and SIGHUP. Returns a function that removes the listeners. */
export const onStopSignals = (handlers: StopHandlers): (() => void) => {
  const press = pressCounter();
  const listen = (signal: string): void => {
    const wish = press(performance.now());
    if (wish === 'drain') handlers.drain(signal);
    if (wish === 'force') handlers.force();
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, listen);
  return () => {
    for (const signal of signals) process.off(signal, listen);
  };
};

/** Lets the listeners of signals that have already arrived run. Between two immediates the event loop always reads its signals. */
export const pendingSignalsHeard = async (): Promise<void> => {
  await setImmediate();
  await setImmediate();
};
