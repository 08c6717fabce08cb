/**
 * Learns how long flows must wait from how late they are exported. A router exports the direction of a connection that was reset at
 * once, and the other one after its inactive timeout, so they meet only if the first waits that long.
 */

/** Covers the inactive timeouts of routers, which go up to a minute. */
const MIXED_S_MAX = 75;
/**
 * Covers softflowd and pmacct, which expire flows after five minutes and check once a minute. Flows wait this long only if hardly any
 * are exported sooner, so that an attacker cannot delay all detection by leaving connections idle.
 */
const SLOW_S_MAX = 420;
/** The slowest flows, up to this share, do not extend the wait. They are moved to a later second instead. */
const SHARE_MIN = 0.05;
/** Fewer late flows than this are no evidence of a slow exporter. */
const FLOWS_MIN = 16;
/** Exporters count in whole seconds, and look through their caches only now and then. */
const MARGIN_S = 2;
/** The weight of past observations halves after this time. */
const HALF_LIFE_S = 120;
/** A longer wait is kept for this time. Otherwise a flood of resets, which are exported at once, would shorten it. */
const KEPT_S = 600;

export type Lateness = {
  /** Records the arrival of a flow whose last packet was in this second. */
  note(second: number): void;
  /** How long flows wait at this time, in seconds. */
  waitAt(nowS: number): number;
};

const sumOf = (counts: Float64Array): number => counts.reduce((sum, count) => sum + count, 0);

/** The delay in seconds within which nearly all of these flows were exported. */
const coveringOf = (counts: Float64Array): number => {
  const spared = Math.max(FLOWS_MIN, SHARE_MIN * sumOf(counts));
  let later = 0;
  for (let lateS = counts.length - 1; lateS > 0; lateS -= 1) {
    later += counts[lateS]!;
    if (later > spared) return lateS + MARGIN_S;
  }
  return 0;
};

/** `leastS` is the configured wait, which is the minimum. `firstS` is the one that an earlier run has learnt. */
export const lateness = (leastS: number, firstS = leastS): Lateness => {
  /** A histogram of export delays in seconds. */
  const counts = new Float64Array(SLOW_S_MAX + 1);
  const soon = counts.subarray(0, MIXED_S_MAX + 1);
  let clockS = 0;
  let waitS = firstS;
  let neededAtS = 0;
  return {
    note: (second) => {
      const lateS = Math.max(0, clockS - second);
      if (lateS <= SLOW_S_MAX) counts[lateS]! += 1;
    },
    waitAt: (nowS) => {
      if (nowS === clockS) return waitS;
      const kept = 0.5 ** (Math.max(0, nowS - clockS) / HALF_LIFE_S);
      for (let i = 0; i < counts.length; i += 1) counts[i]! *= kept;
      if (clockS === 0) neededAtS = nowS;
      clockS = nowS;
      const isSlow = sumOf(soon) < SHARE_MIN * sumOf(counts);
      const wantedS = Math.max(leastS, coveringOf(isSlow ? counts : soon));
      if (wantedS >= waitS || nowS >= neededAtS + KEPT_S) [waitS, neededAtS] = [wantedS, nowS];
      return waitS;
    },
  };
};
