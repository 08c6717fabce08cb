import { z } from 'zod';

export const config = z.strictObject({
  hostsMax: z
    .int()
    .min(16)
    .max(1_048_576)
    .default(4_096)
    .describe(
      'Baselines to keep, one for each address, direction and window length; beyond that, some are evicted and learned anew',
    ),
  warmUpSamples: z
    .int()
    .min(2)
    .max(10_000)
    .default(30)
    .describe('Windows of a host that are needed before it has its own baseline'),
  sharedWarmUpSamples: z
    .int()
    .min(2)
    .max(100_000)
    .default(120)
    .describe(
      'Windows of all hosts that are needed before a new host is compared with their common baseline',
    ),
  deviationsLimit: z
    .number()
    .min(1)
    .max(100)
    .default(3)
    .describe(
      'For EWMA and entropy, the distance from the mean that scores 0.5, in standard deviations',
    ),
  sumLimit: z
    .number()
    .min(1)
    .max(1_000)
    .default(10)
    .describe('For CUSUM, the cumulative sum that scores 0.5, in standard deviations'),
  distanceLimit: z
    .number()
    .min(1)
    .max(1_000)
    .default(8)
    .describe('The Mahalanobis distance that scores 0.5, in standard deviations'),
  frozenMaxS: z
    .int()
    .min(1)
    .max(86_400)
    .default(600)
    .describe(
      'After a host has deviated from its baseline for this long, the new level is learned as normal',
    ),
  habitHostsMax: z
    .int()
    .min(16)
    .max(262_144)
    .default(4_096)
    .describe('Hosts whose habits are remembered; beyond that, some are evicted and learned anew'),
  habitPairsMax: z
    .int()
    .min(64)
    .max(1_048_576)
    .default(16_384)
    .describe(
      'Pairs of a host and an external peer to remember; those that were seen once are evicted first',
    ),
  uploadMinBytes: z
    .number()
    .min(1_000)
    .max(1e12)
    .default(20e6)
    .describe(
      'An upload to one network within two hours must reach this size to count as exfiltration by its volume',
    ),
  floodPacketsMin: z
    .number()
    .min(10_000)
    .max(1e12)
    .default(600_000)
    .describe(
      'In sampled or one-way flows, a host must get this many unexplained packets within a minute to count as flooded by their volume',
    ),
  forest: z
    .strictObject({
      learnHours: z
        .int()
        .min(1)
        .max(8_760)
        .default(24)
        .describe('The isolation forest abstains until it has watched this many hours of traffic'),
      lastsMinutes: z
        .int()
        .min(2)
        .max(1_440)
        .default(10)
        .describe('A host is reported after it has behaved unlike any other for this many minutes'),
    })
    .prefault({}),
});

export type MathConfig = z.output<typeof config>;
