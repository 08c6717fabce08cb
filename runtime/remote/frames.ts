/** Frames in a stream of bytes: the length of each in 4 bytes, and then the frame. */
import { giveBack } from './buffers.ts';

const LENGTH_BYTES = 4;
/** Buffers of this size are reused for later frames. Larger ones are released. */
export const KEPT_BYTES = 1 << 19;

export const framed = (frame: Uint8Array): Buffer =>
  framedIn(Buffer.allocUnsafe(LENGTH_BYTES + frame.length), frame);

/** Writes the length and the frame into `memory`, or into a new buffer if they do not fit. */
export const framedIn = (memory: Buffer, frame: Uint8Array): Buffer => {
  const size = LENGTH_BYTES + frame.length;
  if (size > memory.length) return framed(frame);
  memory.writeUInt32BE(frame.length);
  memory.set(frame, LENGTH_BYTES);
  return size === memory.length ? memory : memory.subarray(0, size);
};

/** Returns a plain Uint8Array, because `slice` on a Buffer would not copy. */
const frameIn = ({ buffer, byteOffset }: Buffer, from: number, to: number): Uint8Array =>
  new Uint8Array(buffer, byteOffset + from, to - from);

/**
 * Splits a stream into frames, chunk by chunk. A frame's memory is valid only while `onFrame` runs. Throws a RangeError for a frame
 * larger than `bytesMax`, and passes on exceptions from `onFrame`.
 */
export const framesFrom = (
  bytesMax: number,
  onFrame: (frame: Uint8Array) => void,
): ((bytes: Buffer) => void) => {
  /** The buffer for a partially received frame, and the number of bytes in it. */
  let begun = Buffer.alloc(0);
  let had = 0;
  /** The size of the frame including its length prefix, or only the size of the prefix while that is incomplete. */
  const sizeOf = (bytes: Buffer, at: number, end: number): number => {
    if (end - at < LENGTH_BYTES) return LENGTH_BYTES;
    const size = bytes.readUInt32BE(at);
    if (size > bytesMax) throw new RangeError(`a frame of ${size} bytes, limit ${bytesMax}`);
    return LENGTH_BYTES + size;
  };
  const keep = (bytes: Buffer, needed: number): void => {
    if (needed > begun.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(needed, KEPT_BYTES));
      larger.set(begun.subarray(0, had));
      begun = larger;
    }
    begun.set(bytes, had);
    had += bytes.length;
  };
  /** Continues the partial frame, and returns the number of bytes consumed. */
  const complete = (bytes: Buffer): number => {
    let at = 0;
    while (had > 0 && at < bytes.length) {
      const needed = sizeOf(begun, 0, had);
      const part = bytes.subarray(at, at + needed - had);
      keep(part, needed);
      at += part.length;
      if (had < sizeOf(begun, 0, had)) continue;
      const frame = frameIn(begun, LENGTH_BYTES, had);
      had = 0;
      const memory = begun;
      if (memory.length > KEPT_BYTES) begun = Buffer.alloc(0);
      onFrame(frame);
      if (memory !== begun) giveBack(memory);
    }
    return at;
  };
  return (bytes) => {
    let at = complete(bytes);
    for (;;) {
      const size = sizeOf(bytes, at, bytes.length);
      if (bytes.length - at < size) break;
      onFrame(frameIn(bytes, at + LENGTH_BYTES, at + size));
      at += size;
    }
    if (at < bytes.length) keep(bytes.subarray(at), bytes.length - at);
  };
};
