/**
 * Lends blocks of shared memory and takes them back for the next use. The garbage collector does not see how large
 * shared memory is, so a new block for each batch would pile up.
 */
import { copyInto } from '#native/lanes/copying.ts';

export type Lent = {
  /** A copy of the input in shared memory. */
  readonly bytes: Uint8Array;
  /** Call this once no thread reads the block any more. A block that is not returned is never reused. */
  readonly giveBack: () => void;
};

/** Keeps at most `keptMax` free blocks. More are allocated if more are lent at the same time. */
export const sharedBlocks = (keptMax: number) => {
  const free: SharedArrayBuffer[] = [];
  return {
    lend: (bytes: Uint8Array): Lent => {
      const at = free.findIndex((block) => block.byteLength >= bytes.length);
      const block = at < 0 ? new SharedArrayBuffer(bytes.length) : free.splice(at, 1)[0]!;
      const copy = new Uint8Array(block, 0, bytes.length);
      copyInto(copy, bytes);
      const giveBack = (): void => {
        free.push(block);
        // The largest blocks are kept, because later batches are most likely to fit into them.
        if (free.length > keptMax) free.sort((a, b) => b.byteLength - a.byteLength).pop();
      };
      return { bytes: copy, giveBack };
    },
  };
};
