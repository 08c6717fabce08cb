/**
 * Reuses the memory of large, short-lived copies. V8 marks a thread's whole heap whenever about ten megabytes of array buffers have
 * been allocated, which for a stream of batches costs far more than copying them.
 */

export type CopyBytes = (bytes: Uint8Array) => Uint8Array<ArrayBuffer>;

export type BufferPool = {
  /** The copy begins at the start of its buffer. One that is never released is ordinary garbage. */
  readonly copy: CopyBytes;
  /** Takes back the copy that this view is part of, which must not be used afterwards. Returns false for other memory. */
  readonly release: (view: ArrayBufferView) => boolean;
};

export const freshCopy: CopyBytes = (bytes) => new Uint8Array(bytes);

/** Buffers are multiples of this size. Smaller copies add up to little and are not pooled, so a quiet node keeps no spare memory. */
export const GRANULE_BYTES = 8 << 10;

/** Beyond `spareBytesMax`, the buffers that have been unused for longest are left to the garbage collector. */
export const bufferPool = (spareBytesMax: number): BufferPool => {
  /** Oldest first. The newest are the most likely to be in the processor's cache. */
  const spare: ArrayBuffer[] = [];
  const lent = new WeakSet<ArrayBufferLike>();
  let spareBytes = 0;
  const takeSpare = (at: number): ArrayBuffer => {
    const buffer = spare.splice(at, 1)[0]!;
    spareBytes -= buffer.byteLength;
    return buffer;
  };
  const bufferFor = (length: number): ArrayBuffer => {
    const at = spare.findLastIndex(({ byteLength: size }) => size >= length && size <= 2 * length);
    if (at >= 0) return takeSpare(at);
    return new ArrayBuffer(GRANULE_BYTES * Math.ceil(length / GRANULE_BYTES));
  };
  return {
    copy: (bytes) => {
      if (bytes.length < GRANULE_BYTES) return freshCopy(bytes);
      const copy = new Uint8Array(bufferFor(bytes.length), 0, bytes.length);
      lent.add(copy.buffer);
      copy.set(bytes);
      return copy;
    },
    release: ({ buffer }) => {
      if (!lent.delete(buffer)) return false;
      spare.push(buffer as ArrayBuffer);
      spareBytes += buffer.byteLength;
      while (spareBytes > spareBytesMax) takeSpare(0);
      return true;
    },
  };
};
