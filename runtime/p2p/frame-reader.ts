/** Reads the frames of an inbound stream, each behind its length as a varint, within a bound of memory. */
import type { Stream } from '@libp2p/interface';
import { type LengthPrefixedStreamOpts, lpStream } from '@libp2p/utils';
import { WINDOW_BYTES_MAX } from './host.ts';

const LENGTH_BYTES_MAX = 5;

/**
 * A RangeError asks for one more byte. The library's own decoder does that without end, and goes
 * through all bytes so far each time.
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

/** Whether `read` has failed because of a length that no frame may have. */
export const isBadFrame = (error: unknown): boolean =>
  error instanceof Error && error.name === 'InvalidDataLengthError';

export type FrameReader = {
  /** Rejects when the stream ends. */
  readonly read: (signal: AbortSignal) => Promise<Uint8Array>;
};

export const frameReader = (stream: Stream, bytesMax: number): FrameReader => {
  const lp = lpStream(stream, {
    lengthDecoder,
    maxLengthLength: LENGTH_BYTES_MAX,
    maxDataLength: bytesMax,
    maxBufferSize: bytesMax + 2 * WINDOW_BYTES_MAX,
  });
  return {
    read: async (signal) => (await lp.read({ signal })).subarray(),
  };
};
