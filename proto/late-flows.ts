/**
 * Logs and many exporters report an unclosed flow only after minutes of silence, when the flows of its time have long been analysed.
 * That includes the half-open connections of a flood. Such a flow is counted a whole number of minutes later, so that many of them
 * keep their rate.
 */

const STEP_S = 60;
/** Zeek and softflowd wait five minutes, and Suricata ten. Flows that are later than this limit are too old to count. */
export const LATE_MAX_S = 900;

/** Returns the delay in seconds that moves a flow from `second` to `nextSecond` or later, or undefined if it is too old. */
export const delayOf = (second: number, nextSecond: number): number | undefined => {
  const lateS = Math.max(0, nextSecond - second);
  return lateS > LATE_MAX_S ? undefined : Math.ceil(lateS / STEP_S) * STEP_S;
};
