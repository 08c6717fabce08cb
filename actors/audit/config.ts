import { z } from 'zod';

export const config = z.strictObject({
  key: z
    .string()
    .min(1)
    .default('detector.pem')
    .describe('Private key that signs the entries: a file in <dataDir>/keys, or an absolute path'),
  fileBytesMax: z
    .int()
    .min(4096)
    .max(1 << 30)
    .default(8 << 20)
    .describe('Size at which the log continues in a new file'),
  filesMax: z
    .int()
    .min(2)
    .max(10_000)
    .default(32)
    .describe('Log files to keep; the oldest is deleted, and an entry records that'),
  headMs: z
    .int()
    .min(1000)
    .max(86_400_000)
    .default(60_000)
    .describe('How often the head of the log is sent to other nodes, if it has changed'),
  waitingMax: z
    .int()
    .min(16)
    .max(65_536)
    .default(4096)
    .describe(
      'Entries that can wait while the disk is not writable; further ones are only counted',
    ),
});

export type AuditConfig = z.output<typeof config>;
