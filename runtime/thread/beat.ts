/** A thread's answer to the watchdog's ping. */
import { monotonicMs } from '#native/clock.ts';
import { isChoked } from '#native/lanes/choking.ts';
import type { Lane } from '#native/lanes/lane.ts';
import { memoryUsage } from '#native/memory-usage.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Beat, Outside } from '../system/thread.ts';

/** Any actor may free a slab, so a wait for one is blamed on the receiver only after this long. */
const SLAB_WAIT_MS = 10_000;

const dependsOnReceiver = (lane: Lane, forMs: number): boolean => {
  if (!lane.starved || isChoked(lane)) return true;
  return forMs > SLAB_WAIT_MS && lane.slabs?.reserve?.isOpenTo(lane.receiver) === false;
};

/** Returns the receiver or slab that an actor is blocked on, if any. */
const suspensionOf = (mailbox: Mailbox): Beat['suspended'] => {
  const lane = mailbox.held.first();
  if (lane === undefined) return [];
  const forMs = performance.now() - mailbox.held.sinceMs;
  return [{ actor: mailbox.index, on: dependsOnReceiver(lane, forMs) ? lane.receiver : -1, forMs }];
};

/** `longestMs` is the longest pass of the shell since the last beat. */
export const beatOf = (open: readonly Mailbox[], sentMs: number, longestMs: number): Beat => {
  const { heapUsed: heapBytes, arrayBuffers: arrayBufferBytes } = memoryUsage();
  return {
    lagMs: Math.max(0, monotonicMs() - sentMs, longestMs),
    ...{ heapBytes, arrayBufferBytes },
    copiedBytes: open.reduce((n, m) => n + m.snapshots.used.bytes, 0),
    suspended: open.flatMap(suspensionOf),
    openAsks: open.reduce((n, m) => n + m.asking.open, 0),
  };
};

export const exceedsOffHeap = (
  { arrayBufferBytes, copiedBytes = 0 }: Beat,
  offHeapMb: number | undefined,
): boolean => offHeapMb !== undefined && arrayBufferBytes - copiedBytes > offHeapMb * 2 ** 20;

/** A thread above `offHeapMb` is terminated, so it first collects its garbage, such as the copies of messages that have left. */
export const withoutGarbage = (
  measure: () => Beat,
  afterCollecting: Outside['afterCollecting'],
  offHeapMb: number | undefined,
): Beat | Promise<Beat> => {
  const beat = measure();
  if (!exceedsOffHeap(beat, offHeapMb)) return beat;
  // A Node without the inspector cannot collect on request, and the first figure stands.
  return afterCollecting?.(measure).catch(() => beat) ?? beat;
};
