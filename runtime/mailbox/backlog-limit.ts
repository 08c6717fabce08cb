/**
 * How many bytes of waiting messages the runtime may keep on a thread before it slows or refuses their senders. The rest of the
 * thread's limit is left for garbage, and for the messages that are already under way.
 */
export const backlogBytesMax = (offHeapMb = Number.POSITIVE_INFINITY): number =>
  0.7 * offHeapMb * 2 ** 20;
