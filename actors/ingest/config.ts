import { z } from 'zod';

const redis = z.strictObject({
  url: z
    .string()
    .regex(/^rediss?:\/\//, 'expected redis://host:port or rediss://host:port')
    .describe(
      'URL of a Redis that all processes of this validator share; rediss uses TLS, with PEM files in sslrootcert, sslcert and sslkey',
    ),
  passwordFile: z
    .string()
    .min(1)
    .optional()
    .describe('File whose first line is the Redis password'),
});

export const config = z.strictObject({
  redis: redis
    .optional()
    .describe(
      'Shares nonces between several ingest processes of one validator; without it, each remembers only its own',
    ),
  name: z
    .string()
    .min(1)
    .describe('Name of this validator in the genesis file, from which its consumer group is named'),
  key: z.string().min(1).describe('Private key: a PEM file in <dataDir>/keys, or an absolute path'),
  poolTransactionsMax: z
    .int()
    .min(1)
    .max(100_000)
    .default(1000)
    .describe('Transactions in the mempool; at this limit, reading from the bus pauses'),
  poolBytesMax: z
    .int()
    .min(1 << 20)
    .max(1 << 30)
    .default(10 << 20)
    .describe('Size of the mempool; at this limit, reading from the bus pauses'),
  admissionsPerSecondMax: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(1000)
    .describe('Transactions admitted per second; at this limit, reading from the bus pauses'),
  severityStepMs: z
    .int()
    .min(0)
    .max(600_000)
    .default(30_000)
    .describe(
      'In the order of the mempool, one step of severity counts as much as this waiting time',
    ),
  batchRecords: z
    .int()
    .min(1)
    .max(1024)
    .default(128)
    .describe('Records of a topic that are verified together'),
  openRecordsMax: z
    .int()
    .min(16)
    .max(1_000_000)
    .default(8192)
    .describe(
      'Records of a topic that have been read but not finished; at this limit, reading that topic pauses',
    ),
  heldBytesMax: z
    .int()
    .min(1)
    .max(1 << 30)
    .default(16 << 20)
    .describe(
      'Bytes of a topic that can wait because their producers are over quota; at this limit, reading that topic pauses',
    ),
  lettersMax: z
    .int()
    .min(1)
    .max(65_536)
    .default(1024)
    .describe('Dead letters that can wait for the bus; at this limit, reading from the bus pauses'),
  reportsMax: z
    .int()
    .min(1)
    .max(65_536)
    .default(8192)
    .describe('Validation results that can wait for the bus; above that, the newest are dropped'),
  forwardsMax: z
    .int()
    .min(1)
    .max(4096)
    .default(64)
    .describe(
      'Batches from one peer that can wait for verification; above that, or above 16 MiB, further ones are dropped',
    ),
  forwardAfterMs: z
    .int()
    .min(0)
    .max(60_000)
    .default(1000)
    .describe(
      'Transactions that are in no block after this time are forwarded to the peers, which normally read them from the bus',
    ),
  lateMax: z
    .int()
    .min(0)
    .max(1_000_000)
    .default(10_000)
    .describe(
      'Messages that are still admitted after more than five minutes without a quorum; new ones wait behind them',
    ),
  noncesMax: z
    .int()
    .min(1000)
    .max(10_000_000)
    .default(500_000)
    .describe('Nonces to remember; above that, the oldest minute is forgotten'),
});

export type IngestConfig = z.output<typeof config>;
