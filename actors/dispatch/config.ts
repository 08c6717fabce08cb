import { z } from 'zod';

export const config = z.strictObject({
  name: z
    .string()
    .min(1)
    .describe('Name of this validator in the genesis file, from which its consumer group is named'),
  key: z.string().min(1).describe('Private key: a PEM file in <dataDir>/keys, or an absolute path'),
  othersAfterMs: z
    .int()
    .min(0)
    .max(60_000)
    .default(2000)
    .describe(
      'How long a validator waits for the proposer of a block to publish its policies, before it publishes them itself',
    ),
  blocksOpenMax: z
    .int()
    .min(1)
    .max(4096)
    .default(256)
    .describe('Blocks that can be dispatched at once'),
  saveMs: z
    .int()
    .min(1)
    .max(60_000)
    .default(1000)
    .describe('How often progress is saved; after a crash, anything newer is published again'),
});

export type DispatchConfig = z.output<typeof config>;
