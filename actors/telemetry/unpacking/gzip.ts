/**
 * Reads the members of a gzip file (RFC 1952) one by one. Node's gunzip discards its last output if other data follows a member or
 * a checksum is wrong, and it ignores all members behind a zero byte.
 */
import { crc32, createInflateRaw } from 'node:zlib';
import { type Cursor, cursorOf, run } from './cursor.ts';
import { type Chunks, through } from './through.ts';

const CHUNK_BYTES = 1 << 18;
/** The magic number, and deflate as the method. */
const BEGINNING = [0x1f, 0x8b, 8];
const FLAG = { checksum: 2, extra: 4, name: 8, comment: 16 } as const;

/** The errors have the codes of zlib's own. */
const damaged = (): Error => Object.assign(new Error('no gzip member'), { code: 'Z_DATA_ERROR' });
const cutOff = (): Error => Object.assign(new Error('gzip is cut off'), { code: 'Z_BUF_ERROR' });

const field = async (cursor: Cursor, bytes: number): Promise<Buffer> => {
  const found = await cursor.exactly(bytes);
  if (found.length < bytes) throw cutOff();
  return found;
};

/** Advances to the next byte that `isWanted` accepts. Returns false if there is none. */
const seek = async (cursor: Cursor, isWanted: (byte: number) => boolean): Promise<boolean> => {
  for await (const part of run(cursor, Number.POSITIVE_INFINITY)) {
    const at = part.findIndex(isWanted);
    if (at === -1) continue;
    cursor.back(part.subarray(at));
    return true;
  }
  return false;
};

const skipHeader = async (cursor: Cursor): Promise<void> => {
  for (const byte of BEGINNING) if ((await field(cursor, 1))[0] !== byte) throw damaged();
  const flags = (await field(cursor, 7))[0]!;
  if ((flags & FLAG.extra) !== 0) await field(cursor, (await field(cursor, 2)).readUInt16LE(0));
  for (const text of [FLAG.name, FLAG.comment]) {
    if ((flags & text) === 0) continue;
    await seek(cursor, (byte) => byte === 0);
    await field(cursor, 1);
  }
  if ((flags & FLAG.checksum) !== 0) await field(cursor, 2);
};

async function* inflated(cursor: Cursor): AsyncGenerator<Uint8Array, void, void> {
  const inflate = createInflateRaw({ chunkSize: CHUNK_BYTES });
  cursor.back(yield* through(run(cursor, Number.POSITIVE_INFINITY), inflate));
}

export async function* unpackGzip(chunks: Chunks): AsyncGenerator<Uint8Array, void, void> {
  const cursor = cursorOf(chunks);
  // Zeros behind a member are padding, or what a power cut has left.
  while (await seek(cursor, (byte) => byte !== 0)) {
    await skipHeader(cursor);
    let [sum, size] = [0, 0];
    for await (const chunk of inflated(cursor)) {
      sum = crc32(chunk, sum);
      size += chunk.length;
      yield chunk;
    }
    const trailer = await field(cursor, 8);
    if (trailer.readUInt32LE(0) !== sum || trailer.readUInt32LE(4) !== size >>> 0) throw damaged();
  }
}
