/**
 * Allows only one process per data folder. A lock file names the holder, and is valid until that process ends. The holder also has the
 * kernel's lock on the folder, because its pid means nothing in another container.
 */
import { closeSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { abandon } from '#native/disk.ts';
import { type Hold, holdFolder } from '#native/folder-hold.ts';
import { makeFolder } from '#native/folders.ts';
import { handOver, handOverAll, otherOwnerOf } from '#native/ownership.ts';
import { bootId, bornAt, isRunning } from '#native/processes.ts';
import { err, ok, type Result } from '#proto/result.ts';

export type Holder = {
  readonly pid: number;
  /** The start time of the process in ticks since boot; '' if the kernel does not report it. */
  readonly bornAt: string;
  /** Unix milliseconds at which the lock was taken. */
  readonly sinceMs: number;
  /** The device and inode of the folder that was locked; '' in the lock of an older release. */
  readonly folder: string;
  /** The boot in which the process ran; '' if unknown. */
  readonly boot: string;
  /** Whether the process got the kernel's lock on the folder. */
  readonly hasHold: boolean;
};

/** Taking the lock takes microseconds, so a guard file older than this was left by a crash. */
const TAKEOVER_STALE_MS = 10_000;

/**
 * `own` is this process. The pid is asked last, because it may now be that of another user's process, whose start time a service
 * cannot read (ProtectProc=invisible).
 */
const isAlive = (holder: Holder, own: Holder): boolean => {
  if (holder.hasHold && own.hasHold && holder.folder === own.folder) return false;
  if (holder.boot !== '' && own.boot !== '' && holder.boot !== own.boot) return false;
  if (!isRunning(holder.pid)) return false;
  const born = bornAt(holder.pid);
  return born === '' || holder.bornAt === '' || born === holder.bornAt;
};

const read = (file: string): Holder | undefined => {
  try {
    const held = JSON.parse(readFileSync(file, 'utf8')) as Partial<Holder>;
    if (typeof held.pid !== 'number') return undefined;
    const { pid, bornAt = '', sinceMs = 0, folder = '', boot = '', hasHold = false } = held;
    return { pid, bornAt, sinceMs, folder, boot, hasHold };
  } catch {
    // The file is empty or incomplete if its writer died between creating and writing it.
    return undefined;
  }
};

/** Creates the file exclusively. If writing fails, e.g. on a full disk, the file is removed, because it would name no holder. */
const create = (file: string, content: string): boolean => {
  let made: number;
  try {
    made = openSync(file, 'wx', 0o600);
  } catch (fault) {
    if ((fault as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw fault;
  }
  try {
    handOver(made, otherOwnerOf(path.dirname(file)));
    writeFileSync(made, content);
    return true;
  } catch (fault) {
    rmSync(file, { force: true });
    throw fault;
  } finally {
    closeSync(made);
  }
};

const ageMs = (file: string, nowMs: number): number => {
  try {
    return nowMs - statSync(file).mtimeMs;
  } catch {
    return 0;
  }
};

/** A guard that names no process may be about to be written, so only its age tells. The clock may have been set back since. */
const isAbandoned = (guard: string, own: Holder): boolean => {
  const [held, age] = [read(guard), ageMs(guard, own.sinceMs)];
  if (held === undefined) return Math.abs(age) > TAKEOVER_STALE_MS;
  return !isAlive(held, own) || age > TAKEOVER_STALE_MS;
};

/**
 * Creates the lock, or replaces that of a dead holder. The lock is only ever written under an exclusive guard file. Whoever has the
 * guard therefore knows that an empty lock was left by a crash, and is not one that another process is about to write.
 * An abandoned guard is passed over for the next name, and removed only once the lock is held. If it were replaced, two processes
 * that both found it could remove each other's new guard.
 */
const claim = (file: string, own: Holder, passed = 0): boolean => {
  const content = `${JSON.stringify(own)}\n`;
  const guard = `${file}.takeover${passed === 0 ? '' : passed}`;
  if (!create(guard, content)) {
    const isTaken = isAbandoned(guard, own) && claim(file, own, passed + 1);
    if (isTaken) rmSync(guard, { force: true });
    return isTaken;
  }
  try {
    const held = read(file);
    if (held !== undefined && isAlive(held, own)) return false;
    rmSync(file, { force: true });
    return create(file, content);
  } finally {
    rmSync(guard, { force: true });
  }
};

const UNWRITABLE =
  'it may not be written to: let this user write there, or give another node.dataDir';
/** Explanations of common error codes. Other errors are reported by their code. */
const REASONS: { readonly [code: string]: string } = {
  ENOSPC: 'its disk is full: make room there',
  EDQUOT: 'the quota of this user is used up: make room there',
  EROFS:
    "its disk is read-only: look in the kernel's log for why, then repair or remount it, or give another node.dataDir",
  EACCES: UNWRITABLE,
  EPERM: UNWRITABLE,
  EEXIST: 'it is a file: give another node.dataDir',
  ENOTDIR: 'a part of its path is a file: give another node.dataDir',
  // A file system such as /proc reports ENOENT for a folder that it will not create.
  ENOENT: `it cannot be made, or ${UNWRITABLE}`,
};

/** A copy stays locked while its original is in use, because a validator must not vote from both. */
const copied = (dataDir: string, file: string, { pid }: Holder): string =>
  `the data folder ${dataDir} is a copy (remove ${file} if it is never to run beside its original), and the original is in use by process ${pid}`;

export type Lock = { readonly release: () => void };

/** What root has made in another user's folder while it had the lock goes to that user, whose node could not open it otherwise. */
const lockOf = (file: string, hold: Hold): Lock => {
  // The dot leads into a data folder that is a symbolic link.
  const folder = `${path.dirname(file)}/.`;
  const sinceMs = statSync(file).ctimeMs;
  let isHeld = true;
  return {
    release: () => {
      if (!isHeld) return;
      isHeld = false;
      try {
        handOverAll(folder, otherOwnerOf(folder), sinceMs);
        abandon(file);
      } finally {
        hold.release();
      }
    },
  };
};

/**
 * Takes `<dataDir>/node.lock`, making the folder if need be. The error is a sentence with the pid of the
 * holder. A lock whose process is dead is taken over. `isServed`: a node answers on the folder's control
 * socket. It holds the folder even if its process cannot be seen, as in another container. `remedy` ends the error
 * if the folder has a holder.
 */
export const takeLock = (
  dataDir: string,
  nowMs: number,
  isServed = false,
  remedy = '',
): Result<Lock, string> => {
  const file = path.join(dataDir, 'node.lock');
  let unused: Hold | undefined;
  try {
    makeFolder(dataDir);
    const hold = holdFolder(dataDir);
    unused = hold;
    const isTaken = isServed || hold.state === 'taken';
    const { dev, ino } = statSync(dataDir, { bigint: true });
    const folder = `${dev}:${ino}`;
    const own: Holder = {
      pid: process.pid,
      bornAt: bornAt(process.pid),
      sinceMs: nowMs,
      folder,
      boot: bootId(),
      hasHold: hold.state === 'ours',
    };
    if (!isTaken && claim(file, own)) {
      const lock = lockOf(file, hold);
      unused = undefined;
      return ok(lock);
    }
    const held = read(file);
    if (!isTaken && held !== undefined && held.folder !== '' && held.folder !== folder) {
      return err(`${copied(dataDir, file, held)}${remedy}`);
    }
    const holder = held === undefined ? 'another process' : `process ${held.pid}`;
    const since = held === undefined ? '' : `, since ${new Date(held.sinceMs).toISOString()}`;
    return err(`the data folder ${dataDir} is in use by ${holder}${since} (${file})${remedy}`);
  } catch (fault) {
    const { code, message } = fault as NodeJS.ErrnoException;
    const reason = REASONS[code ?? ''];
    const why = reason === undefined ? (code ?? message) : `${reason} (${code})`;
    return err(`the data folder ${dataDir} cannot be used: ${why}`);
  } finally {
    unused?.release();
  }
};

/** Takes the lock for a command that needs the node stopped. */
export const takeLockOfStopped = (dataDir: string): Result<Lock, string> =>
  takeLock(dataDir, Date.now(), false, ': stop it first');
