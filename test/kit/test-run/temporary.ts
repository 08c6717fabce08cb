/**
 * Every test's temporary files lie in a folder that is gone when the tests are. Whole systems and services have theirs on the disk,
 * as users have. Parts of a node write as often, and each write waits for a real disk: theirs lie in memory, where it has room.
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
} from 'node:fs';
import { freemem, tmpdir } from 'node:os';
import path from 'node:path';
import { compiledFolder } from './compiled.ts';

/** Short: a socket's path has 107 bytes. Others may look in: servers that refuse to be root run as somebody else. */
const MODE = 0o755;
const PREFIX = 'cm-';

/**
 * The environment variables that name both folders. They begin with no CYBERMESH_: nodes that tests start inherit them, and would
 * take them for settings.
 */
const [DISK, MEMORY] = ['TEST_RUN_DISK', 'TEST_RUN_MEMORY'] as const;

const SHARED_MEMORY = '/dev/shm';
/** Parts of a node never have a tenth of it there at once. */
const ROOM_BYTES = 4 * 2 ** 30;

/** Containers often have little of it, or forbid that programs run from there. */
const hasMemory = (): boolean => {
  if (!existsSync(SHARED_MEMORY) || !existsSync('/proc/mounts')) return false;
  const { bavail, bsize } = statfsSync(SHARED_MEMORY);
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const mount = mounts.find((line) => line.split(' ')[1] === SHARED_MEMORY);
  const mayRun = mount !== undefined && !mount.split(' ')[3]!.split(',').includes('noexec');
  return mayRun && Math.min(bavail * bsize, freemem()) >= ROOM_BYTES;
};

/** The folder has been made for this run of the tests, and is gone after it. */
export const isOfTests = (folder: string): boolean => path.basename(folder).startsWith(PREFIX);

const KEPT_MS = 86_400_000;

/** A run that was killed has left its folder, and memory is dearer than a disk: it is gone the next day. */
const removeLeft = (place: string): void => {
  for (const name of readdirSync(place).filter(isOfTests)) {
    const folder = path.join(place, name);
    const since = statSync(folder, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (Date.now() - since > KEPT_MS) rmSync(folder, { recursive: true, force: true });
  }
};

const make = (place: string): string => {
  const folder = mkdtempSync(path.join(place, PREFIX));
  chmodSync(folder, MODE);
  return folder;
};

/** What vitest calls before the first test, and whose result after the last. */
export const setup = (): (() => void) => {
  const before = process.env.TMPDIR;
  // Each project of the configuration asks; the first one has made it for all.
  if (before !== undefined && isOfTests(before)) return () => {};
  const disk = make(tmpdir());
  const isFast = hasMemory();
  if (isFast) removeLeft(SHARED_MEMORY);
  const memory = isFast ? make(SHARED_MEMORY) : disk;
  Object.assign(process.env, { TMPDIR: disk, [DISK]: disk, [MEMORY]: memory });
  // Every node that a test starts compiles what the one before it has compiled; one cache for all of them.
  process.env.NODE_COMPILE_CACHE ??= compiledFolder();
  return () => {
    if (before === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = before;
    for (const folder of [disk, memory]) rmSync(folder, { recursive: true, force: true });
  };
};

/** Chooses the folder of a test file, before anything of it is loaded: a process runs many. */
export const takeFolder = (file: string): void => {
  const folder = process.env[file.includes('/test/integration/') ? DISK : MEMORY];
  if (folder !== undefined) process.env.TMPDIR = folder;
};
