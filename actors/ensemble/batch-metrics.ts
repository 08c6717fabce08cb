/** The metrics of a batch that has been decided. */
import type { Effects } from '#runtime/actor.ts';
import { abstentions, newestMsOf, type Pending } from './batches.ts';
import type { Deciding } from './decide.ts';
import { countOngoing } from './incidents.ts';
import { ENGINES } from './protocol.ts';

/** `told` is the number of its detections. */
export const countBatch = (
  { config, incidents }: Deciding,
  batch: Pending,
  told: number,
  fx: Pick<Effects<never>, 'emit' | 'gauge'>,
): void => {
  if (batch.windows > 0) {
    fx.gauge('incidents_open', countOngoing(config, incidents, newestMsOf(batch)));
  }
  if (incidents.displaced > 0) fx.emit('incidents_evicted', incidents.displaced);
  incidents.displaced = 0;
  if (told > 0) fx.emit('stage_detections', told);
  for (const engine of ENGINES) {
    const silent = abstentions(batch, engine);
    if (silent > 0) fx.emit(`abstained_${engine}`, silent);
  }
  fx.emit('subjects', batch.flows + batch.windows);
};
