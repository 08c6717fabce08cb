/** Node's SQLite. Everything imports it from here, because only the first import of a thread can warn. */
import type * as Sqlite from 'node:sqlite';

/**
 * Earlier releases of Node 24 and 25 call the module experimental when it is loaded. They do so once in every thread, in the midst of
 * the log and the live view, and a user can do nothing about it.
 */
export const loadSqlite = (): typeof Sqlite => {
  const { emitWarning } = process;
  process.emitWarning = (): void => undefined;
  try {
    return process.getBuiltinModule('node:sqlite');
  } finally {
    process.emitWarning = emitWarning;
  }
};

export const { DatabaseSync } = loadSqlite();
export type DatabaseSync = Sqlite.DatabaseSync;
