/** Looks at one record of a topic, without moving any consumer. */
import type { RecordAt } from '../driver.ts';
import type { BusPosition } from '../record.ts';
import { kafkaTypeOf, NO_LEADER } from './faults.ts';
import type { Link } from './link.ts';
import { EARLIEST, LATEST, offsetsOf } from './offsets.ts';
import { Throttled } from './quota.ts';
import { fetchFrom, OUT_OF_RANGE, recordOf } from './reader.ts';

/** A broker sends the first batch whatever its size, and no further one beyond the limit. */
const ONE_BATCH_BYTES = 1;

export const recordAt = async (
  link: Link,
  topic: string,
  { partition, offset }: BusPosition,
): Promise<RecordAt> => {
  const leader = (await link.place(topic))[partition];
  if (leader === undefined) return { outcome: 'beyond' };
  if (leader === NO_LEADER) return { outcome: 'unavailable' };
  const asked = { link, topic, positions: new Array<number>(partition + 1).fill(offset) };
  try {
    const [found] = await fetchFrom(asked, leader, [partition], ONE_BATCH_BYTES);
    if (found === undefined) throw new Throttled();
    const { messages } = found;
    const message = messages.find((one) => Number(one.offset) === offset);
    if (message !== undefined) return { outcome: 'ok', record: recordOf(partition, message) };
    // Compaction keeps each producer's last batch even when it is empty, so the response may contain only that empty batch.
    // A record in a damaged batch is gone as well.
    const isInside = Number(found.lastStableOffset) > offset;
    if (messages.length > 0 || isInside) return { outcome: 'dropped' };
  } catch (error) {
    if (kafkaTypeOf(error) !== OUT_OF_RANGE) throw error;
  }
  const end = (await offsetsOf(link, topic, LATEST))[partition];
  if (end === undefined) return { outcome: 'unavailable' };
  if (offset >= end) return { outcome: 'beyond' };
  const begin = (await offsetsOf(link, topic, EARLIEST))[partition];
  // If the offset is between `begin` and `end`, the record was written after the fetch, and the next call will find it.
  return { outcome: begin !== undefined && offset < begin ? 'dropped' : 'unavailable' };
};
