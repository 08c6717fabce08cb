/** The memory of outgoing batches. `fx.tell` copies a message, so each step can reuse what the step before it has sent. */
import { bufferPool, type CopyBytes } from '#proto/buffer-pool.ts';

/** Enough for the several batches that one second of thousands of hosts makes. */
const SPARE_BYTES_MAX = 8 << 20;

export type OutputMemory = {
  readonly copy: CopyBytes;
  /** Ends the life of all copies so far. */
  readonly recycle: () => void;
};

export const outputMemory = (): OutputMemory => {
  const pool = bufferPool(SPARE_BYTES_MAX);
  const copies: Uint8Array[] = [];
  return {
    copy: (bytes) => {
      const copy = pool.copy(bytes);
      copies.push(copy);
      return copy;
    },
    recycle: () => {
      while (copies.length > 0) pool.release(copies.pop()!);
    },
  };
};
