/** The state of publishing to one partition: records that wait, the batch in flight, and records with an unknown outcome. */
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import type { Publish, PublishOutcome } from '../driver.ts';

/** A record that is being published. `settle` is undefined after its publisher has got an answer. */
export type Entry = {
  readonly message: Publish;
  readonly bytes: number;
  settle: ((outcome: PublishOutcome) => void) | undefined;
  /** The offset of the record, if it became known after its publisher had got `unavailable`. */
  landedAt: number | undefined;
};

export type ProducerId = { readonly producerId: string; readonly producerEpoch: number };

/**
 * A batch is sent again with the same sequence number until its outcome is known. The broker recognises a batch that it has
 * already appended.
 */
export type Batch = {
  entries: Entry[];
  producer: ProducerId;
  sequence: number;
  /** True once the batch has been sent, so the broker may have appended it. */
  sent: boolean;
};

export type Lane = {
  readonly topic: string;
  readonly partition: number;
  queue: Entry[];
  flight: Batch | undefined;
  producer: ProducerId | undefined;
  sequence: number;
  /** Records that may have been appended although their publisher got `unavailable`, by key and hash of the value. */
  readonly doubted: Map<string, Entry>;
  /** The number of upcoming records to send one by one, because the broker rejected their batch as too large. */
  alone: number;
  running: boolean;
};

export const BATCH_RECORDS_MAX = 500;
const DOUBTED_MAX = 4096;
const SEQUENCE_MAX = 0x7fff_ffff;
/** Upper bounds on the encoding overhead of a record and of each header. */
const RECORD_OVERHEAD_BYTES = 64;
const HEADER_OVERHEAD_BYTES = 8;

export const laneOf = (topic: string, partition: number): Lane => ({
  topic,
  partition,
  queue: [],
  flight: undefined,
  producer: undefined,
  sequence: 0,
  doubted: new Map(),
  alone: 0,
  running: false,
});

const encoder = new TextEncoder();

export const sizeOf = ({ key, value, headers }: Publish): number => {
  let bytes = value.length + encoder.encode(key).length + RECORD_OVERHEAD_BYTES;
  for (const [name, text] of Object.entries(headers)) {
    bytes += encoder.encode(name).length + encoder.encode(text).length + HEADER_OVERHEAD_BYTES;
  }
  return bytes;
};

const after = (sequence: number, records: number): number =>
  sequence > SEQUENCE_MAX - records ? records - (SEQUENCE_MAX - sequence) - 1 : sequence + records;

/** Takes the next batch from the queue. Returns undefined when the queue is empty. */
export const nextBatch = (
  lane: Lane,
  producer: ProducerId,
  bytesMax: number,
): Batch | undefined => {
  const entries: Entry[] = [];
  let bytes = 0;
  const countMax = lane.alone > 0 ? 1 : BATCH_RECORDS_MAX;
  for (const entry of lane.queue) {
    if (entries.length > 0 && (bytes + entry.bytes > bytesMax || entries.length >= countMax)) break;
    entries.push(entry);
    bytes += entry.bytes;
  }
  if (entries.length === 0) return undefined;
  lane.queue = lane.queue.slice(entries.length);
  if (lane.alone > 0) lane.alone--;
  if (lane.producer !== producer) {
    lane.producer = producer;
    lane.sequence = 0;
  }
  const batch = { entries, producer, sequence: lane.sequence, sent: false };
  lane.sequence = after(lane.sequence, entries.length);
  return batch;
};

/** Puts a batch that was not appended back into the queue, without the records whose publishers have got an answer. */
export const takeBack = (lane: Lane, batch: Batch): void => {
  lane.flight = undefined;
  lane.sequence = batch.sequence;
  // A retry would otherwise wait for the outcome of a record that is no longer being sent.
  for (const { settle, message } of batch.entries) {
    if (settle === undefined) doubtedOf(lane, message);
  }
  lane.queue = [...batch.entries.filter((one) => one.settle !== undefined), ...lane.queue];
};

/**
 * Empties the lane of a partition that no longer exists, and returns the records whose publishers still wait. The sequence numbers of
 * a sent batch stay used: a broker with outdated metadata may only have missed the partition, and its leader would then take the next
 * batch for a repeat.
 */
export const vacate = (lane: Lane, batch: Batch): readonly Entry[] => {
  const { sequence } = lane;
  takeBack(lane, batch);
  if (batch.sent) lane.sequence = sequence;
  lane.doubted.clear();
  return lane.queue.splice(0);
};

/** Gives the batch a new producer id, because the broker does not know the old one any more. */
export const renew = (lane: Lane, batch: Batch, producer: ProducerId): void => {
  batch.producer = producer;
  batch.sequence = 0;
  lane.producer = producer;
  lane.sequence = after(0, batch.entries.length);
};

const identityOf = ({ key, value }: Publish): string => `${hex(crypto.sha256(value))} ${key}`;

/** Remembers a record that may have been appended while its publisher got `unavailable`, in case it is published again. */
export const doubt = (lane: Lane, entry: Entry): void => {
  lane.doubted.set(identityOf(entry.message), entry);
  if (lane.doubted.size <= DOUBTED_MAX) return;
  for (const oldest of lane.doubted.keys()) {
    lane.doubted.delete(oldest);
    break;
  }
};

/** If this message repeats a record in `lane.doubted`, removes that record and returns it. */
export const doubtedOf = (lane: Lane, message: Publish): Entry | undefined => {
  if (lane.doubted.size === 0) return undefined;
  const identity = identityOf(message);
  const entry = lane.doubted.get(identity);
  lane.doubted.delete(identity);
  return entry;
};

/** Placeholder for the offset of a record that was appended, but whose offset the broker no longer reports. */
export const SOMEWHERE = -1;

/** Ends a batch whose outcome is known. `baseOffset` is undefined if it was not appended. */
export const settleBatch = (
  lane: Lane,
  batch: Batch,
  baseOffset: number | undefined,
  otherwise: PublishOutcome,
): void => {
  lane.flight = undefined;
  if (baseOffset === undefined) lane.sequence = batch.sequence;
  for (const [k, entry] of batch.entries.entries()) {
    const offset =
      baseOffset === undefined || baseOffset === SOMEWHERE ? baseOffset : baseOffset + k;
    if (entry.settle === undefined) {
      if (offset === undefined) doubtedOf(lane, entry.message);
      else entry.landedAt = offset;
      continue;
    }
    entry.settle(
      offset === undefined ? otherwise : { outcome: 'ok', partition: lane.partition, offset },
    );
    entry.settle = undefined;
  }
};
