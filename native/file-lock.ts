/** A lock that is released when its process or thread ends. It is an open SQLite transaction on an empty file. */
import { isBadFile } from './disk.ts';
import { DatabaseSync } from './sqlite.ts';

const SQLITE_BUSY = 5;
/** How long to wait for the lock, because its holder may be about to exit. */
const WAIT_MS = 1000;

/** Returns a function that releases the lock, or undefined if the lock is already held. */
export const lockFile = (path: string): (() => void) | undefined => {
  const db = new DatabaseSync(path, { timeout: WAIT_MS });
  try {
    db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
  } catch (error) {
    db.close();
    if ((error as { readonly errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    if (!isBadFile(error)) throw error;
    throw new Error(`the lock file ${path} is damaged; it holds no data, so remove it`);
  }
  return () => {
    if (db.isOpen) db.close();
  };
};
