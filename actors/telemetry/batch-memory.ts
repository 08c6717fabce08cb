/** The memory of the batches that sources hand out. Each source writes into a buffer of its own, and hands out copies from a pool. */
import { bufferPool } from '#proto/buffer-pool.ts';
import { EMPTY } from '#proto/bytes.ts';
import type { SourceBatch } from './core.ts';

const pool = bufferPool(2 << 20);

export const batchCopy = pool.copy;

/** The flight recorder may still refer to the batch. It is emptied, so that no crash report shows a later batch in its place. */
const recycle = (batch: SourceBatch): void => {
  for (const [field, value] of Object.entries(batch)) {
    if (value instanceof Uint8Array && pool.release(value)) Reflect.set(batch, field, EMPTY);
  }
};

/**
 * Returns a function to call with each batch that the core gets, which recycles the last but one before it. The last may still wait
 * for room in its receiver's mailbox, but the core takes no further step until it has left.
 */
export const batchRecycler = (): ((batch: SourceBatch) => void) => {
  const recent: SourceBatch[] = [];
  return (batch) => {
    if (recent.push(batch) > 2) recycle(recent.shift()!);
  };
};
