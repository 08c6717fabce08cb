/** The times of a pair's newest signs of one kind. Harmless programs show a sign now and then, which must not add up over weeks. */
import { isWithin } from './clock.ts';
import { MARK_LASTS_S } from './hosts.ts';
import type { Span } from './reading.ts';

/** The most signs that any detector needs. */
const TIMES_MAX = 6;

/** Whether a sign at this time still counts at the time of the flow. */
export const isFresh = (atS: number, flow: Span): boolean => isWithin(MARK_LASTS_S, atS, flow);

/** Returns the times that still count, with `count` more from this flow. */
export const withSigns = (times: readonly number[], count: number, flow: Span): number[] =>
  [
    ...times.filter((atS) => isFresh(atS, flow)),
    ...Array.from({ length: Math.min(count, TIMES_MAX) }, () => flow.beganS),
  ].slice(-TIMES_MAX);
