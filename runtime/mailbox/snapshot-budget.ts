/** The memory that the copies of a thread's outgoing messages take, and may take (snapshots.ts). */

export type SnapshotBudget = {
  bytes: number;
  count: number;
  readonly bytesMax: number;
  readonly countMax: number;
};

/** The objects of one copy take about 400 bytes of the heap, so this many take a tenth of each MiB. */
const COPIES_PER_MB = 256;
/** V8's own limit on most machines. */
const HEAP_MB = 4096;

export const snapshotBudget = (
  offHeapMb = Number.POSITIVE_INFINITY,
  memoryMb = HEAP_MB,
): SnapshotBudget => ({
  bytes: 0,
  count: 0,
  bytesMax: 0.25 * offHeapMb * 2 ** 20,
  countMax: COPIES_PER_MB * memoryMb,
});
