/** Decides what becomes of batches that cannot be read, because they are too large or damaged, and reports it. */
import type { FetchedPartition } from 'kafkajs/src/broker/index.js';
import { BATCH_RECORDS_MAX } from './batches.ts';
import { OPENED_BYTES_MAX } from './codecs.ts';
import { KafkaRefusal } from './faults.ts';
import type { KafkaSettings } from './settings.ts';

/** `lost` are the offsets that the damage on the broker's disk covers, from the consumer's position on. */
export type Judged = FetchedPartition & {
  /** The broker has sent nothing of this partition even when it was fetched alone. */
  readonly isWithheld?: boolean;
  readonly lost?: { readonly offset: number; readonly records: number };
};

/** Leaves the consumer at its position. */
const unread = (found: Judged): Judged => ({
  ...found,
  ...{ messages: [], next: undefined, skipped: undefined },
});

/**
 * Fetches the partitions that begin with damage once more. Damage in transit does not come twice with the same bytes, so whatever
 * does is on the broker's disk.
 */
export const judged = async (
  found: readonly FetchedPartition[],
  positions: readonly number[],
  again: (partitions: readonly number[]) => Promise<readonly FetchedPartition[]>,
): Promise<readonly Judged[]> => {
  // A broker that believes a damaged header may also send a batch that the consumer has passed.
  const isDamaged = ({ damaged, partition }: FetchedPartition): boolean =>
    damaged !== undefined && (damaged.end ?? Infinity) > positions[partition]!;
  const digests = new Map(
    found.filter(isDamaged).map((one) => [one.partition, one.damaged?.digest]),
  );
  if (digests.size === 0) return found;
  const second = (await again([...digests.keys()])).map((one): Judged => {
    if (!isDamaged(one)) return one;
    if (one.damaged?.digest !== digests.get(one.partition)) return unread(one);
    const offset = positions[one.partition]!;
    const end = Math.max(offset + 1, Math.min(one.damaged?.end ?? 0, Number(one.highWatermark)));
    // What follows is left for the next request: if the damage hides the end of an aborted transaction, later ones would seem aborted.
    return { ...unread(one), next: end, lost: { offset, records: end - offset } };
  });
  return [...found.filter((one) => !digests.has(one.partition)), ...second];
};

export const INTACT_REPLICA = 'make a broker with an intact replica the leader';

/** Stops each damaged partition at its damage. `failure` describes the first of them. */
export const heldAtDamage = (found: readonly Judged[]) => {
  const { partition, lost } = found.find((one) => one.lost !== undefined) ?? {};
  const failure =
    lost &&
    new KafkaRefusal({
      permanent: true,
      reason: `the batch at offset ${lost.offset} of partition ${partition} is damaged on its broker's disk`,
      remedy: `${INTACT_REPLICA}, or give the batch up: delete the records before offset ${lost.offset + lost.records} with kafka-delete-records.sh`,
    });
  const held = found.map(({ lost, ...one }) => (lost === undefined ? one : unread(one)));
  return { found: held, failure };
};

const SKIPS = [
  {
    field: 'lost',
    why: "is damaged on its broker's disk",
    remedy: `check that disk, and ${INTACT_REPLICA}`,
  },
  {
    field: 'skipped',
    why: 'is too large',
    remedy: `have its producer send batches of at most ${OPENED_BYTES_MAX >> 20} MiB before compression, and ${BATCH_RECORDS_MAX} records`,
  },
] as const;

/** Reports each skipped batch once for each group, although a consumer may put records back and fetch them again. */
export const skipWatch = (settings: KafkaSettings) => {
  const last = new Map<string, number>();
  return (topic: string, group: string, found: readonly Judged[]): void => {
    for (const one of found) {
      for (const { field, why, remedy } of SKIPS) {
        const { partition, [field]: skipped } = one;
        if (skipped === undefined) continue;
        const name = `${topic} ${group} ${partition} ${field}`;
        if (last.get(name) === skipped.offset) continue;
        last.set(name, skipped.offset);
        const fields = { partition, ...skipped, remedy };
        settings.say('error', `${group} skips a batch of ${topic} that ${why}`, fields);
        settings.skipped?.(skipped.records);
      }
    }
  };
};
