import { z } from 'zod';

const MINUTE_MS = 60_000;

const redis = z.strictObject({
  url: z
    .string()
    .regex(/^rediss?:\/\//, 'expected redis://host:port or rediss://host:port')
    .describe(
      'URL of a Redis that publishes the state of detections to other programs; rediss uses TLS, with PEM files in sslrootcert, sslcert and sslkey',
    ),
  passwordFile: z
    .string()
    .min(1)
    .optional()
    .describe('File whose first line is the Redis password'),
  retainMs: z
    .int()
    .min(MINUTE_MS)
    .default(30 * 24 * 60 * MINUTE_MS)
    .describe('How long an anomaly stays in Redis after its last change of state'),
});
export type RedisSettings = z.output<typeof redis>;

export const config = z.strictObject({
  redis: redis
    .optional()
    .describe('Also writes the state of detections, with timelines and hourly counts, to Redis'),
  group: z
    .string()
    .regex(/^[\w.-]{1,128}$/, 'expected letters, digits, dots, dashes')
    .default('feedback')
    .describe(
      'Consumer group under which its lag is shown; it resumes from the position in its own store',
    ),
  timeoutMs: z
    .int()
    .min(1000)
    .default(5 * MINUTE_MS)
    .describe('A PUBLISHED anomaly becomes TIMEOUT if no validator responds within this time'),
  expiryMs: z
    .int()
    .min(MINUTE_MS)
    .default(30 * 24 * 60 * MINUTE_MS)
    .describe('A PUBLISHED or ADMITTED anomaly becomes EXPIRED after this time'),
  sweepMs: z.int().min(10).default(1000).describe('How often those deadlines are checked'),
  openMax: z
    .int()
    .min(100)
    .default(50_000)
    .describe('Anomalies without a final state to track; at this limit, new ones wait on the bus'),
  acceptanceWindow: z
    .int()
    .min(10)
    .default(500)
    .describe('How many of the newest finished anomalies the acceptance rate covers'),
  acceptanceSamplesMin: z
    .int()
    .min(1)
    .default(20)
    .describe('Finished anomalies that are needed before an acceptance rate is shown'),
  projectionWaitMs: z
    .int()
    .min(0)
    .max(3_600_000)
    .default(MINUTE_MS)
    .describe(
      'How long a run with a finite source waits at its end for SQL to catch up with the chain; 0 does not wait',
    ),
});

export type FeedbackConfig = z.output<typeof config>;
