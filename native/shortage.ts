/** Tells a passing lack of resources from a fault of the file that was to be opened. */

const SHORTAGES: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'ENOMEM']);

/** Whether an error, or its cause, says that the process or the machine has no file descriptor or no memory left. */
export const isShortage = (fault: unknown): boolean =>
  fault instanceof Error &&
  (SHORTAGES.has((fault as NodeJS.ErrnoException).code) || isShortage(fault.cause));
