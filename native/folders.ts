/** Makes folders at paths that a user has given. */
import { mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

const makeOne = (folder: string): void => {
  try {
    mkdirSync(folder, { mode: 0o700 });
  } catch (error) {
    const isThere = (error as NodeJS.ErrnoException).code === 'EEXIST';
    if (!isThere || !statSync(folder).isDirectory()) throw error;
  }
};

/**
 * Makes the folder and those above it, for their owner only. Node's `recursive` option tries for ever where a file system answers
 * ENOENT although the parent exists, as /proc does, and no signal handler runs meanwhile.
 */
export const makeFolder = (folder: string): void => {
  try {
    makeOne(folder);
  } catch (error) {
    const parent = dirname(folder);
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || parent === folder) throw error;
    makeFolder(parent);
    makeOne(folder);
  }
};
