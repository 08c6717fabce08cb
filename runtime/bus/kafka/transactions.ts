/** Logs a transaction of another producer that stays open. Brokers hand out no record behind it, and report no error. */
import type { FetchedPartition } from 'kafkajs/src/broker/index.js';
import { KafkaRefusal } from './faults.ts';
import type { Health } from './health.ts';

/** A producer's default `transaction.timeout.ms`. Shorter transactions are ordinary. */
const OPEN_MS = 60_000;

const refusalAt = (offset: string): KafkaRefusal =>
  new KafkaRefusal({
    permanent: false,
    reason: `a transaction of another producer is open at offset ${offset}, and no later record can be read`,
    remedy: 'end that producer, or find and abort the transaction with kafka-transactions.sh',
  });

/** Returns a function that must be called with the partitions of each fetch response. */
export const transactionWatch = (health: Health, now: () => number) => {
  const oldest = new Map<string, { readonly offset: string; readonly sinceMs: number }>();
  return (topic: string, found: readonly FetchedPartition[]): void => {
    for (const { partition, lastStableOffset: offset, highWatermark } of found) {
      const scope = `partition ${partition} of ${topic}`;
      const known = oldest.get(scope);
      if (known?.offset === offset) {
        if (now() - known.sinceMs >= OPEN_MS) health.failed(scope, refusalAt(offset), true);
        continue;
      }
      if (oldest.delete(scope)) health.worked(scope);
      if (Number(offset) < Number(highWatermark)) oldest.set(scope, { offset, sinceMs: now() });
    }
  };
};
