import { address } from '#runtime/actor.ts';
import { scoredBatch } from '../ensemble/protocol.ts';

/** The machine-learning engine scores finished flows with an ONNX model, and sends the ensemble a verdict on each batch. */
export const ml = address('ml', {
  batch: scoredBatch,
});
