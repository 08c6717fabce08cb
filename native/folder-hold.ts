/**
 * A lock that the kernel keeps on a folder (flock(2)) until its process ends. Unlike a pid, it means the same in every container. It
 * needs no file, so it leaves nothing behind and works on a full disk.
 */
import { closeSync, constants, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants as system } from 'node:os';

const LOCK_EX = 2;
const LOCK_NB = 4;

export type Hold = {
  /** `unknown`: this machine or file system has no such locks. */
  readonly state: 'ours' | 'taken' | 'unknown';
  /** Call it once. */
  readonly release: () => void;
};

const flock = (descriptor: number): Hold['state'] => {
  try {
    // The native code is loaded only here, because a node also runs where it is missing.
    const koffi = createRequire(import.meta.url)('koffi') as typeof import('koffi');
    const lock = koffi.load(null).func('int flock(int descriptor, int operation)');
    if (lock(descriptor, LOCK_EX | LOCK_NB) === 0) return 'ours';
    return koffi.errno() === system.errno.EWOULDBLOCK ? 'taken' : 'unknown';
  } catch {
    return 'unknown';
  }
};

/** Does not wait for another holder. Throws the errors of openSync. */
export const holdFolder = (folder: string): Hold => {
  const descriptor = openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY);
  return { state: flock(descriptor), release: () => closeSync(descriptor) };
};
