/**
 * A disk of its own for a test that becomes read-only while files are open: ext4 on a loop device in memory, which is told that it has
 * found itself damaged. That is how it happens to users; a remount is refused while somebody writes. Needs root.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '../node/processes.ts';
import { isRoot } from './namespaces.ts';
import { hasPrograms } from './programs.ts';
import { smallDisk } from './small-disk.ts';

/** For the name of a test that needs it. */
export const NEEDS_LOOP_DISK = '(needs root, losetup, mkfs.ext4, e2fsck and chattr)';
export const canFailDisk =
  process.platform === 'linux' && isRoot && hasPrograms('losetup', 'mkfs.ext4', 'e2fsck', 'chattr');

export type FailingDisk = {
  readonly path: string;
  /** From now on nothing can be written, opened for writing, made or removed; what is there can be read. */
  readonly fail: () => void;
  /** Unmounts it (nothing may be open on it), has it checked and mounts it again for writing. */
  readonly repair: () => void;
  /** Shows `look` the disk as a power failure would leave it: without what the kernel has not yet written to the device. */
  readonly afterPowerFailure: <T>(look: (folder: string) => T) => T;
  readonly remove: () => void;
};

const run = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();

const SPARE_BYTES = 1 << 20;

/** e2fsck says with exit 1 that it has mended something. */
const check = (device: string): void => {
  try {
    run('e2fsck', '-f', '-y', device);
  } catch (fault) {
    if ((fault as { readonly status?: number }).status !== 1) throw fault;
  }
};

const withCopyOf = <T>(image: string, look: (folder: string) => T): T => {
  const folder = temporaryFolder('cybermesh-copy-');
  const [copy, mounted] = [path.join(folder.path, 'image'), path.join(folder.path, 'mounted')];
  copyFileSync(image, copy);
  mkdirSync(mounted);
  run('mount', '-o', 'loop', copy, mounted);
  try {
    return look(mounted);
  } finally {
    run('umount', '-l', mounted);
    folder.remove();
  }
};

export const failingDisk = (bytes: number): FailingDisk => {
  const memory = smallDisk(bytes + SPARE_BYTES);
  // Whoever runs in a network namespace (`ip netns exec`) has copies of all mounts. What is unmounted here is so there, too,
  // if it lies on a shared mount; a device that somebody still has mounted cannot be checked.
  run('mount', '--make-shared', memory.path);
  const image = path.join(memory.path, 'image');
  const mounted = path.join(memory.path, 'mounted');
  mkdirSync(mounted);
  writeFileSync(image, '');
  truncateSync(image, bytes);
  run('mkfs.ext4', '-q', '-F', image);
  const device = run('losetup', '--find', '--show', image);
  const switches = path.join('/sys/fs/ext4', path.basename(device));
  const mount = (): void => void run('mount', '-o', 'errors=remount-ro', device, mounted);
  mount();
  return {
    path: mounted,
    fail: () => writeFileSync(path.join(switches, 'trigger_fs_error'), '1'),
    repair: () => {
      run('umount', mounted);
      check(device);
      mount();
    },
    afterPowerFailure: (look) => withCopyOf(image, look),
    remove: () => {
      if (existsSync(switches)) run('umount', '-l', mounted);
      run('losetup', '--detach', device);
      memory.remove();
    },
  };
};
