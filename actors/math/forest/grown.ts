/** The isolation forest of the current hour, and the score and reasons that it gives for a point. */
import type { Reason } from '../habits/reasons.ts';
import { countOf, type Point, TRAITS, unlikeness } from './conduct.ts';
import { blameOf, growTrees, isolationOf, SUBSAMPLE, type Trees } from './trees.ts';

export type Grown = {
  readonly trees: Trees;
  /** A snapshot of the sample. If points of the current hour counted, a host could drift to any behaviour in small steps. */
  readonly points: readonly Point[];
};

/** Returns undefined if there are too few points. */
export const grow = (points: readonly Point[], seed: number): Grown | undefined =>
  points.length < SUBSAMPLE ? undefined : { trees: growTrees(points, seed), points };

const ISOLATION_MIN = 0.65;
/** Points that differ by less than this factor in every trait count as the same behaviour. */
export const UNLIKE_MIN = 3;

/** A forest isolates the rarest points of any sample, even a benign one. So the point must also differ from every sampled point. */
export const isStrange = ({ trees, points }: Grown, point: Point): boolean =>
  isolationOf(trees, point) >= ISOLATION_MIN && unlikeness(point, points) >= UNLIKE_MIN;

const TRAITS_SHOWN = 3;
const BLAME_MIN = 0.1;

export const reason = (name: string, value: number, limit: number): Reason => ({
  feature: `habit.forest.${name}`,
  value: Number(value.toFixed(2)),
  limit,
});

const medianOf = (points: readonly Point[], trait: number): number =>
  Float32Array.from(points, (point) => point[trait]!).sort()[points.length >> 1]!;

/** The limits that an anomalous point exceeded, and the traits that isolated it most, each with the network's median. */
export const reasonsOf = ({ trees, points }: Grown, point: Point): readonly Reason[] => [
  reason('isolation', isolationOf(trees, point), ISOLATION_MIN),
  reason('unlike', unlikeness(point, points), UNLIKE_MIN),
  ...blameOf(trees, point)
    .map((share, trait) => ({ share, trait }))
    .filter(({ share }) => share >= BLAME_MIN)
    .sort((a, b) => b.share - a.share)
    .slice(0, TRAITS_SHOWN)
    .map(({ trait }) =>
      reason(TRAITS[trait]!, countOf(point[trait]!), countOf(medianOf(points, trait))),
    ),
];
