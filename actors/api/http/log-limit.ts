/** Limits the log lines that clients can cause. */
import type { IoPort } from '#runtime/actor.ts';

const LOGGED_A_SECOND_MAX = 100;

type Log = IoPort<never>['log'];

/** Above the rate limit lines are only counted, and the next one reports the count as `unlogged`. */
export const limitedLog = (log: Log): Log => {
  let [second, lines, unlogged] = [0, 0, 0];
  return (level, text, fields) => {
    const now = Math.floor(performance.now() / 1000);
    if (now !== second) [second, lines] = [now, 0];
    if (++lines > LOGGED_A_SECOND_MAX) {
      unlogged += 1;
      return;
    }
    log(level, text, { ...fields, ...(unlogged > 0 && { unlogged }) });
    unlogged = 0;
  };
};
