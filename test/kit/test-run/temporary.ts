/**
 * Creates a test run's temporary folders and removes them afterwards. Integration tests use the disk, as users do. Other tests
 * write just as often and would wait for each write, so they use /dev/shm if it has room.
 */
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { freemem, tmpdir } from 'node:os';
import path from 'node:path';
import { compiledFolder } from './compiled.ts';

/**
 * The folder is world-readable, because servers that refuse root run as another user. Its prefix is short, because a socket path
 * is limited to 107 bytes.
 */
const MODE = 0o755;
const PREFIX = 'cm-';

/**
 * The environment variables that name the two folders. They have no CYBERMESH_ prefix, because nodes started by tests inherit
 * them and would read them as settings.
 */
const [DISK, MEMORY] = ['TEST_RUN_DISK', 'TEST_RUN_MEMORY'] as const;

const SHARED_MEMORY = '/dev/shm';
/** The free space required in /dev/shm. The tests never use a tenth of it at once. */
const ROOM_BYTES = 4 * 2 ** 30;

/** Whether /dev/shm is usable. In containers it is often small or mounted noexec. */
const hasMemory = (): boolean => {
  if (!existsSync(SHARED_MEMORY) || !existsSync('/proc/mounts')) return false;
  const { bavail, bsize } = statfsSync(SHARED_MEMORY);
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const mount = mounts.find((line) => line.split(' ')[1] === SHARED_MEMORY);
  const mayRun = mount !== undefined && !mount.split(' ')[3]!.split(',').includes('noexec');
  return mayRun && Math.min(bavail * bsize, freemem()) >= ROOM_BYTES;
};

/** Whether the folder's name marks it as the temporary folder of a test run. */
export const isOfTests = (folder: string): boolean => path.basename(folder).startsWith(PREFIX);

const KEPT_MS = 86_400_000;
/** Other programs may use the short prefix too, so only folders with this file are removed. */
const MARK = '.cybermesh-tests';

/** Removes folders that killed runs left behind over a day ago, because they take up memory. */
const removeLeft = (place: string): void => {
  for (const name of readdirSync(place).filter(isOfTests)) {
    const folder = path.join(place, name);
    if (!existsSync(path.join(folder, MARK))) continue;
    const since = statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Date.now() - since > KEPT_MS) rmSync(folder, { recursive: true, force: true });
  }
};

const make = (place: string): string => {
  const folder = mkdtempSync(path.join(place, PREFIX));
  chmodSync(folder, MODE);
  writeFileSync(path.join(folder, MARK), '');
  return folder;
};

/** Vitest calls this before the first test, and calls the returned function after the last. */
export const setup = (): (() => void) => {
  const before = process.env.TMPDIR;
  // Vitest calls this once per project, and the first call creates the folders for all.
  if (before !== undefined && isOfTests(before)) return () => {};
  const disk = make(tmpdir());
  const isFast = hasMemory();
  if (isFast) removeLeft(SHARED_MEMORY);
  const memory = isFast ? make(SHARED_MEMORY) : disk;
  Object.assign(process.env, { TMPDIR: disk, [DISK]: disk, [MEMORY]: memory });
  // The nodes that tests start all compile the same code, so they share one cache.
  process.env.NODE_COMPILE_CACHE ??= compiledFolder();
  return () => {
    if (before === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = before;
    for (const folder of [disk, memory]) rmSync(folder, { recursive: true, force: true });
  };
};

/** Sets TMPDIR for a test file before it is loaded. One process runs many files, which may need different folders. */
export const takeFolder = (file: string): void => {
  const folder = process.env[file.includes('/test/integration/') ? DISK : MEMORY];
  if (folder !== undefined) process.env.TMPDIR = folder;
};
