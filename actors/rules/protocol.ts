import { address } from '#runtime/actor.ts';
import { scoredBatch } from '../ensemble/protocol.ts';

/** The module that judges a window of the evidence once more; `replay` loads it. */
export const JUDGE_AGAIN_MODULE = new URL('./judge-again-task.ts', import.meta.url).href;

/** The rules engine applies named thresholds to flows and windows, and sends the ensemble a verdict on each batch. */
export const rules = address('rules', {
  batch: scoredBatch,
});
