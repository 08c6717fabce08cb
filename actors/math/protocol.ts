import { address } from '#runtime/actor.ts';
import { scoredBatch } from '../ensemble/protocol.ts';

/** The math engine compares windows with baselines that it learns online, and sends the ensemble a verdict on each batch. */
export const math = address('math', {
  batch: scoredBatch,
});
