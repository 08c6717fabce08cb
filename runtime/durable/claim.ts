/** Keeps other systems out of a mailbox, and notices if its files are deleted: SQLite would go on writing to them without an error. */
import { closeSync, existsSync, fstatSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { lockFile } from '#native/file-lock.ts';
import { makeFolder } from '#native/folders.ts';
import { openingFault, openStore, type Store, type StoreOptions } from '#native/store.ts';

export type Claim = {
  readonly store: Store;
  /** A file that was only moved is not deleted. */
  readonly isDeleted: () => boolean;
  /** Closes the store too. */
  readonly close: () => void;
};

const lockOf = (file: string): (() => void) | undefined => {
  try {
    makeFolder(dirname(file));
    return lockFile(`${file}.lock`);
  } catch (fault) {
    throw openingFault(fault, file, 'unreadable');
  }
};

/** The lock is taken first, or a new release would migrate the store of a running older one. */
export const claim = (file: string, options: StoreOptions): Claim => {
  const unlock = lockOf(file);
  if (unlock === undefined)
    throw new Error(
      `another system has the mailbox ${file} open: stop it first, or give each its own dataDir`,
    );
  const descriptors: number[] = [];
  let store: Store | undefined;
  const close = (): void => {
    store?.close(); // This comes first, because closing any descriptor of a file releases SQLite's locks on it.
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
    unlock();
  };
  try {
    store = openStore(file, options);
    for (const one of [file, `${file}-wal`].filter(existsSync))
      descriptors.push(openSync(one, 'r'));
  } catch (fault) {
    close();
    throw fault;
  }
  return { store, isDeleted: () => descriptors.some((one) => fstatSync(one).nlink === 0), close };
};
