/** Reads varint-length-prefixed frames from an inbound stream, using bounded memory. */
import type { Stream } from '@libp2p/interface';
import { type LengthPrefixedStreamOpts, lpStream } from '@libp2p/utils';
import { WINDOW_BYTES_MAX } from './host.ts';

const LENGTH_BYTES_MAX = 5;

/**
 * Decodes a length prefix of bounded size. Throwing a RangeError requests one more byte. The library's default decoder requests
 * bytes without limit, and rescans all previous bytes each time.
 */
const lengthDecoder: LengthPrefixedStreamOpts['lengthDecoder'] = (bytes) => {
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    length += (bytes.get(at) & 0x7f) * 2 ** (7 * at);
    if (bytes.get(at) < 0x80) return length;
  }
  if (bytes.length < LENGTH_BYTES_MAX) throw new RangeError('the length goes on');
  return Number.MAX_SAFE_INTEGER;
};

/** True if `read` failed because of an invalid frame length. */
export const isBadFrame = (error: unknown): boolean =>
  error instanceof Error && error.name === 'InvalidDataLengthError';

export type FrameReader = {
  /** Resumes the stream if it is paused and more is needed. Rejects when the stream ends. */
  readonly read: (signal: AbortSignal) => Promise<Uint8Array>;
};

export const frameReader = (stream: Stream, bytesMax: number): FrameReader => {
  let unreadBytes = 0;
  stream.addEventListener('message', ({ data }) => {
    unreadBytes += data.byteLength;
  });
  const lp = lpStream(stream, {
    lengthDecoder: (bytes) => {
      const length = lengthDecoder(bytes);
      unreadBytes -= bytes.length + length;
      return length;
    },
    maxLengthLength: LENGTH_BYTES_MAX,
    maxDataLength: bytesMax,
    maxBufferSize: bytesMax + 2 * WINDOW_BYTES_MAX,
  });
  return {
    read: async (signal) => {
      // Each resume admits another window of data, so the buffered data is consumed first.
      const mayLackFrame = unreadBytes < LENGTH_BYTES_MAX + bytesMax;
      if (mayLackFrame && stream.readStatus === 'paused') stream.resume();
      return (await lp.read({ signal })).subarray();
    },
  };
};
