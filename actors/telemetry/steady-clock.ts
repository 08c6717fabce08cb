/** A clock that goes on when the machine's clock is set back, so that waiting flows are not held for as long as the step. */

/** The share by which it runs slower while it is ahead. A faster return would often shift the two directions of a router's flow apart. */
const SLEW = 0.02;

/**
 * Follows `now`, in Unix ms. After a step back it stays ahead, and slowly returns to `now`. If that would put it more than `aheadMaxMs`
 * ahead, it steps back too.
 */
export const steadyClock = (
  now: () => number,
  aheadMaxMs = Number.POSITIVE_INFINITY,
): (() => number) => {
  let beforeMs = Number.NEGATIVE_INFINITY;
  let aheadMs = 0;
  return () => {
    const nowMs = now();
    const passedMs = nowMs - beforeMs;
    beforeMs = nowMs;
    aheadMs = Math.max(0, aheadMs - passedMs * (passedMs < 0 ? 1 : SLEW));
    if (aheadMs > aheadMaxMs) aheadMs = 0;
    return nowMs + Math.round(aheadMs);
  };
};
