/** File writes that report a full or read-only disk as such (disk-refusal.ts). */
import { randomUUID } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { open, readdir } from 'node:fs/promises';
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
export const SQLITE_READONLY = 8;
const SQLITE_IOERR = 10;
const SQLITE_FULL = 13;
const SQLITE_CANTOPEN = 14;
const PRIMARY = 0xff;
/** With less free space, SQLite cannot create a write-ahead log and its index. */
const ROOM_BYTES = 64 * 1024;

/** Whether the disk that holds the file or folder `path` has room for `bytes` more bytes. */
export const hasRoom = (path: string, bytes: number): boolean => {
  try {
    const { bavail, bsize, ffree, files } = statfsSync(dirname(path));
    return bavail * bsize >= bytes && (files === 0 || ffree > 0);
  } catch {
    return true; // an inaccessible folder is a different fault
  }
};

/** The primary result code of an error of SQLite; 0 for any other value. */
export const sqliteCode = (error: unknown): number =>
  error instanceof Error && 'errcode' in error && typeof error.errcode === 'number'
    ? error.errcode & PRIMARY
    : 0;

/** Returns the nearest existing folder above `path`. */
const folderOf = (path: string): string => {
  const folder = dirname(path);
  return existsSync(folder) || folder === path ? folder : folderOf(folder);
};

/**
 * Tests by writing whether the disk of `path` is read-only: after an error, ext4 refuses writes without reporting itself as
 * read-only. It uses a separate file, because closing a second descriptor of an SQLite file releases the locks of the first.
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

/** Converts the error of a write to a DiskRefusal if the disk is full or read-only. Other errors are returned unchanged. */
export const diskFault = (error: unknown, path: string): unknown => {
  if (!(error instanceof Error) || error instanceof DiskRefusal) return error;
  const [code, sqlite] = [codeOf(error), sqliteCode(error)];
  // On such a disk, SQLite reports different errors for its auxiliary files than for the database itself.
  const isBeside = sqlite === SQLITE_IOERR || sqlite === SQLITE_CANTOPEN;
  const isFull = FULL.has(code) || sqlite === SQLITE_FULL;
  if (isFull || (isBeside && !hasRoom(path, ROOM_BYTES))) return new DiskFullError(path, error);
  // A file that cannot be created on a read-only disk may be reported as missing.
  const isUnsure = isBeside || sqlite === SQLITE_READONLY || code === 'ENOENT';
  return code === DISK_READ_ONLY || (isUnsure && isDiskReadOnly(path))
    ? new DiskReadOnlyError(path, error)
    : error;
};

/** Whether the nearest existing folder above `path` is writable. */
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

/** Some network file systems cannot sync a folder, and nobody can sync one that they may not read. */
const CANNOT_SYNC = new Set(['EINVAL', 'ENOTSUP', 'EACCES']);

const ignoreCannotSync = (error: unknown): void => {
  if (!(error instanceof Error && CANNOT_SYNC.has(codeOf(error)))) throw error;
};

const syncFolder = (path: string): void => {
  let folder: number | undefined;
  try {
    folder = openSync(path, 'r');
    fsyncSync(folder);
  } catch (error) {
    ignoreCannotSync(error);
  } finally {
    if (folder !== undefined) closeSync(folder);
  }
};

/** Makes the creation, renaming or removal of `file` survive a power failure. Syncing the file itself covers only its content. */
export const syncFolderOf = (file: string): void => syncFolder(dirname(file));

/** Concurrent syncs share a commit of the file system's journal. */
const SYNCED_AT_ONCE = 16;

const syncFile = async (path: string): Promise<void> => {
  const file = await open(path, 'r');
  await file.sync().finally(() => file.close());
};

/** Makes the files that were created in a folder survive a power failure, without blocking the thread. */
export const syncFolderAsync = (folder: string): Promise<void> =>
  syncFile(folder).catch(ignoreCannotSync);

/**
 * Writes a new folder with all its files to the disk. Call it before the folder gets its final name: a rename can reach the disk
 * long before the content, and a power failure would leave a finished-looking folder of empty files. Rejects if `signal` aborts.
 */
export const syncTree = async (folder: string, signal?: AbortSignal): Promise<void> => {
  const entries = await readdir(folder, { withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ name }) => join(folder, name));
  while (files.length > 0) {
    signal?.throwIfAborted();
    await Promise.all(files.splice(0, SYNCED_AT_ONCE).map(syncFile));
  }
  for (const entry of entries) {
    if (entry.isDirectory()) await syncTree(join(folder, entry.name), signal);
  }
  syncFolder(folder);
};

const UNFINISHED = /\.unfinished-[\da-f-]{36}$/;
/** No write takes this long. A process id would not tell whether the writer lives, because it may be in another container. */
const UNFINISHED_MS = 600_000;

/** Removes the temporary files that killed writers have left beside `file`. `nowMs` is a time of the file system's clock. */
const clearUnfinished = (file: string, nowMs: number): void => {
  const folder = dirname(file);
  // Earlier releases used this name.
  const earlier = `${basename(file)}.new`;
  try {
    for (const name of readdirSync(folder)) {
      if (name !== earlier && !UNFINISHED.test(name)) continue;
      const left = join(folder, name);
      if (Math.abs(nowMs - lstatSync(left).mtimeMs) > UNFINISHED_MS) unlinkSync(left);
    }
  } catch {
    // Another writer was faster, or this user may not read the folder. Neither hinders the write.
  }
};

/**
 * Writes a file atomically and durably: neither a crash nor a full disk leaves a partial file. Of several writers at a time, the last
 * one wins. A file written by root is given to the owner of the folder. Throws DiskRefusal or the errors of writeFileSync.
 */
export const writeWhole = (
  file: string,
  bytes: Uint8Array | string,
  mode = 0o644,
  owner = otherOwnerOf(dirname(file)),
): void => {
  const made = `${file}.unfinished-${randomUUID()}`;
  try {
    const descriptor = openSync(made, 'wx', mode);
    try {
      clearUnfinished(file, fstatSync(descriptor).mtimeMs);
      handOver(descriptor, owner);
      writeFileSync(descriptor, bytes);
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
    renameSync(made, file);
    syncFolderOf(file);
  } catch (cause) {
    const fault = diskFault(cause, file);
    // The temporary file cannot be removed from a disk that has become read-only.
    if (!(fault instanceof DiskReadOnlyError)) rmSync(made, { force: true });
    throw fault;
  }
};

/** Reads a file, and tries once more after an I/O error. It is for callers that replace a file which they cannot read. */
export const readWhole = (file: string): Buffer => {
  try {
    return readFileSync(file);
  } catch (error) {
    if (!(error instanceof Error && codeOf(error) === 'EIO')) throw error;
    return readFileSync(file);
  }
};

/** Removes a file that the next run would replace anyway, so a missing file or a read-only disk is not an error. */
export const abandon = (file: string): void => {
  try {
    unlinkSync(file);
  } catch (error) {
    const code = error instanceof Error ? codeOf(error) : '';
    if (code !== 'ENOENT' && code !== DISK_READ_ONLY) throw error;
  }
};

const SQLITE_CORRUPT = 11;

/** Whether SQLite has met a page that is not what it wrote. */
export const isBadPage = (error: unknown): boolean => sqliteCode(error) === SQLITE_CORRUPT;

const SQLITE_NOTADB = 26;

/** Whether SQLite cannot make sense of a file that it opens. A bad format number in the header has no code of its own. */
export const isBadFile = (error: unknown): boolean =>
  isBadPage(error) ||
  sqliteCode(error) === SQLITE_NOTADB ||
  (error instanceof Error && error.message === 'unsupported file format');
