/** A running node gives freed memory back to the system. A program that uses the library decides that for itself. */
import { setEnvironmentData } from 'node:worker_threads';
import { isShortage } from '#native/shortage.ts';
import type { CollectingKey } from '#runtime/thread/quiet-garbage.ts';

const TRIM_EVERY_MS = 60_000;
/** Only the type is shared, because a module that both sides import would be one more file for each thread to load. */
const COLLECTING: CollectingKey = 'cybermesh.quiet-garbage';

/** Applies to threads that start after this call. It needs Node's inspector, which a build may lack and `--permission` forbids. */
export const letThreadsCollect = (): void =>
  setEnvironmentData(COLLECTING, process.features.inspector && process.permission === undefined);

/** Calls `unable` once with the reason if this machine cannot trim. The native code is loaded only after startup. */
export const keepTrimming = (unable: (reason: string) => void): void => {
  const begin = async (): Promise<void> => {
    const trim = (await import('#native/allocator.ts')).openTrim();
    trim();
    setInterval(trim, TRIM_EVERY_MS).unref();
  };
  const failed = (fault: unknown): void =>
    isShortage(fault) ? keepTrimming(unable) : unable(String(fault));
  setTimeout(() => begin().catch(failed), TRIM_EVERY_MS).unref();
};
