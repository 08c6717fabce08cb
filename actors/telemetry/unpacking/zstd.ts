/**
 * A zstd file may hold several frames in a row (RFC 8878, 3), as parallel compressors and `cat` produce them. Node's decoder stops
 * after the first, so each frame gets its own.
 */
import { createZstdDecompress } from 'node:zlib';
import { type Cursor, cursorOf, run } from './cursor.ts';
import { type Chunks, through } from './through.ts';

const FRAME = 0xfd2fb528;
const SKIPPED = 0x184d2a50;
const RLE_BLOCK = 1;
const DICTIONARY_BYTES = [0, 1, 2, 4];
const SIZE_BYTES = [0, 2, 4, 8];

/** The bytes of one frame whose magic number has been read. */
async function* frameOf(cursor: Cursor, magic: Buffer): AsyncGenerator<Uint8Array, void, void> {
  yield magic;
  const descriptor = await cursor.exactly(1);
  yield descriptor;
  const flags = descriptor[0] ?? 0;
  const isSingle = (flags & 0x20) !== 0;
  const sizeBytes = SIZE_BYTES[flags >> 6]! || (isSingle ? 1 : 0);
  yield* run(cursor, (isSingle ? 0 : 1) + DICTIONARY_BYTES[flags & 3]! + sizeBytes);
  for (;;) {
    const header = await cursor.exactly(3);
    yield header;
    if (header.length < 3) return;
    const word = header.readUIntLE(0, 3);
    yield* run(cursor, ((word >> 1) & 3) === RLE_BLOCK ? 1 : word >> 3);
    if ((word & 1) === 1) break;
  }
  if ((flags & 0x04) !== 0) yield* run(cursor, 4);
}

/** Throws the errors of Node's decoder, after yielding the data that came before them. */
export async function* unpackZstd(chunks: Chunks): AsyncGenerator<Uint8Array, void, void> {
  const cursor = cursorOf(chunks);
  for (;;) {
    const magic = await cursor.exactly(4);
    if (magic.length === 0) return;
    const word = magic.length < 4 ? 0 : magic.readUInt32LE(0);
    if ((word & 0xffff_fff0) >>> 0 === SKIPPED) {
      const size = await cursor.exactly(4);
      for await (const _ of run(cursor, size.length < 4 ? 0 : size.readUInt32LE(0)));
    } else if (word === FRAME) {
      yield* through(frameOf(cursor, magic), createZstdDecompress());
    } else {
      throw Object.assign(new Error('no further frame'), { code: 'Z_DATA_ERROR' });
    }
  }
}
