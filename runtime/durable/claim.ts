/** Keeps other systems out of a mailbox, and notices if its files are deleted: SQLite would go on writing to them without an error. */
import { closeSync, existsSync, fstatSync, openSync } from 'node:fs';
import { lockFile } from '#native/file-lock.ts';
import type { Store } from '#native/store.ts';

export type Claim = {
  /** A file that was only moved is not deleted. */
  readonly isDeleted: () => boolean;
  /** Closes the store too. */
  readonly close: () => void;
};

/** Closes the store if it cannot be claimed. */
export const claim = (store: Store, file: string): Claim => {
  const descriptors: number[] = [];
  let unlock: (() => void) | undefined;
  const close = (): void => {
    store.close(); // This comes first, because closing any descriptor of a file releases SQLite's locks on it.
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
    unlock?.();
  };
  try {
    unlock = lockFile(`${file}.lock`);
    if (unlock === undefined)
      throw new Error(`another system has the mailbox ${file} open: give each its own dataDir`);
    for (const one of [file, `${file}-wal`].filter(existsSync))
      descriptors.push(openSync(one, 'r'));
  } catch (fault) {
    close();
    throw fault;
  }
  return { isDeleted: () => descriptors.some((one) => fstatSync(one).nlink === 0), close };
};
