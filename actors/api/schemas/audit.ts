/** Entries of the audit log, as they are stored. */
import { z } from 'zod';
import { count, hash } from './values.ts';

export const auditLog = z
  .strictObject({
    entries: z
      .array(
        z
          .strictObject({
            seq: count.describe('The sequence number, from 1 and without gaps'),
            at: z.string().describe('ISO 8601, UTC'),
            node: z.string(),
            who: z.string().describe("The account, or '' if the caller is unknown"),
            role: z.string(),
            via: z.enum(['page', 'api', 'command', 'node']),
            from: z.string().describe("The client's address, or '' for this machine"),
            action: z.string(),
            target: z.string(),
            outcome: z.enum(['done', 'refused', 'failed']),
            reason: z.string(),
            request: z.string(),
            previous: hash.describe('The SHA-256 of the previous line'),
            key: hash.describe('The public key of the signer'),
            signature: z.string().optional(),
          })
          .meta({ id: 'AuditEntry' }),
      )
      .describe('Newest first'),
  })
  .meta({ id: 'AuditLog' });
