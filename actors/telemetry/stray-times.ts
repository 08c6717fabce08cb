/**
 * Single records with a timestamp from another time, as faulty network cards and damaged files have them. Detection goes by the
 * time of the traffic, so such a record would end every open flow and make the engines forget what they have learned. It gets the
 * time of its neighbour instead. A jump that the next record confirms is real: a silence, a clock that was set, or a joined capture.
 */
import { FLOW, PACKET } from '#proto/flow-batch.ts';

const DAY_US = 86_400e6;
export const YEAR_US = 365 * DAY_US;

export type Timed = {
  /** The size of a record and the offsets of its timestamps. The first timestamp is checked, and the others shift with it. */
  readonly size: number;
  readonly offsets: readonly [number, ...number[]];
  /** A record whose time is this far outside the times of both its neighbours is a stray. */
  readonly farUs: number;
  /** A record is corrected only if this many records have passed since the last stray or the last jump of a year. */
  readonly calmMin: number;
};

/** The queues of a network card, and the interfaces of a capture, are out of order by a second or so. */
export const PACKET_TIMES: Timed = {
  ...{ size: PACKET.size, offsets: [PACKET.offset.timeUs] },
  ...{ farUs: 10e6, calmMin: 1 },
};
/** Tables need not be sorted, and those for machine learning may mix the rows of several years. */
export const ROW_TIMES: Timed = {
  ...{ size: FLOW.size, offsets: [FLOW.offset.firstUs, FLOW.offset.lastUs] },
  ...{ farUs: YEAR_US, calmMin: 16 },
};

export type Timeline = {
  readonly timed: Timed;
  /** The time of the last record that was checked; NaN before the first. */
  lastUs: number;
  calm: number;
  strays: number;
};

export const newTimeline = (timed: Timed): Timeline => ({
  ...{ timed, lastUs: Number.NaN, calm: timed.calmMin, strays: 0 },
});

/** The time that the first record should have. Times of records that do not exist are NaN. */
export const firstTimeOf = (us: number, nextUs: number, thirdUs: number): number =>
  Math.abs(us - nextUs) > YEAR_US && Math.abs(thirdUs - nextUs) <= YEAR_US ? nextUs : us;

/** The time that a record should have. The first and last records have one neighbour only, so they must be a year off to be strays. */
const believed = (line: Timeline, us: number, nextUs: number, thirdUs: number): number => {
  const { lastUs, calm, timed } = line;
  if (calm < timed.calmMin) return us;
  if (Number.isNaN(lastUs)) return firstTimeOf(us, nextUs, thirdUs);
  if (Number.isNaN(nextUs)) return Math.abs(us - lastUs) > YEAR_US ? lastUs : us;
  const isOutside =
    us > Math.max(lastUs, nextUs) + timed.farUs || us < Math.min(lastUs, nextUs) - timed.farUs;
  return isOutside && nextUs >= lastUs - timed.farUs ? lastUs : us;
};

/**
 * Corrects the strays among `count` records, and returns how many records it has checked. With `mayWait`, the last record is left
 * unchecked if the decision depends on its successor. That record must then begin the next batch.
 */
export const correctStrays = (
  line: Timeline,
  view: DataView,
  count: number,
  mayWait: boolean,
): number => {
  const { size, offsets, farUs } = line.timed;
  const [first] = offsets;
  const timeAt = (row: number): number =>
    row < count ? view.getFloat64(row * size + first, true) : Number.NaN;
  for (let row = 0; row < count; row++) {
    const us = view.getFloat64(row * size + first, true);
    if (Math.abs(us - line.lastUs) <= farUs) {
      line.lastUs = us;
      line.calm += 1;
      continue;
    }
    if (mayWait && row === count - 1 && row > 0) return row;
    const rightUs =
      count === 1 && mayWait ? us : believed(line, us, timeAt(row + 1), timeAt(row + 2));
    line.calm = rightUs !== us || Math.abs(us - line.lastUs) > YEAR_US ? 0 : line.calm + 1;
    line.lastUs = rightUs;
    if (rightUs === us) continue;
    line.strays += 1;
    for (const offset of offsets) {
      const at = row * size + offset;
      view.setFloat64(at, view.getFloat64(at, true) - us + rightUs, true);
    }
  }
  return count;
};

/**
 * Whether a record of a stream, whose successor may be long in coming, is from the future. `knownUs` is the stream's time so far, or 0,
 * and `now` gives Unix ms. A wrong time zone explains up to a day, and a silence explains no time after the present.
 */
export const isAhead = (us: number, knownUs: number, now: () => number): boolean => {
  if (knownUs === 0) return us > now() * 1e3 + YEAR_US;
  if (us <= knownUs + DAY_US) return false;
  const limitUs = now() * 1e3 + DAY_US;
  // Our clock says nothing about a stream that is already ahead of it.
  return us > knownUs + YEAR_US || (us > limitUs && knownUs <= limitUs);
};

/** The warning of a source that has no end at which to count its strays. */
export const STRAY_ROW =
  'a flow has a timestamp more than a year from those around it, and counts at the time of its neighbour';

/** Describes the strays for the log. */
export const straysIn = (strays: number, read: number, what: 'packets' | 'rows'): string =>
  `${strays} of ${read} ${what} have a timestamp far from those around them, and count at the time of their neighbours`;
