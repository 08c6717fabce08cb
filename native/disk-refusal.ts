/**
 * Distinguishes a full or read-only disk from other failures, because it is not the writer's fault. This is a separate file because
 * every thread loads it, and importing node:fs takes a millisecond.
 */
import { dirname } from 'node:path';

const REFUSALS = new Set(['DiskFullError', 'DiskReadOnlyError']);
export const FULL = new Set(['ENOSPC', 'EDQUOT']);
export const DISK_READ_ONLY = 'EROFS';

/** The disk refuses writes to a file. The message names the file, its folder and the remedy. */
export abstract class DiskRefusal extends Error {
  readonly path: string;
  /** The operating system's error code, which is preserved when the error is passed to another thread. */
  abstract readonly code: string;
  constructor(name: string, path: string, reason: string, cause: unknown) {
    super(`${path}: ${reason} the disk that holds ${dirname(path)}`, { cause });
    this.name = name;
    this.path = path;
  }
}

export class DiskFullError extends DiskRefusal {
  readonly code = 'ENOSPC';
  constructor(path: string, cause?: unknown) {
    super('DiskFullError', path, 'the disk is full; make room on', cause);
  }
}

/** The file system was mounted read-only, or the kernel made it read-only after finding it damaged. */
export class DiskReadOnlyError extends DiskRefusal {
  readonly code = DISK_READ_ONLY;
  constructor(path: string, cause?: unknown) {
    const remedy = "look in the kernel's log for why, then repair or remount";
    super('DiskReadOnlyError', path, `the disk is read-only; ${remedy}`, cause);
  }
}

/** Code of the operating system, or ''. */
export const codeOf = (error: Error): string =>
  'code' in error && typeof error.code === 'string' ? error.code : '';

/** Also recognises errors from another thread, which keep their name and code but not their class. */
export const isDiskRefusal = (error: unknown): boolean =>
  error instanceof Error &&
  (REFUSALS.has(error.name) || FULL.has(codeOf(error)) || codeOf(error) === DISK_READ_ONLY);
