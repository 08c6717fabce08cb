/** Decompresses files. The format is recognised by the first bytes, and not by the name. */
import { constants, gunzipSync, zstdDecompressSync } from 'node:zlib';
import type { Chunks } from './through.ts';

export type Packing = 'gzip' | 'zstd' | 'xz';

/** Enough bytes to recognise every compression format. */
export const PACKING_BYTES = 6;

const MAGICS: readonly (readonly [Packing, readonly number[]])[] = [
  ['gzip', [0x1f, 0x8b]],
  ['zstd', [0x28, 0xb5, 0x2f, 0xfd]],
  ['xz', [0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00]],
];

/** A zstd file may begin with a skippable frame (RFC 8878, 3.1.2), as those of pzstd do. */
const isSkippable = (head: Uint8Array): boolean =>
  (head[0] ?? 0) >> 4 === 5 && head[1] === 0x2a && head[2] === 0x4d && head[3] === 0x18;

export const packingOf = (head: Uint8Array): Packing | undefined =>
  isSkippable(head)
    ? 'zstd'
    : MAGICS.find(([, magic]) => magic.every((byte, index) => head[index] === byte))?.[0];

/** Throws the decompressor's error after yielding everything that came before it. */
export const unpack = async function* (
  chunks: Chunks,
  packing: Packing | undefined,
): AsyncGenerator<Uint8Array, void, void> {
  switch (packing) {
    case 'gzip': {
      const { unpackGzip } = await import('./gzip.ts');
      return yield* unpackGzip(chunks);
    }
    case 'zstd': {
      const { unpackZstd } = await import('./zstd.ts');
      return yield* unpackZstd(chunks);
    }
    case 'xz': {
      const { unpackXz } = await import('./xz.ts');
      return yield* unpackXz(chunks);
    }
    default:
      return yield* chunks;
  }
};

/** Node's decoder stops after the first frame, even if that is a skippable one. */
const unpackZstdHead = (head: Uint8Array, maxOutputLength?: number): Uint8Array | undefined => {
  let rest = Buffer.from(head.buffer, head.byteOffset, head.length);
  while (isSkippable(rest)) rest = rest.subarray(8 + rest.readUInt32LE(4));
  if (rest.length === 0) return undefined;
  return zstdDecompressSync(rest, { finishFlush: constants.ZSTD_e_flush, maxOutputLength });
};

/** Decompresses the start of a file synchronously. Returns undefined if that needs a stream, as for xz or damaged data. */
export const unpackHead = (head: Uint8Array, maxOutputLength?: number): Uint8Array | undefined => {
  const packing = packingOf(head);
  if (packing === undefined) return head;
  if (packing === 'xz') return undefined;
  try {
    return packing === 'gzip'
      ? gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH, maxOutputLength })
      : unpackZstdHead(head, maxOutputLength);
  } catch {
    // Streaming yields the data before the damage, and its reader reports the error.
    return undefined;
  }
};

/** The xz library's error for truncated input (XZ_BUF_ERROR). */
const XZ_ENDS = /error code 8$/;
/** Errors for sound files: a window or dictionary that is too large (XZ_MEMLIMIT_ERROR), or a rare filter or check (XZ_OPTIONS_ERROR). */
const UNSUPPORTED = /error code [46]$|_windowTooLarge$/;

/** Describes a decompression error. Returns undefined for other errors. */
export const unpackingFault = (packing: Packing | undefined, code: string): string | undefined => {
  if (packing === undefined) return undefined;
  if (code === 'Z_BUF_ERROR' || XZ_ENDS.test(code)) return `the ${packing} stream ends early`;
  if (UNSUPPORTED.test(code)) {
    return `the ${packing} stream was compressed with options that are not supported: decompress it with ${packing} first`;
  }
  return packing === 'xz' || /^(Z_DATA|ZSTD_|ERR_)/.test(code)
    ? `the ${packing} stream is damaged`
    : undefined;
};
