/** Logs a partition of which the broker sends nothing, although it has unread records. A broker does so after damage to the length of a batch. */
import type { FetchedPartition } from 'kafkajs/src/broker/index.js';
import { KafkaRefusal } from './faults.ts';
import type { Health } from './health.ts';
import { INTACT_REPLICA, type Judged } from './skips.ts';

/** True if the partition has unread records but the response has none. As a rule its next batch has exceeded the remaining size limit. */
export const isPassedOver = (
  { partition, messages, next, lastStableOffset }: FetchedPartition,
  positions: readonly number[],
): boolean =>
  next === undefined && messages.length === 0 && Number(lastStableOffset) > positions[partition]!;

/** A broker also sends nothing while it waits for tiered storage, so the records are never skipped, and the log is patient. */
const STALL_MS = 60_000;

const refusalAt = (offset: number): KafkaRefusal =>
  new KafkaRefusal({
    permanent: false,
    reason: `its broker sends nothing from offset ${offset} on, although the partition does not end there`,
    remedy: `check its log with kafka-dump-log.sh. If it is damaged, ${INTACT_REPLICA}, or give the damaged records up with kafka-delete-records.sh`,
  });

/** Returns a function that must be called with the partitions of each fetch response, and the positions that were asked for. */
export const stallWatch = (health: Health, now: () => number) => {
  const stalls = new Map<string, { readonly offset: number; readonly sinceMs: number }>();
  return (topic: string, group: string, found: readonly Judged[], positions: readonly number[]) => {
    for (const one of found) {
      const scope = `partition ${one.partition} of ${topic} for ${group}`;
      const [offset, known] = [positions[one.partition]!, stalls.get(scope)];
      if (known?.offset === offset && isPassedOver(one, positions)) {
        const isLong = one.isWithheld === true && now() - known.sinceMs >= STALL_MS;
        if (isLong) health.failed(scope, refusalAt(offset), true);
        continue;
      }
      if (stalls.delete(scope)) health.worked(scope);
      if (one.isWithheld === true) stalls.set(scope, { offset, sinceMs: now() });
    }
  };
};
