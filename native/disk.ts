/** File writes that report a full or read-only disk as such (disk-refusal.ts). */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  statfsSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import {
  codeOf,
  DISK_READ_ONLY,
  DiskFullError,
  DiskReadOnlyError,
  DiskRefusal,
  FULL,
} from './disk-refusal.ts';
import { handOver, otherOwnerOf } from './ownership.ts';

export { DiskFullError, DiskReadOnlyError, DiskRefusal, isDiskRefusal } from './disk-refusal.ts';

const READ_ONLY = new Set(['EACCES', 'EPERM']);
const SQLITE_READONLY = 8;
const SQLITE_IOERR = 10;
const SQLITE_FULL = 13;
const SQLITE_CANTOPEN = 14;
const PRIMARY = 0xff;
/** Below this SQLite cannot begin a write-ahead log and its index. */
const ROOM_BYTES = 64 * 1024;

/** Whether the disk of `path`, a file or a folder, would take so many bytes more. */
export const hasRoom = (path: string, bytes: number): boolean => {
  try {
    const { bavail, bsize, ffree, files } = statfsSync(dirname(path));
    return bavail * bsize >= bytes && (files === 0 || ffree > 0);
  } catch {
    return true; // a folder that cannot be looked at is another fault
  }
};

const sqliteCode = (error: Error): number =>
  'errcode' in error && typeof error.errcode === 'number' ? error.errcode & PRIMARY : 0;

/** The nearest folder above `path` that is there. */
const folderOf = (path: string): string => {
  const folder = dirname(path);
  return existsSync(folder) || folder === path ? folder : folderOf(folder);
};

/**
 * Whether the disk of `path` is read-only. Only a write tells: after an error ext4 refuses without calling itself read-only.
 * Not to `path` itself: to close a file of SQLite's a second time takes the locks away that the first one holds.
 */
export const isDiskReadOnly = (path: string): boolean => {
  const probe = join(folderOf(path), `${basename(path)}.probe`);
  try {
    closeSync(openSync(probe, 'wx', 0o600));
    rmSync(probe, { force: true });
    return false;
  } catch (error) {
    return error instanceof Error && codeOf(error) === DISK_READ_ONLY;
  }
};

/** What a failed write to `path` means: a DiskRefusal where its disk takes nothing, else the error as it is. */
export const diskFault = (error: unknown, path: string): unknown => {
  if (!(error instanceof Error) || error instanceof DiskRefusal) return error;
  const [code, sqlite] = [codeOf(error), sqliteCode(error)];
  // Where the disk takes nothing SQLite's files beside the database fail in other words than the database.
  const isBeside = sqlite === SQLITE_IOERR || sqlite === SQLITE_CANTOPEN;
  const isFull = FULL.has(code) || sqlite === SQLITE_FULL;
  if (isFull || (isBeside && !hasRoom(path, ROOM_BYTES))) return new DiskFullError(path, error);
  // What cannot be made on a read-only disk is told as what is not there.
  const isUnsure = isBeside || sqlite === SQLITE_READONLY || code === 'ENOENT';
  return code === DISK_READ_ONLY || (isUnsure && isDiskReadOnly(path))
    ? new DiskReadOnlyError(path, error)
    : error;
};

/** Whether the nearest folder above `path` that is there may be written to. */
const isWritable = (path: string): boolean => {
  try {
    accessSync(folderOf(path), constants.W_OK);
    return true;
  } catch {
    return false;
  }
};

/** True where this user may not write to the file or its folder. */
export const isReadOnly = (error: unknown, path: string): boolean => {
  if (!(error instanceof Error)) return false;
  const code = codeOf(error);
  if (READ_ONLY.has(code) || sqliteCode(error) === SQLITE_READONLY) return true;
  const isAbsent = code === 'ENOENT' || sqliteCode(error) === SQLITE_CANTOPEN;
  return isAbsent && !isWritable(path);
};

/**
 * Whole or not at all: neither a crash nor a full disk leaves half a file. What root writes belongs to the owner of the folder.
 * Throws as writeFileSync, or DiskRefusal.
 */
export const writeWhole = (
  file: string,
  bytes: Uint8Array | string,
  mode = 0o644,
  owner = otherOwnerOf(dirname(file)),
): void => {
  const made = `${file}.new`;
  try {
    if (owner !== undefined) rmSync(made, { force: true });
    const descriptor = openSync(made, owner === undefined ? 'w' : 'wx', mode);
    try {
      handOver(descriptor, owner);
      writeFileSync(descriptor, bytes);
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(made, file);
  } catch (cause) {
    const fault = diskFault(cause, file);
    // A disk that is read-only by now lets nothing be removed either.
    if (!(fault instanceof DiskReadOnlyError)) rmSync(made, { force: true });
    throw fault;
  }
};

/** Removes what the next one replaces anyway: on a disk that has become read-only it stays. */
export const abandon = (file: string): void => {
  try {
    unlinkSync(file);
  } catch (error) {
    const code = error instanceof Error ? codeOf(error) : '';
    if (code !== 'ENOENT' && code !== DISK_READ_ONLY) throw error;
  }
};
