/**
 * A gap is a time in which the sensor saw nothing, although the network went on: its mirror port was down, its machine was suspended,
 * or its clock was set forward. A small network has silences of its own, so a gap must be far longer than those.
 */
import type { Connections } from './conversation.ts';
import { FORGET_AFTER_S, type HostTable } from './host-table.ts';
import { bridgeRelations, type Known } from './relations.ts';
import { PAUSE_MAX_S } from './routines.ts';

export type Gaps = {
  /** The number of seconds that had traffic. */
  heardS: number;
  /** The longest of the network's own recent silences, s. */
  lullS: number;
  /** The first second after the newest gap; 0 = none. */
  endSecond: number;
  /** The first second after the newest silence that was longer than a routine may pause. */
  steadySecond: number;
  /** The time of a table has gone back, so the start of a connection may be in rows that are forgotten or yet to come. */
  isOutOfOrder: boolean;
};

type Watched = Known & {
  readonly gaps: Gaps;
  readonly connections: Connections;
  readonly destinations: HostTable;
  readonly firstSecond: number;
  readonly isOfInterface: boolean;
};

export const newGaps = (): Gaps => ({
  heardS: 0,
  lullS: 0,
  endSecond: 0,
  steadySecond: 0,
  isOutOfOrder: false,
});

/** Before that, it is unknown how quiet the network is. */
const HEARD_MIN_S = 20;
const GAP_MIN_S = 2;
const GAP_PER_LULL = 20;
/** A silence is half forgotten after 70 seconds with traffic. */
const LULL_KEPT_SHARE = 0.99;

/** Notes that `second` has the first traffic after `lastSecond`, and returns whether there was a gap between them. */
const heedSilence = (gaps: Gaps, lastSecond: number, second: number): boolean => {
  const emptyS = lastSecond === 0 ? 0 : second - lastSecond - 1;
  const isGap =
    gaps.heardS >= HEARD_MIN_S && emptyS >= GAP_MIN_S && emptyS > GAP_PER_LULL * gaps.lullS;
  gaps.heardS += 1;
  // One gap must not hide the next, but gaps that keep coming are those of a network that has become quiet.
  const lullS = isGap ? Math.min(emptyS, 2 * gaps.lullS + 1) : emptyS;
  gaps.lullS = Math.max(LULL_KEPT_SHARE * gaps.lullS, lullS);
  if (isGap) gaps.endSecond = second;
  return isGap;
};

/** A sparse recording may begin with a few seconds of traffic and a real silence. */
const EARLY_HEARD_MIN_S = 5;

/** Whether a silence is too early to be a gap, but so long that the clock was probably set forward, as it often is after a boot. */
const isEarlyStep = ({ gaps, isOfInterface }: Watched, silentS: number): boolean =>
  gaps.heardS >= (isOfInterface ? 1 : EARLY_HEARD_MIN_S) &&
  gaps.heardS < HEARD_MIN_S &&
  silentS > Math.max(PAUSE_MAX_S, GAP_PER_LULL * gaps.lullS);

/** Keeps what would otherwise expire between the newest traffic and `second`, whose traffic is the next. */
export const bridgeSilence = (windows: Watched, second: number): void => {
  const { gaps } = windows;
  const silentS = second - windows.second;
  const isLong = silentS > PAUSE_MAX_S;
  // If a scanner is all that the sensor sees, its own pauses look like gaps. They must not keep its routine alive for ever.
  const wasSteady = windows.second - Math.max(gaps.steadySecond, windows.firstSecond) > PAUSE_MAX_S;
  if (isEarlyStep(windows, silentS)) bridgeRelations(windows, second, false);
  if (heedSilence(gaps, windows.second, second))
    bridgeRelations(windows, second, wasSteady || !isLong);
  if (isLong) gaps.steadySecond = second;
  if (silentS <= FORGET_AFTER_S) return;
  windows.connections.silentS = silentS;
  windows.connections.resumedSecond = second;
  // A server that is polled all day keeps its baseline, or its usual clients would be a surge of bots.
  for (const place of windows.destinations.taken) {
    const server = windows.destinations.places[place]!;
    if (server.usualRepeats === 0 || windows.second - server.usualSecond > FORGET_AFTER_S) continue;
    server.usualSecond += silentS;
    server.lastSecond += silentS;
  }
};
