/**
 * Logs and many exporters report an unclosed flow only after minutes of silence, when the flows of its time have long been analysed.
 * That includes the half-open connections of a flood. Such a flow is counted a whole number of minutes later, so that many of them
 * keep their rate.
 */

const STEP_S = 60;
/** Zeek and softflowd wait five minutes, and Suricata ten. What is older belongs to another time. */
const LATE_MAX_S = 900;

/** Seconds by which a flow that ended in `second` is put off, when those before `nextSecond` have been counted; undefined: too late. */
export const delayOf = (second: number, nextSecond: number): number | undefined => {
  const lateS = Math.max(0, nextSecond - second);
  return lateS > LATE_MAX_S ? undefined : Math.ceil(lateS / STEP_S) * STEP_S;
};
