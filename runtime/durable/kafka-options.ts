/** Validates a program's `kafka` option. Otherwise a mistake would look like unreachable brokers, or silently disable TLS. */
import { z } from 'zod';
import { brokers, protocolText, sasl } from '../bus/kafka/access.ts';

const pem = z
  .string()
  .includes('-----BEGIN', 'expected PEM text, not the name of a file')
  .or(z.instanceof(Uint8Array))
  .optional();
const count = z.int().min(1).optional();

export const kafkaOptions = z.strictObject({
  brokers,
  clientId: protocolText.optional(),
  tls: z
    .strictObject({ ca: pem, cert: pem, key: pem, servername: z.string().optional() })
    .optional(),
  sasl: sasl.pick({ mechanism: true, username: true }).extend({ password: z.string() }).optional(),
  create: z
    .strictObject({
      partitions: count,
      replication: count,
      // With -1 Kafka keeps records for ever.
      retentionMs: z.int().min(-1).optional(),
      inSyncMin: count,
    })
    .optional(),
});
