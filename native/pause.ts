/** A wait that can be aborted. */
import { setTimeout as sleep } from 'node:timers/promises';
import { TIMER_MS_MAX } from './long-timer.ts';

/** Resolves after `ms`, or as soon as `signal` is aborted. The caller can check the signal to see which happened. */
export const pause = async (ms: number, signal?: AbortSignal): Promise<void> => {
  try {
    let leftMs = ms;
    for (; leftMs > TIMER_MS_MAX; leftMs -= TIMER_MS_MAX) {
      await sleep(TIMER_MS_MAX, undefined, { signal });
    }
    await sleep(leftMs, undefined, { signal });
  } catch (fault) {
    if (signal?.aborted !== true) throw fault;
  }
};
