/**
 * Files that root writes into another user's data folder must belong to that user, or the node cannot read them. The user may have
 * put links there, so ownership is changed through a file descriptor, and only if the file has no other hard link.
 */
import {
  appendFileSync,
  closeSync,
  constants,
  fchownSync,
  fstatSync,
  openSync,
  readdirSync,
  statSync,
} from 'node:fs';
import { dirname } from 'node:path';

const { O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

export type Owner = { readonly uid: number; readonly gid: number };

/** Returns the owner of a file or folder if this process is root and the owner is another user. */
export const otherOwnerOf = (path: string): Owner | undefined => {
  if (process.geteuid?.() !== 0) return undefined;
  const found = statSync(path, { throwIfNoEntry: false });
  return found?.uid === 0 ? undefined : found;
};

export const handOver = (descriptor: number, owner: Owner | undefined): void => {
  if (owner === undefined) return;
  const found = fstatSync(descriptor);
  if (found.uid !== 0 || (!found.isDirectory() && found.nlink > 1)) return;
  try {
    fchownSync(descriptor, owner.uid, owner.gid);
  } catch (fault) {
    // Root in a container may not be allowed to chown. In that case root runs the node, and can read its own files. On a disk
    // that has become read-only nothing can be done.
    const { code } = fault as NodeJS.ErrnoException;
    if (code !== 'EPERM' && code !== 'EINVAL' && code !== 'EROFS') throw fault;
  }
};

/** Appends to a file that belongs to the owner of its folder. */
export const appendForOwner = (file: string, text: string, mode: number): void => {
  const owner = otherOwnerOf(dirname(file));
  const care = owner === undefined ? 0 : O_NOFOLLOW | O_NONBLOCK;
  const descriptor = openSync(file, O_WRONLY | O_APPEND | O_CREAT | care, mode);
  try {
    handOver(descriptor, owner);
    appendFileSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
};

/** Errors of entries that are skipped: deleted files, symbolic links, sockets, and what root in a container may not open. */
const PASSED_OVER: ReadonlySet<string | undefined> = new Set([
  'ENOENT',
  'ELOOP',
  'ENXIO',
  'EACCES',
]);

/** Changes the owner of a file, or of a folder and everything in it. What has not changed since the file time `sinceMs` stays as it is. */
export const handOverAll = (path: string, owner: Owner | undefined, sinceMs = 0): void => {
  if (owner === undefined) return;
  let descriptor: number;
  try {
    descriptor = openSync(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  } catch (fault) {
    if (PASSED_OVER.has((fault as NodeJS.ErrnoException).code)) return;
    throw fault;
  }
  try {
    // The descriptor's path refers to the same folder even if something is renamed meanwhile.
    const opened = process.platform === 'linux' ? `/proc/self/fd/${descriptor}` : path;
    const found = fstatSync(descriptor);
    const names = found.isDirectory() ? readdirSync(opened) : [];
    for (const name of names) handOverAll(`${opened}/${name}`, owner, sinceMs);
    if (found.ctimeMs >= sinceMs) handOver(descriptor, owner);
  } finally {
    closeSync(descriptor);
  }
};
