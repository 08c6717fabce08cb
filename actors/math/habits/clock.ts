/**
 * The time during which the sensor really watched. Capture time also passes while the sensor is off, and jumps with its clock. Such
 * hours must neither count towards how long a host has been known, nor age its history.
 */
import type { Span } from './reading.ts';

export type Clock = {
  /** The latest start of a flow in capture time, s; 0 before the first flow. */
  nowS: number;
  /** The sum of all jumps, s. Backward jumps are negative. */
  skippedS: number;
  /** The time before the last jump, s. */
  leftS: number;
};

export const newClock = (nowS = 0): Clock => ({ nowS, skippedS: 0, leftS: 0 });

/** No flow is reported this late, so a larger difference is a clock jump. */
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
  // After a single flow with a wrong timestamp, the clock returns to where it was. That is a jump, not a silent period.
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

/** Converts a recent capture time to watched time, s. It is capped, because a connection that spans a jump ends too far ahead. */
export const watchedAt = ({ nowS, skippedS }: Clock, atS: number): number =>
  Math.min(atS, (nowS || atS) + JUMP_S) - skippedS;

/** The watched time of the latest flow, s. */
export const watchedNow = (clock: Clock): number => watchedAt(clock, clock.nowS);

/** Whether the flow is within `withinS` of `atS`, which may be in the future if the clock has been set back. */
export const isWithin = (withinS: number, atS: number, { beganS, endedS }: Span): boolean =>
  beganS - atS <= withinS && atS - endedS <= withinS;
