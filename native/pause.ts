/** A wait that can be aborted. */
import { setTimeout as sleep } from 'node:timers/promises';

/** Resolves after `ms`, or as soon as `signal` is aborted. The caller can check the signal to see which happened. */
export const pause = async (ms: number, signal?: AbortSignal): Promise<void> => {
  try {
    await sleep(ms, undefined, { signal });
  } catch (fault) {
    if (signal?.aborted !== true) throw fault;
  }
};
