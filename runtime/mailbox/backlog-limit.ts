/**
 * How many bytes of waiting messages the runtime may keep on a thread before it slows or refuses their senders. The rest of the
 * thread's limit is left for garbage, and for the messages that are already under way.
 */
export const backlogBytesMax = (offHeapMb = Number.POSITIVE_INFINITY): number =>
  0.7 * offHeapMb * 2 ** 20;

/** How many bytes the copies of a thread's outgoing messages may take (snapshots.ts). */
export const snapshotBytesMax = (offHeapMb = Number.POSITIVE_INFINITY): number =>
  0.25 * offHeapMb * 2 ** 20;
