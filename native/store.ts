import { accessSync, constants, existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { StatementSync } from 'node:sqlite';
import {
  DiskReadOnlyError,
  DiskRefusal,
  diskFault,
  isBadFile,
  isBadPage,
  isDiskReadOnly,
  isReadOnly,
  SQLITE_READONLY,
  sqliteCode,
} from './disk.ts';
import { codeOf } from './disk-refusal.ts';
import { makeFolder } from './folders.ts';
import { DatabaseSync } from './sqlite.ts';

/** The value of a column. Reading an integer beyond 2^53 as a number throws. */
export type StoreValue = null | number | bigint | string | Uint8Array;
export type StoreRow = Record<string, StoreValue>;

/** Parameters stand for `?` in order. */
export type Statement<Params extends readonly StoreValue[], Row extends object> = {
  get(...params: Params): Row | undefined;
  all(...params: Params): Row[];
  /** One row at a time; do not write to the same table meanwhile. */
  each(...params: Params): IterableIterator<Row>;
  /** `changes`: rows written. */
  run(...params: Params): { readonly changes: number };
};

export type StoreErrorCode = 'unreadable' | 'read-only' | 'damaged' | 'newer' | 'migration';

/** Why a store does not open; the message names the file. */
export class StoreError extends Error {
  readonly code: StoreErrorCode;
  readonly path: string;
  constructor(code: StoreErrorCode, path: string, reason: string) {
    super(`store ${path}: ${reason}`);
    this.name = 'StoreError';
    this.code = code;
    this.path = path;
  }
}

/**
 * One actor's SQLite file. A transaction is durable when it returns. On a full or read-only disk, every write throws DiskRefusal and
 * changes nothing, and the existing data stays readable.
 */
export type Store = {
  /** Prepares a statement, which the caller should keep. The types are not checked against the SQL. */
  statement<Params extends readonly StoreValue[], Row extends object = StoreRow>(
    sql: string,
  ): Statement<Params, Row>;
  /** Runs `body` atomically: an exception rolls back and is rethrown. Transactions cannot be nested or async. */
  transaction<T>(body: () => T): T;
  /** Parses JSON that was read from this store. SQLite does not notice damage within a value, so this throws StoreError for it. */
  json<T>(text: string): T;
  /** Checkpoints the write-ahead log and closes the file. Closing twice is harmless. */
  close(): void;
};

export type StoreOptions = {
  /** SQL scripts; entry i brings the schema from version i to i + 1. Never edit, only append. */
  readonly migrations: readonly string[];
  /**
   * Checks the integrity of all tables (true, the default) or of the listed ones at opening, at about a second per gigabyte. Leave
   * out tables that grow without bound and whose readers verify what they read.
   */
  readonly checked?: boolean | readonly string[];
};

/** How long a reader of another process may hold the file before a write fails. */
const BUSY_TIMEOUT_MS = 5000;

/** Opens or creates. Throws StoreError or DiskRefusal. `:memory:` is a store without a disk, for tests. */
export const openStore = (path: string, options: StoreOptions): Store => {
  const db = openPrepared(path, options);
  if (!refusesWrites(db, path)) return storeOf(db, path);
  db.close();
  return storeOf(openPrepared(path, options), path);
};

const openPrepared = (path: string, options: StoreOptions): DatabaseSync => {
  const db = openFile(path);
  try {
    prepareFile(db, path, options.checked ?? true);
    migrate(db, path, options.migrations);
  } catch (cause) {
    db.close();
    throw cause;
  }
  return db;
};

/**
 * If one of its files does not open for writing, even for lack of a descriptor, SQLite silently opens it for reading. The connection
 * then refuses writes for as long as it lasts.
 */
const refusesWrites = (db: DatabaseSync, path: string): boolean => {
  try {
    // This begins a write but changes nothing, and it does not wait for a writer of another process.
    db.exec('PRAGMA busy_timeout = 0; PRAGMA incremental_vacuum');
    return false;
  } catch (cause) {
    return isReadOnly(cause, path);
  } finally {
    db.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
  }
};

/**
 * Reading a leftover write-ahead log needs a writable index. On a read-only disk, SQLite may return incomplete data or block the
 * thread. A file that was closed cleanly has no such log, and can be read there.
 */
const refuseLeftovers = (path: string): void => {
  if (existsSync(`${path}-wal`) && isDiskReadOnly(path)) throw new DiskReadOnlyError(path);
};

const openFile = (path: string): DatabaseSync => {
  refuseLeftovers(path);
  try {
    if (path !== ':memory:') makeFolder(dirname(path));
    return new DatabaseSync(path, { timeout: BUSY_TIMEOUT_MS });
  } catch (cause) {
    throw openingFault(cause, path, 'unreadable');
  }
};

/** SQLite reports a page that the disk did not deliver as a bad one, so the file may be intact. */
export const damagedStore = (path: string, reason: string): StoreError => {
  const cause = 'the file is damaged, or the disk failed to read it';
  const remedy =
    'if the error persists on a sound disk, stop the node and move it away, after reading what is lost with it (docs/recovery.md#a-store-is-damaged)';
  return new StoreError('damaged', path, `${reason}; ${cause}: ${remedy}`);
};

const unwritable = (path: string): StoreError => {
  const remedy = `let this user write to ${dirname(path)} and the files in it, or give another data folder`;
  return new StoreError('read-only', path, `it may not be written to; ${remedy}`);
};

/** The file is not opened, because closing a second descriptor of an SQLite file releases the locks of the first. */
const isDenied = (file: string): boolean => {
  try {
    accessSync(file, constants.R_OK);
    return false;
  } catch (fault) {
    return codeOf(fault as Error) === 'EACCES';
  }
};

/** Distinguishes a full or read-only disk and a missing permission from a damaged file. */
export const openingFault = (cause: unknown, path: string, otherwise: StoreErrorCode): Error => {
  const fault = diskFault(cause, path);
  if (fault instanceof DiskRefusal || fault instanceof StoreError) return fault;
  // Other failures, such as a lock, may pass, so they must not lead anybody to give the file up.
  if (isBadFile(fault)) return damagedStore(path, reasonOf(fault));
  if (isReadOnly(fault, path)) return unwritable(path);
  const denied = [path, `${path}-wal`, `${path}-shm`].find(isDenied);
  if (denied === undefined) return new StoreError(otherwise, path, reasonOf(fault));
  const remedy = "run this as the node's user, and make that user the owner of the file";
  return new StoreError('unreadable', path, `this user may not read ${denied}; ${remedy}`);
};

/** Returns the integrity checks to run. Tables that do not exist yet are skipped. */
const checksOf = (db: DatabaseSync, checked: boolean | readonly string[]): readonly string[] => {
  if (checked === true) return ['PRAGMA quick_check(1)'];
  const isThere = db.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?");
  const tables = checked === false ? [] : checked;
  return tables.filter((one) => isThere.get(one)).map((one) => `PRAGMA quick_check(${one})`);
};

const prepareFile = (
  db: DatabaseSync,
  path: string,
  checked: boolean | readonly string[],
): void => {
  try {
    db.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA foreign_keys = ON');
    for (const check of checksOf(db, checked)) {
      const verdictOf = () => confirmed(db, () => db.prepare(check).get()?.quick_check);
      // The check also reports a single failed read as damage, so a bad result is checked again.
      const verdict = verdictOf() === 'ok' ? 'ok' : verdictOf();
      if (verdict === 'ok') continue;
      // The finding follows a line that only names the database. Reports show an error's first line, which must reach to the remedy.
      throw damagedStore(path, `integrity check: ${String(verdict).split('\n').at(-1)}`);
    }
  } catch (cause) {
    throw openingFault(cause, path, 'damaged');
  }
};

const migrate = (db: DatabaseSync, path: string, migrations: readonly string[]): void => {
  const version = Number(db.prepare('PRAGMA user_version').get()?.user_version ?? 0);
  if (version > migrations.length) {
    const known = migrations.length;
    throw new StoreError('newer', path, `schema ${version}, this release knows up to ${known}`);
  }
  for (let from = version; from < migrations.length; from += 1) {
    try {
      inTransaction(db, () => {
        db.exec(migrations[from]!);
        db.exec(`PRAGMA user_version = ${from + 1}`);
      });
    } catch (cause) {
      const fault = openingFault(cause, path, 'migration');
      if (!(fault instanceof StoreError) || fault.code !== 'migration') throw fault;
      throw new StoreError('migration', path, `to schema ${from + 1}: ${reasonOf(cause)}`);
    }
  }
};

const inTransaction = <T>(db: DatabaseSync, body: () => T): T => {
  if (db.isTransaction) throw new Error('transactions do not nest');
  db.exec('BEGIN IMMEDIATE');
  try {
    const value = body();
    db.exec('COMMIT');
    return value;
  } catch (cause) {
    if (db.isTransaction) db.exec('ROLLBACK'); // some errors have rolled back already
    throw cause;
  }
};

/**
 * SQLite reports a read that the disk has answered with EIO as a bad page, so that is believed only the second time. A transaction
 * cannot go on after this error, and fails as a whole.
 */
const confirmed = <T>(db: DatabaseSync, query: () => T): T => {
  if (db.isTransaction) return query();
  try {
    return query();
  } catch (cause) {
    if (!isBadPage(cause)) throw cause;
    return query();
  }
};

/** Damage in a table that was not checked at opening shows only when it is used. Callers that can do without a page know it by SQLite's code. */
const named = (fault: unknown, path: string): unknown =>
  isBadPage(fault) && !(fault instanceof StoreError)
    ? Object.assign(damagedStore(path, reasonOf(fault)), { errcode: sqliteCode(fault) })
    : fault;

const read = <T>(db: DatabaseSync, path: string, query: () => T): T => {
  try {
    return confirmed(db, query);
  } catch (cause) {
    throw named(cause, path);
  }
};

function* rowsOf<Row>(rows: Iterable<Row>, path: string): IterableIterator<Row> {
  try {
    yield* rows;
  } catch (cause) {
    throw named(cause, path);
  }
}

/** Everything that writes goes through here. */
const written = <T>(path: string, write: () => T): T => {
  try {
    return write();
  } catch (cause) {
    const fault = diskFault(cause, path);
    if (sqliteCode(fault) !== SQLITE_READONLY) throw named(fault, path);
    // A file that this user may only read opens without an error. Callers tell a failed write from a bug by SQLite's code.
    throw Object.assign(unwritable(path), { errcode: SQLITE_READONLY });
  }
};

const storeOf = (db: DatabaseSync, path: string): Store => ({
  statement: <Params extends readonly StoreValue[], Row extends object>(sql: string) =>
    statementOf<Params, Row>(db, db.prepare(sql), path),
  transaction: (body) => written(path, () => inTransaction(db, body)),
  json: (text) => {
    try {
      return JSON.parse(text);
    } catch {
      throw damagedStore(path, 'a stored value is not JSON');
    }
  },
  close: () => {
    if (db.isOpen) db.close();
  },
});

const statementOf = <Params extends readonly StoreValue[], Row extends object>(
  db: DatabaseSync,
  prepared: StatementSync,
  path: string,
): Statement<Params, Row> => ({
  get: (...params) => read(db, path, () => prepared.get(...params)) as Row | undefined,
  all: (...params) => read(db, path, () => prepared.all(...params)) as Row[],
  each: (...params) => rowsOf(prepared.iterate(...params) as Iterable<Row>, path),
  run: (...params) => written(path, () => ({ changes: Number(prepared.run(...params).changes) })),
});

const reasonOf = (cause: unknown): string =>
  cause instanceof Error ? cause.message : String(cause);
