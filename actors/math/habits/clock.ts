/**
 * The time during which the sensor really watched. Capture time also passes while the sensor is off, and jumps with its clock. Such
 * hours must neither count towards how long a host has been known, nor age its history.
 */
import type { Span } from './reading.ts';

export type Clock = {
  /** Capture time of the newest begin of a flow, s; 0 before the first. */
  nowS: number;
  /** Sum of the jumps so far, s; those back are negative. */
  skippedS: number;
  /** Where it stood before the last jump, s. */
  leftS: number;
};

export const newClock = (nowS = 0): Clock => ({ nowS, skippedS: 0, leftS: 0 });

/** No flow is told so late. */
const JUMP_S = 7_200;
/** A small network may be silent from one working day to the next. */
const SILENT_MAX_S = 86_400;

/** Moves the clock to a flow, and returns whether it has jumped. */
export const tick = (
  clock: Clock,
  { beganS, endedS }: Span,
  silentMaxS = SILENT_MAX_S,
): boolean => {
  clock.nowS ||= beganS;
  // After a single flow with a wrong time the clock returns to where it was, and that is no silence.
  const isReturn = Math.abs(beganS - clock.leftS) <= JUMP_S;
  const isAhead = beganS - clock.nowS > (isReturn ? Math.min(JUMP_S, silentMaxS) : silentMaxS);
  if (!isAhead && clock.nowS - endedS <= JUMP_S) {
    clock.nowS = Math.max(clock.nowS, beganS);
    return false;
  }
  clock.skippedS += beganS - clock.nowS;
  clock.leftS = clock.nowS;
  clock.nowS = beganS;
  return true;
};

/** A recent capture time without the jumps before it, s. A connection that was open during a jump ends too far ahead. */
export const watchedAt = ({ nowS, skippedS }: Clock, atS: number): number =>
  Math.min(atS, (nowS || atS) + JUMP_S) - skippedS;

/** Whether a flow is so near to a time. That time may be in the future, when the clock has been set back since. */
export const isWithin = (withinS: number, atS: number, { beganS, endedS }: Span): boolean =>
  beganS - atS <= withinS && atS - endedS <= withinS;
