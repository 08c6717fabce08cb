/**
 * Makes folders, for their owner only. Node's `recursive` option is not used: it reports a read-only disk as ENOENT, and it
 * tries for ever where a file system answers ENOENT although the parent exists, as /proc does. No signal handler runs meanwhile.
 */
import { dirname } from 'node:path';
import { codeOf } from './disk-refusal.ts';

// Every actor thread loads this file, and an import of node:fs would take it a millisecond.
const fs = process.getBuiltinModule('node:fs');

const PRIVATE = { mode: 0o700 };

const makeOne = (folder: string): string | undefined => {
  try {
    fs.mkdirSync(folder, PRIVATE);
    return folder;
  } catch (error) {
    if (codeOf(error as Error) !== 'EEXIST' || !fs.statSync(folder).isDirectory()) throw error;
    return undefined;
  }
};

const lacksParent = (folder: string, error: unknown): boolean =>
  codeOf(error as Error) === 'ENOENT' && dirname(folder) !== folder;

/** Makes the folder and those above it. Returns the topmost one that it has made, or undefined if the folder was there. */
export const makeFolder = (folder: string): string | undefined => {
  try {
    return makeOne(folder);
  } catch (error) {
    if (!lacksParent(folder, error)) throw error;
    const above = makeFolder(dirname(folder));
    const own = makeOne(folder);
    return above ?? own;
  }
};

const makeOneAsync = (folder: string): Promise<string | undefined> =>
  fs.promises.mkdir(folder, PRIVATE).then(
    () => folder,
    async (error: Error) => {
      if (codeOf(error) !== 'EEXIST' || !(await fs.promises.stat(folder)).isDirectory())
        throw error;
      return undefined;
    },
  );

/** Does what `makeFolder` does, for a thread that must not wait for a slow disk. */
export const makeFolderAsync = (folder: string): Promise<string | undefined> =>
  makeOneAsync(folder).catch(async (error: unknown) => {
    if (!lacksParent(folder, error)) throw error;
    const above = await makeFolderAsync(dirname(folder));
    const own = await makeOneAsync(folder);
    return above ?? own;
  });
