/** Decompresses files. The format is recognised by the first bytes, and not by the name. */
import { Readable } from 'node:stream';
import { constants, createGunzip, gunzipSync, zstdDecompressSync } from 'node:zlib';
import { type Chunks, through } from './through.ts';

export type Packing = 'gzip' | 'zstd' | 'xz';

/** Enough to know every packer. */
export const PACKING_BYTES = 6;
const CHUNK_BYTES = 1 << 18;

const MAGICS: readonly (readonly [Packing, readonly number[]])[] = [
  ['gzip', [0x1f, 0x8b]],
  ['zstd', [0x28, 0xb5, 0x2f, 0xfd]],
  ['xz', [0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00]],
];

export const packingOf = (head: Uint8Array): Packing | undefined =>
  MAGICS.find(([, magic]) => magic.every((byte, index) => head[index] === byte))?.[0];

async function* unpackXz(chunks: Chunks): AsyncGenerator<Uint8Array, void, void> {
  const { default: xz } = await import('xz-decompress');
  const packed = Readable.toWeb(Readable.from(chunks, { objectMode: false }));
  const reader = new xz.XzReadableStream(packed as ReadableStream<Uint8Array>).getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}

/** Throws what the packer's library throws, once everything before the fault has been handed out. */
export const unpack = async function* (
  chunks: Chunks,
  packing: Packing | undefined,
): AsyncGenerator<Uint8Array, void, void> {
  switch (packing) {
    case 'gzip':
      return yield* through(chunks, createGunzip({ chunkSize: CHUNK_BYTES }));
    case 'zstd': {
      const { unpackZstd } = await import('./zstd.ts');
      return yield* unpackZstd(chunks);
    }
    case 'xz':
      return yield* unpackXz(chunks);
    default:
      return yield* chunks;
  }
};

/** What the beginning of a file unpacks to, at once; undefined where that takes a stream, as it does to get past damage. */
export const unpackHead = (head: Uint8Array): Uint8Array | undefined => {
  const packing = packingOf(head);
  if (packing === undefined) return head;
  if (packing === 'xz') return undefined;
  try {
    return packing === 'gzip'
      ? gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH })
      : zstdDecompressSync(head, { finishFlush: constants.ZSTD_e_flush });
  } catch {
    // The stream hands out what comes before the damage, and whoever reads it says so.
    return undefined;
  }
};

/** What the library for xz says where its input ends within a stream (XZ_BUF_ERROR). */
const XZ_ENDS = /error code 8$/;

/** A fault of unpacking in words; undefined for any other. */
export const unpackingFault = (packing: Packing | undefined, code: string): string | undefined => {
  if (packing === undefined) return undefined;
  if (code === 'Z_BUF_ERROR' || XZ_ENDS.test(code)) return `the ${packing} stream ends early`;
  return packing === 'xz' || /^(Z_DATA|ZSTD_|ERR_)/.test(code)
    ? `the ${packing} stream is damaged`
    : undefined;
};
