/**
 * A bounded sample of what the hosts of this network did. Each hour of the day has a reservoir of its own (Vitter 1985), so that
 * a busy morning does not push the night out.
 */
import type { Point } from './conduct.ts';
import { draw, type Lots } from './lots.ts';

const HOURS = 24;
export const HOUR_POINTS_MAX = 128;
export const RARE_POINTS_MAX = 256;
/** The weight of earlier days is multiplied by this each day, which leaves a fifth after a week. */
const KEPT_SHARE = 0.8;

type Reservoir = {
  readonly points: Point[];
  /** The number of points that the reservoir represents. */
  offered: number;
  day: number;
};

export type Sample = {
  readonly hours: readonly Reservoir[];
  readonly rare: Point[];
  readonly lots: Lots;
};

export const newSample = (): Sample => ({
  hours: Array.from({ length: HOURS }, () => ({ points: [], offered: 0, day: 0 })),
  rare: [],
  lots: { state: 0 },
});

/** `hour` counts from 1970 in capture time. */
export const offer = ({ hours, lots }: Sample, point: Point, hour: number): void => {
  const reservoir = hours[hour % HOURS]!;
  const { points } = reservoir;
  const day = Math.floor(hour / HOURS);
  if (day !== reservoir.day) {
    reservoir.offered = Math.max(points.length, KEPT_SHARE * reservoir.offered);
    reservoir.day = day;
  }
  reservoir.offered += 1;
  const isFull = points.length === HOUR_POINTS_MAX;
  const place = isFull ? Math.floor(draw(lots) * reservoir.offered) : points.length;
  if (place < HOUR_POINTS_MAX) points[place] = point;
};

/** Keeps a rare point separately, because it may not recur and a reservoir would soon lose it. The oldest is evicted. */
export const keep = ({ rare }: Sample, point: Point): void => {
  if (rare.push(point) > RARE_POINTS_MAX) rare.shift();
};

export const pointsOf = ({ hours, rare }: Sample): readonly Point[] => [
  ...hours.flatMap(({ points }) => points),
  ...rare,
];
