import { z } from 'zod';

export const config = z.strictObject({
  from: z.string().min(1).default('v1').describe('The validator whose chain is copied into SQL'),
  blocksMax: z
    .int()
    .min(1)
    .max(1024)
    .default(64)
    .describe(
      'Blocks that are read from the chain at once; the next ones are read when these are stored',
    ),
  passwordFile: z
    .string()
    .min(1)
    .optional()
    .describe(
      'File whose first line is the password for database.url; without it, PGPASSWORD is used',
    ),
  leaseMs: z
    .int()
    .min(1000)
    .max(600_000)
    .default(15_000)
    .describe(
      'Of the nodes that share a database, one writes; another takes over if it does not renew its lease for this long',
    ),
  connectionsMax: z.int().min(1).max(64).default(4).describe('Size of the connection pool'),
  statementTimeoutMs: z.int().min(100).default(20_000).describe('Timeout of one SQL statement'),
  retriesMax: z
    .int()
    .min(0)
    .max(20)
    .default(3)
    .describe('Retries of a transaction after a conflict (SQLSTATE 40001 or 40P01)'),
});

export type PersistenceConfig = z.output<typeof config>;
