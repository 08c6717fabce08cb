/** Suspicious signs as points that are added up; `explain` has the texts for their names. */
export type Point = { readonly name: string; readonly points: number };

export const pointsIf = (isSo: boolean, name: string, points: number): Point[] =>
  isSo ? [{ name, points }] : [];

export const sumOf = (points: readonly Point[]): number =>
  points.reduce((sum, one) => sum + one.points, 0);
