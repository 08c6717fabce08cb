/** Derives the overview's figures from the actors' metrics. No actor is queried, so a busy one causes no delay. */
import type { Figure } from '#runtime/actor.ts';
import { STAGES, stagesFrom } from '#runtime/metrics/snapshot.ts';
import type { ProjectionView, Stages } from '../views.ts';

const STAGE = 'stage_';
const PROJECTION = ['height', 'lag', 'connected'] as const;

/** The names of all metrics that this file reads. */
export const SHOWN: readonly string[] = [
  ...STAGES.map(([name]) => STAGE + name),
  ...PROJECTION,
  'restarts',
];

/** The total over all actors. */
export const restartsIn = (figures: readonly Figure[]): number =>
  figures.reduce((sum, { name, value }) => sum + (name === 'restarts' ? value : 0), 0);

export const stagesIn = (figures: readonly Figure[]): Stages =>
  stagesFrom((actor, name) =>
    figures.filter((one) => one.actor === actor && one.name === name).map(({ value }) => value),
  );

/** null before the projector has opened its database, or where there is none. */
export const projectionIn = (figures: readonly Figure[]): ProjectionView | null => {
  const [height, lag, connected] = PROJECTION.map(
    (wanted) =>
      figures.find(({ actor, name }) => actor === 'persistence' && name === wanted)?.value,
  );
  if (height === undefined || lag === undefined) return null;
  return { height, lag, connected: connected === 1 };
};
