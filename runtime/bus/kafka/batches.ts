/**
 * Decodes fetch responses in place of kafkajs, which verifies no checksum, sets no limit on what they decompress to, overflows the stack
 * on a batch of very many records, and fails a whole response for one batch that is too large.
 */
import type { FetchedMessage, FetchedPartition } from 'kafkajs/src/broker/index.js';
import Decoder from 'kafkajs/src/protocol/decoder.js';
import decodeMessageSet from 'kafkajs/src/protocol/messageSet/decoder.js';
import decodeRecord from 'kafkajs/src/protocol/recordBatch/record/v0/decoder.js';
import Fetch from 'kafkajs/src/protocol/requests/fetch/index.js';
import { checkedBatches, HEADER_BYTES, isOldFormat } from './checksums.ts';
import { decompressed } from './codecs.ts';

/** A batch with more records is skipped, because each takes hundreds of bytes of the heap however small it is. */
export const BATCH_RECORDS_MAX = 500_000;

/** What is left for one response. Once either is used up, its later batches are left for the next request. */
type Room = { bytes: number; records: number };
const ROOM: Readonly<Room> = { bytes: 64 << 20, records: 100_000 };

const ATTRIBUTE = { codec: 7, appendTime: 8, transaction: 16, control: 32 } as const;

/** Reads the header of a batch as "Record Batch" in Kafka's documentation describes it. */
const headerOf = (batch: Buffer) => {
  const attributes = batch.readInt16BE(21);
  const offset = Number(batch.readBigInt64BE(0));
  return {
    offset,
    end: offset + batch.readInt32BE(23) + 1,
    count: batch.readInt32BE(57),
    codec: attributes & ATTRIBUTE.codec,
    context: {
      firstOffset: String(offset),
      firstTimestamp: String(batch.readBigInt64BE(27)),
      maxTimestamp: String(batch.readBigInt64BE(35)),
      producerId: String(batch.readBigInt64BE(43)),
      timestampType: (attributes & ATTRIBUTE.appendTime) === 0 ? 0 : 1,
      inTransaction: (attributes & ATTRIBUTE.transaction) !== 0,
      isControlBatch: (attributes & ATTRIBUTE.control) !== 0,
    },
  };
};

type Contents = Pick<FetchedPartition, 'messages' | 'next' | 'skipped'>;

/** A change of the format ends the contents, and the next request begins there. */
const contentsOf = async (all: readonly Buffer[], room: Room): Promise<Contents> => {
  const isOld = all[0] !== undefined && isOldFormat(all[0]);
  const change = all.findIndex((batch) => isOldFormat(batch) !== isOld);
  const batches = change < 0 ? all : all.slice(0, change);
  if (isOld) {
    const bytes = Buffer.concat(batches);
    return { messages: await decodeMessageSet(new Decoder(bytes), bytes.length) };
  }
  const messages: FetchedMessage[] = [];
  let next: number | undefined;
  for (const batch of batches) {
    if (room.bytes <= 0 || room.records <= 0) break;
    const { offset, end, count, codec, context } = headerOf(batch);
    next = end;
    if (count <= 0) continue;
    const body = batch.subarray(HEADER_BYTES);
    const opened = count > BATCH_RECORDS_MAX ? undefined : await decompressed(codec, body);
    if (opened === undefined) {
      // Finding that out may have taken as much memory and time as the largest batch.
      room.bytes = 0;
      return { messages, next, skipped: { offset, records: count } };
    }
    room.bytes -= opened.length;
    room.records -= count;
    const records = new Decoder(opened);
    for (let k = 0; k < count; k++) {
      messages.push(decodeRecord(new Decoder(records.readVarIntBytes()), context));
    }
  }
  return { messages, next };
};

/** The versions of the response that have introduced these fields. kafkajs knows none above 11. */
const SINCE = { batches: 4, logStart: 5, session: 7, ownThrottle: 8, readReplica: 11 } as const;

/** The offset that was asked for in each partition. */
type Positions = ReadonlyMap<number, number>;

const partitionOf = async (from: Decoder, version: number, room: Room, positions: Positions) => {
  const long = (): string => String(from.readInt64());
  const [partition, errorCode] = [from.readInt32(), from.readInt16()];
  const [highWatermark, lastStableOffset] = [long(), long()];
  if (version >= SINCE.logStart) from.readInt64();
  const abortedTransactions = from.readArray(() => ({ producerId: long(), firstOffset: long() }));
  if (version >= SINCE.readReplica) from.readInt32();
  // A broker reads the end of its log before the records, so the batch that was asked for may be newer than that.
  const logEnd = Math.max(Number(highWatermark), (positions.get(partition) ?? 0) + 1);
  const { batches, damaged } = checkedBatches(from.readBytes() ?? Buffer.alloc(0), logEnd);
  const contents = await contentsOf(batches, room);
  return {
    partition,
    errorCode,
    highWatermark,
    lastStableOffset,
    abortedTransactions,
    damaged,
    ...contents,
  };
};

const responseOf = async (bytes: Buffer, version: number, positions: Positions) => {
  const [from, room] = [new Decoder(bytes), { ...ROOM }];
  const throttleMs = from.readInt32();
  // An error code and an id of the fetch session follow, and the driver opens none.
  if (version >= SINCE.session) from.forward(6);
  const responses = await from.readArrayAsync(async () => ({
    topicName: from.readString(),
    partitions: await from.readArrayAsync(() => partitionOf(from, version, room, positions)),
  }));
  return { clientSideThrottleTime: version >= SINCE.ownThrottle ? throttleMs : 0, responses };
};

export const CHECKED_FETCH: typeof Fetch = {
  ...Fetch,
  protocol:
    ({ version }) =>
    (asked) => {
      const given = Fetch.protocol({ version })(asked);
      if (version < SINCE.batches) return given;
      const partitions = asked.topics[0]?.partitions ?? [];
      const positions = new Map(partitions.map((one) => [one.partition, Number(one.fetchOffset)]));
      const decode = (bytes: Buffer) => responseOf(bytes, version, positions);
      return { ...given, response: { ...given.response, decode } };
    },
};
