import { z } from 'zod';

export const config = z.strictObject({
  horizonBlocks: z
    .int()
    .min(16)
    .max(100_000)
    .default(1024)
    .describe('How many heights below the head can still be read with proofs'),
  forksMax: z
    .int()
    .min(4)
    .max(4096)
    .default(64)
    .describe('Executed but uncommitted blocks to keep; above that, the oldest is discarded'),
  verifiedMax: z
    .int()
    .min(0)
    .max(1_000_000)
    .default(16_384)
    .describe('Size of the cache of transactions whose signature this validator has verified'),
  readsMax: z
    .int()
    .min(1)
    .max(4096)
    .default(64)
    .describe(
      'Long polls of the chain that can wait at once; further ones are answered after 100 ms',
    ),
});

export type ExecutorConfig = ReturnType<typeof config.parse>;
