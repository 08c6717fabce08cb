import { z } from 'zod';

const DAY_MS = 86_400_000;

export const config = z.strictObject({
  key: z
    .string()
    .regex(/^[\w.-]+$/, 'is a file name, without a folder')
    .default('detector.pem')
    .describe('Private key: a PEM file in <dataDir>/keys'),
  perSecondMax: z
    .int()
    .min(1)
    .max(10_000)
    .default(100)
    .describe('Anomalies that are published in any second, each with its evidence'),
  gatherMs: z
    .int()
    .min(0)
    .max(1_000)
    .default(150)
    .describe(
      'The first detection is published at once; those that follow within this time are published together at its end',
    ),
  outboxMax: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(10_000)
    .describe('Detections that can wait for the bus; further ones are dropped and logged'),
  inFlightMax: z
    .int()
    .min(1)
    .max(1_000)
    .default(32)
    .describe(
      'Detections in flight to the bus at once, at most one per entity; as many again can wait for a retry',
    ),
  publishTimeoutMs: z
    .int()
    .min(10)
    .max(60_000)
    .default(5_000)
    .describe('How long the bus may take to respond'),
  retryFirstMs: z
    .int()
    .min(1)
    .default(100)
    .describe('Delay before the first retry; it doubles with each further one'),
  retryLastMs: z.int().min(1).default(5_000).describe('Longest delay between retries'),
  resignAfterMs: z
    .int()
    .min(1_000)
    .max(290_000)
    .default(240_000)
    .describe(
      'A detection that is still unsent after this time is signed again, because validators accept signatures for 300,000 ms. If the genesis has a shorter blockTimeSkewMs, at most 80 % of that applies',
    ),
  drainMaxMs: z
    .int()
    .min(0)
    .max(60_000)
    .default(2_000)
    .describe(
      'How long a shutdown waits for unsent detections; the rest is sent after the next start',
    ),
  ledgerMax: z
    .int()
    .min(1)
    .default(200_000)
    .describe('Hashes of published detections to remember, so that none is sent twice'),
  ledgerKeepMs: z.int().min(1).default(DAY_MS).describe('How long those hashes are remembered'),
});

export type SignerConfig = z.output<typeof config>;
