/**
 * The bus as an actor's address. It is a durable, partitioned log of records for each topic, as in
 * Kafka, and the same for every driver. Consumers ask for records with a long poll and keep their
 * own positions, so the bus needs to know nothing about a consumer that restarts or is slow.
 * Delivery is at least once.
 */
import { address, atom, blob, f64, list, oneOf, question, str, struct, u32 } from '../actor.ts';

/** The position that stands for the start of a partition, even after older records have been deleted. */
export const BEGINNING = -1;

export const bus = address('bus', {
  /** Answered when the record is durable. `headers` is a JSON object whose values are strings. */
  publish: question(
    { topic: atom, key: str, value: blob, headers: str },
    {
      outcome: oneOf('ok', 'too-large', 'unknown-topic', 'unavailable'),
      partition: u32,
      offset: f64,
    },
  ),
  /**
   * Returns records from `positions` on, in offset order within each partition. `positions` has the
   * next offset of each partition; BEGINNING for those that are left out. When it is empty, reading
   * begins at the group's committed mark. A position that the topic does not have, because it was
   * created anew, means the beginning, too. Waits up to `waitMs` when there is no record. See
   * record.ts for `records`.
   */
  fetch: question(
    { topic: atom, group: atom, positions: list(f64), maxRecords: u32, waitMs: u32 },
    {
      outcome: oneOf('ok', 'unknown-topic', 'unavailable'),
      records: blob,
      positions: list(f64),
    },
  ),
  /** The group has finished everything below these offsets. Its next incarnation begins there. */
  commit: { topic: atom, group: atom, positions: list(f64) },
  /** The end of each partition and the group's committed mark. Their difference is the lag. */
  ends: question({ topic: atom, group: atom }, { ends: list(f64), committed: list(f64) }),
  /**
   * Whether a consumer may go on after the records that it read last, one for each partition. The outcome is `other` if the
   * topic has different records there or ends before them: it is another log, in which the consumer's offsets mean nothing.
   */
  recognize: question(
    { topic: atom, lasts: list(struct({ partition: u32, offset: f64, timestampMs: f64 })) },
    { outcome: oneOf('same', 'other', 'unavailable') },
  ),
});
