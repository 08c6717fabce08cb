/**
 * Decompresses batches that other producers have compressed with gzip, zstd, snappy or lz4. kafkajs knows only gzip, and a batch
 * that cannot be read would stop every consumer of its topic. Importing this module adds those that kafkajs lacks. They only
 * decompress, because the driver publishes uncompressed batches.
 */
import { promisify } from 'node:util';
import { unzip, zstdDecompress } from 'node:zlib';
import { Codecs, Types } from 'kafkajs/src/protocol/message/compression/index.js';

/** Maximum size of one decompressed batch. Brokers accept about 1 MiB of compressed data. */
export const OPENED_BYTES_MAX = 256 << 20;
/** The code of zlib's error at that limit. */
const TOO_LARGE = 'ERR_BUFFER_TOO_LARGE';

/** The output decompressed so far. Back-references copy from it. */
type Opened = { bytes: Buffer; length: number };

const need = (holds: boolean): void => {
  if (!holds) throw new Error('a compressed batch is damaged');
};

const makeRoom = (out: Opened, bytes: number): void => {
  const wanted = out.length + bytes;
  if (wanted > OPENED_BYTES_MAX) {
    throw Object.assign(new Error('a compressed batch is too large'), { code: TOO_LARGE });
  }
  if (wanted <= out.bytes.length) return;
  const larger = Buffer.allocUnsafe(Math.max(wanted, 2 * out.bytes.length));
  out.bytes.copy(larger, 0, 0, out.length);
  out.bytes = larger;
};

const literal = (out: Opened, input: Buffer, at: number, length: number): void => {
  need(at + length <= input.length);
  makeRoom(out, length);
  input.copy(out.bytes, out.length, at, at + length);
  out.length += length;
};

/** Copies earlier data. If the copy reaches into the data that it writes, a pattern is repeated. */
const repeat = (out: Opened, back: number, length: number): void => {
  need(back > 0 && back <= out.length);
  makeRoom(out, length);
  const { bytes } = out;
  for (let end = out.length + length; out.length < end; out.length++) {
    bytes[out.length] = bytes[out.length - back]!;
  }
};

/** Skips the varint at the beginning, which is the length of the decompressed data and is not needed. */
const afterVarint = (input: Buffer): number => {
  let at = 0;
  while (input.readUInt8(at) > 127) at++;
  return at + 1;
};

/** Decompresses a block as google/snappy describes it in format_description.txt. */
const snappyBlock = (input: Buffer, out: Opened): void => {
  for (let at = afterVarint(input); at < input.length; ) {
    const tag = input[at++]!;
    const size = tag >> 2;
    if ((tag & 3) === 0) {
      const more = Math.max(0, size - 59);
      const length = (more === 0 ? size : input.readUIntLE(at, more)) + 1;
      literal(out, input, at + more, length);
      at += more + length;
    } else if ((tag & 3) === 1) {
      repeat(out, ((tag >> 5) << 8) | input.readUInt8(at), (size & 7) + 4);
      at += 1;
    } else {
      const width = (tag & 3) === 2 ? 2 : 4;
      repeat(out, input.readUIntLE(at, width), size + 1);
      at += width;
    }
  }
};

/** Java producers write several blocks: these bytes first, then two version numbers, then each block after its length. */
const XERIAL = Buffer.from('\x82SNAPPY\0', 'latin1');
const XERIAL_HEADER_BYTES = 16;

export const openSnappy = (input: Buffer): Buffer => {
  const out: Opened = { bytes: Buffer.allocUnsafe(2 * input.length), length: 0 };
  if (XERIAL.equals(input.subarray(0, XERIAL.length))) {
    for (let at = XERIAL_HEADER_BYTES; at < input.length; ) {
      const end = at + 4 + input.readUInt32BE(at);
      need(end <= input.length);
      snappyBlock(input.subarray(at + 4, end), out);
      at = end;
    }
  } else snappyBlock(input, out);
  return out.bytes.subarray(0, out.length);
};

/** A length of 15 continues in the next bytes, up to and including the first one that is not 255. */
const lengthAt = (input: Buffer, at: number, first: number) => {
  let length = first;
  let next = at;
  if (first === 15) {
    let more = 255;
    while (more === 255) {
      more = input.readUInt8(next++);
      length += more;
    }
  }
  return { length, next };
};

/** Decompresses a block as lz4/lz4 describes it in lz4_Block_format.md. */
const lz4Block = (input: Buffer, out: Opened): void => {
  for (let at = 0; at < input.length; ) {
    const token = input[at++]!;
    const plain = lengthAt(input, at, token >> 4);
    literal(out, input, plain.next, plain.length);
    at = plain.next + plain.length;
    if (at >= input.length) return; // the last sequence has only literals
    const back = input.readUInt16LE(at);
    const copied = lengthAt(input, at + 2, token & 15);
    repeat(out, back, copied.length + 4);
    at = copied.next;
  }
};

const LZ4_MAGIC = 0x184d2204;
const PLAIN_BLOCK = 0x80000000;

/**
 * Decompresses a frame as lz4/lz4 describes it in lz4_Frame_format.md. Its checksums are not verified, because the checksum
 * of Kafka's batch covers the same bytes.
 */
export const openLz4 = (input: Buffer): Buffer => {
  const out: Opened = { bytes: Buffer.allocUnsafe(2 * input.length), length: 0 };
  need(input.readUInt32LE(0) === LZ4_MAGIC);
  const flags = input.readUInt8(4);
  const checksumBytes = (flags & 16) === 0 ? 0 : 4;
  let at = 7 + ((flags & 8) === 0 ? 0 : 8) + ((flags & 1) === 0 ? 0 : 4);
  for (let size = input.readUInt32LE(at); size !== 0; size = input.readUInt32LE(at)) {
    const length = size % PLAIN_BLOCK;
    at += 4;
    need(at + length <= input.length);
    if (size >= PLAIN_BLOCK) literal(out, input, at, length);
    else lz4Block(input.subarray(at, at + length), out);
    at += length + checksumBytes;
  }
  return out.bytes.subarray(0, out.length);
};

const [openGzip, openZstd] = [promisify(unzip), promisify(zstdDecompress)];

/** Each chunk of output is a trip to the thread pool, so a large batch gets larger ones than the default of 16 KiB. */
const optionsFor = ({ length }: Buffer) => ({
  maxOutputLength: OPENED_BYTES_MAX,
  chunkSize: Math.min(Math.max(16 << 10, 8 * length), 1 << 20),
});

const OPENERS: { readonly [type: number]: (input: Buffer) => Promise<Buffer> } = {
  [Types.GZIP]: (input) => openGzip(input, optionsFor(input)),
  [Types.Snappy]: async (input) => openSnappy(input),
  [Types.LZ4]: async (input) => openLz4(input),
  [Types.ZSTD]: (input) => openZstd(input, optionsFor(input)),
};

/** Resolves to undefined if the batch is too large. Rejects if it cannot be decompressed. */
export const decompressed = async (type: number, input: Buffer): Promise<Buffer | undefined> => {
  if (type === Types.None) return input;
  need(type in OPENERS);
  try {
    return await OPENERS[type]!(input);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === TOO_LARGE) return undefined;
    throw error;
  }
};

/** The entry of kafkajs for a codec that it lacks throws this error. Any other entry is that of a user's actor on this thread. */
const isMissing = (type: number): boolean => {
  try {
    Codecs[type]?.();
    return false;
  } catch (error) {
    return error instanceof Error && error.name === 'KafkaJSNotImplemented';
  }
};

// kafkajs still decodes the message formats before Kafka 0.11. Its own gzip codec stays, because that can also compress.
for (const type of [Types.Snappy, Types.LZ4, Types.ZSTD].filter(isMissing)) {
  Codecs[type] = () => ({
    decompress: OPENERS[type]!,
    compress: (): never => {
      throw new Error('nothing of ours is compressed');
    },
  });
}
