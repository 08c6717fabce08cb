/** The numbers, lengths and records that Kafka's batches are made of. */
import { crc32 } from 'node:zlib';
import crc32c from 'kafkajs/src/protocol/recordBatch/crc32C/crc32C.js';
import { varint } from '../chain/protobuf-writer.ts';

export const int = (bytes: number, value: number): Buffer =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');

export const sized = (...parts: Buffer[]): Buffer => {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([int(4, bytes.length), bytes]);
};

/** Writes the checksum into a batch, or into a message of the formats before Kafka 0.11. */
export const sealed = (bytes: Buffer): Buffer => {
  if (bytes[16] === 2) bytes.writeUInt32BE(crc32c(bytes.subarray(21)), 17);
  else bytes.writeUInt32BE(crc32(bytes.subarray(16)), 12);
  return bytes;
};

/** Encodes a non-negative value as a zigzag varint, which Kafka uses for signed numbers as protobuf does. */
const signed = (value: number): number[] => varint(BigInt(2 * value));

/** A record without key and headers. */
export const record = (text: string, delta = 0): Buffer => {
  const head = [0, 0, ...signed(delta), 1, ...signed(text.length)];
  const length = signed(head.length + text.length + 1);
  return Buffer.concat([Buffer.from([...length, ...head]), Buffer.from(`${text}\0`)]);
};
