/** Frames in a stream of bytes: the length of each in 4 bytes, and then the frame. */
const LENGTH_BYTES = 4;
/** Memory of this size is kept for the next frames, that of larger ones is given back. */
export const KEPT_BYTES = 1 << 19;
/** Memory for less than this takes less time to allocate than to keep or to give back. */
export const SMALL_BYTES = 4096;

export const framed = (frame: Uint8Array): Buffer =>
  framedIn(Buffer.allocUnsafe(LENGTH_BYTES + frame.length), frame);

/** In this memory, where that has room. */
export const framedIn = (memory: Buffer, frame: Uint8Array): Buffer => {
  const size = LENGTH_BYTES + frame.length;
  if (size > memory.length) return framed(frame);
  memory.writeUInt32BE(frame.length);
  memory.set(frame, LENGTH_BYTES);
  return memory.subarray(0, size);
};

/**
 * Gives back the memory of what a socket has read, once nobody looks at it any more. V8 counts it, and would mark the whole heap
 * of the thread for each few megabytes that come in. Parts of memory that others use are left alone, and so are
 * small ones: they come to little, and somebody may be waiting for this thread.
 */
export const giveBack = ({ buffer, byteLength }: Buffer): void => {
  if (byteLength >= SMALL_BYTES && buffer.byteLength === byteLength)
    (buffer as ArrayBuffer).transfer(0);
};

/** No Buffer: its `slice` would not copy. */
const frameIn = ({ buffer, byteOffset }: Buffer, from: number, to: number): Uint8Array =>
  new Uint8Array(buffer, byteOffset + from, to - from);

/**
 * Reads a stream part by part. A frame is there for as long as `onFrame` runs. Throws a RangeError for a frame of more than
 * `bytesMax`, and whatever `onFrame` throws.
 */
export const framesFrom = (
  bytesMax: number,
  onFrame: (frame: Uint8Array) => void,
): ((bytes: Buffer) => void) => {
  /** Memory for a frame that has begun, and how many bytes of it there are. */
  let begun = Buffer.alloc(0);
  let had = 0;
  /** Bytes of the frame with its length, as far as they are known. */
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
  /** Completes the frame that has begun; returns how many bytes that took. */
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
      if (begun.length > KEPT_BYTES) begun = Buffer.alloc(0);
      onFrame(frame);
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
