/** Divides the bytes of a partition into batches, and finds the damaged ones. Brokers send what is on their disk without checking it. */
import { crc32 } from 'node:zlib';
import type { FetchedPartition } from 'kafkajs/src/broker/index.js';
import crc32c from 'kafkajs/src/protocol/recordBatch/crc32C/crc32C.js';

/** A batch begins with its first offset and the length of what follows. No checksum covers these. */
const PREFIX_BYTES = 12;
const MAGIC_AT = 16;
export const HEADER_BYTES = 61;
/** The message formats before Kafka 0.11 have a lower number. */
const MAGIC = 2;

export const isOldFormat = (batch: Buffer): boolean => (batch[MAGIC_AT] ?? MAGIC) < MAGIC;

const isIntact = (batch: Buffer): boolean => {
  if (isOldFormat(batch)) return batch.readUInt32BE(12) === crc32(batch.subarray(MAGIC_AT));
  if (batch[MAGIC_AT] !== MAGIC || batch.length < HEADER_BYTES) return false;
  return batch.readUInt32BE(17) === crc32c(batch.subarray(21));
};

/** Leaves out the last batch if the broker has cut it off at the size limit of the request. */
function* batchesIn(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at + PREFIX_BYTES <= bytes.length; ) {
    const end = at + PREFIX_BYTES + bytes.readUInt32BE(at + 8);
    if (end > bytes.length) return;
    yield bytes.subarray(at, end);
    at = end;
  }
}

const offsetOf = (batch: Buffer): number => Number(batch.readBigInt64BE(0));

const isInLog = (batch: Buffer, logEnd: number): boolean =>
  offsetOf(batch) >= 0 && offsetOf(batch) < logEnd;

/** The header of a damaged batch is believed only if its last offset agrees with its number of records. */
const claimedEndOf = (batch: Buffer): number | undefined => {
  if (batch.length < HEADER_BYTES) return undefined;
  const count = batch.readInt32BE(57);
  return count > 0 && count === batch.readInt32BE(23) + 1 ? offsetOf(batch) + count : undefined;
};

/** In the old formats a compressed message has the offset of its last record, so `next` does not tell where it begins. */
const endOf = (broken: Buffer, next: Buffer | undefined, logEnd: number): number | undefined => {
  if (next !== undefined && !isOldFormat(next)) return offsetOf(next);
  if (!isInLog(broken, logEnd)) return undefined;
  return next === undefined ? claimedEndOf(broken) : offsetOf(broken) + 1;
};

type Checked = Pick<FetchedPartition, 'damaged'> & { readonly batches: readonly Buffer[] };

/** Returns the first run of intact batches, and the damage before it. Later damage is left for the request that begins there. */
export const checkedBatches = (bytes: Buffer, logEnd: number): Checked => {
  const batches: Buffer[] = [];
  let broken: Buffer | undefined;
  for (const batch of batchesIn(bytes)) {
    if (isInLog(batch, logEnd) && isIntact(batch)) batches.push(batch);
    else if (batches.length > 0) break;
    else broken ??= batch;
  }
  if (broken === undefined) return { batches };
  return { batches, damaged: { end: endOf(broken, batches[0], logEnd), digest: crc32(broken) } };
};
