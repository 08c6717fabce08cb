/** The sizes of a thread's heap. */
import { setFlagsFromString } from 'node:v8';
import type { ResourceLimits } from 'node:worker_threads';

/**
 * V8 lets the young generation of a quiet thread shrink to 1 MiB and then collects it about once a second, which would be a sixth of
 * what an idle node costs (bench/idle.ts). One of 4 MiB is collected every few seconds.
 */
const SEMI_SPACE_MIN_MIB = 4;

/**
 * V8 doubles a young generation whenever enough has survived in it, so that of any steadily working thread reaches 128 MiB within
 * minutes. This limit counts three semi-spaces, of which two are in memory.
 */
const YOUNG_MAX_MIB = 12;

/**
 * V8 would map 512 MiB for the compiled code of each thread, which needs a few. A host with strict overcommit, as is usual for
 * databases, charges all of it against the memory that its other programs may have.
 */
const CODE_MAX_MIB = 128;

/** Without a limit on its heap, a thread keeps V8's own sizes. */
export const heapLimits = (memoryMb: number | undefined): ResourceLimits =>
  memoryMb === undefined
    ? {}
    : {
        maxOldGenerationSizeMb: memoryMb,
        maxYoungGenerationSizeMb: YOUNG_MAX_MIB,
        codeRangeSizeMb: CODE_MAX_MIB,
      };

/** Applies to threads that start after this call. */
export const widenYoungHeaps = (): void => {
  setFlagsFromString(`--min-semi-space-size=${SEMI_SPACE_MIN_MIB}`);
};
