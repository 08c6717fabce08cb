/**
 * Logs and many exporters tell a flow that nobody has closed after minutes of silence, when the flows of its time have long been judged.
 * Half-open connections of a flood are among these. Such a flow is counted whole minutes later, so that many of them keep their pace.
 */

const STEP_S = 60;
/** Zeek and softflowd wait five minutes, and Suricata ten. What is older belongs to another time. */
const LATE_MAX_S = 900;

/** Seconds by which a flow that ended in `second` is put off, when those before `nextSecond` have been counted; undefined: too late. */
export const delayOf = (second: number, nextSecond: number): number | undefined => {
  const lateS = Math.max(0, nextSecond - second);
  return lateS > LATE_MAX_S ? undefined : Math.ceil(lateS / STEP_S) * STEP_S;
};
