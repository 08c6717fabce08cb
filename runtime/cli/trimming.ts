/** A running node gives freed memory back to the system. A program that uses the library decides that for itself. */

const TRIM_EVERY_MS = 60_000;

/** Calls `unable` once with the reason if this machine cannot trim. The native code is loaded only after startup. */
export const keepTrimming = (unable: (reason: string) => void): void => {
  const begin = async (): Promise<void> => {
    const trim = (await import('#native/allocator.ts')).openTrim();
    trim();
    setInterval(trim, TRIM_EVERY_MS).unref();
  };
  setTimeout(() => begin().catch((fault: unknown) => unable(String(fault))), TRIM_EVERY_MS).unref();
};
