/**
 * V8 collects the old garbage of a thread when enough new garbage follows. In a quiet thread that takes hours, and until then it holds
 * what its start has left behind. The threads of a node therefore collect by themselves. Those of a program that uses the library do not.
 */
import { getHeapSpaceStatistics } from 'node:v8';
import { getEnvironmentData } from 'node:worker_threads';

/** The key under which the main thread asks for these collections (cli/trimming.ts). */
export type CollectingKey = 'cybermesh.quiet-garbage';

const WANTED: CollectingKey = 'cybermesh.quiet-garbage';
const LOOK_MS = 60_000;
/** A heap that has not shrunk in this many looks is not being collected by V8. */
const QUIET_LOOKS = 5;
const GROWTH_MIN_BYTES = 2 * 2 ** 20;
/** A collection stops the thread for about 2 ms for each MiB, so larger heaps are left to V8, which collects in small steps. */
const HEAP_MAX_BYTES = 32 * 2 ** 20;

export type Heap = {
  /** The bytes of all objects that are no longer young, dead or alive. */
  readonly oldBytes: () => number;
  readonly collect: () => Promise<void>;
};

/** Collects this thread's garbage, and calls `measure` before steps make more. */
export const afterCollecting = async <T>(measure: () => T): Promise<T> => {
  // `gc()` would need a flag, and while any flag differs, V8 refuses the cached code in every new thread.
  const session = new (process.getBuiltinModule('node:inspector/promises').Session)();
  session.connect();
  try {
    await session.post('HeapProfiler.collectGarbage');
    return measure();
  } finally {
    // V8 holds a lock while it answers, and disconnecting needs the same lock.
    await new Promise(setImmediate);
    session.disconnect();
  }
};

export const ownHeap: Heap = {
  oldBytes: () =>
    getHeapSpaceStatistics()
      .filter(({ space_name: name }) => !name.startsWith('new_'))
      .reduce((sum, { space_used_size: bytes }) => sum + bytes, 0),
  collect: () => afterCollecting(() => {}),
};

/** Returns a function that looks at the heap, and collects if it has grown while V8 has left it alone. */
export const quietCollector = (heap: Heap): (() => Promise<void>) => {
  let lastBytes = 0;
  let lowBytes = 0;
  let quietLooks = 0;
  const fellTo = (bytes: number): void => {
    [lastBytes, lowBytes, quietLooks] = [bytes, bytes, 0];
  };
  return async () => {
    const bytes = heap.oldBytes();
    if (bytes < lastBytes) return fellTo(bytes);
    lastBytes = bytes;
    quietLooks += 1;
    const isDue = quietLooks >= QUIET_LOOKS && bytes - lowBytes >= GROWTH_MIN_BYTES;
    if (!isDue || bytes > HEAP_MAX_BYTES) return;
    await heap.collect();
    fellTo(heap.oldBytes());
  };
};

/** Starts the collections of this thread if its process wants them. */
export const keepCollecting = (): void => {
  if (getEnvironmentData(WANTED) === true) setInterval(quietCollector(ownHeap), LOOK_MS).unref();
};
