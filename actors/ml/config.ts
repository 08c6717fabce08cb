import './privacy.ts';
import { z } from 'zod';

export const config = z.strictObject({
  models: z
    .string()
    .default('')
    .describe('Folder with manifest.json and the models; if empty, the packaged models are used'),
  model: z.string().min(1).default('ddos').describe('Name of the model in the manifest'),
  evaluation: z
    .boolean()
    .default(false)
    .describe(
      'Accepts a model that is meant only for evaluation, because it was trained without one class',
    ),
  runTimeoutMs: z
    .int()
    .min(1)
    .max(60_000)
    .default(4_000)
    .describe(
      'The engine abstains on a batch that it has not scored within this time; recordings wait for it',
    ),
  // The end of a capture flushes the whole flow table at once, in 66 batches of 1,000 flows.
  inFlightMax: z
    .int()
    .min(1)
    .max(1_024)
    .default(128)
    .describe(
      'Batches that can wait to be scored; the engine abstains on further ones, except in recordings',
    ),
});

export type MlConfig = z.output<typeof config>;
