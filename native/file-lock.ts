/** A lock that ends with its holder, be that a process or a thread: an open transaction of SQLite on an empty file. */
import { DatabaseSync } from 'node:sqlite';

const SQLITE_BUSY = 5;
/** A holder that is ending just now is waited for. */
const WAIT_MS = 1000;

/** Returns how to give it back; undefined where somebody else has it. */
export const lockFile = (path: string): (() => void) | undefined => {
  const db = new DatabaseSync(path, { timeout: WAIT_MS });
  try {
    db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
  } catch (error) {
    db.close();
    if ((error as { readonly errcode?: number }).errcode === SQLITE_BUSY) return undefined;
    throw error;
  }
  return () => {
    if (db.isOpen) db.close();
  };
};
