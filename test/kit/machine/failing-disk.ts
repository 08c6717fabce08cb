/**
 * A test disk that turns read-only while files are open: ext4 on an in-memory loop device, with an injected file system error.
 * That is how it happens to users, and a plain remount is refused while a file is open for writing. Needs root.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '../node/processes.ts';
import { isRoot } from './namespaces.ts';
import { hasPrograms } from './programs.ts';
import { smallDisk } from './small-disk.ts';

/** The suffix for the names of tests that need this disk. */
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

/** Runs e2fsck. Its exit code 1 only means that it repaired something. */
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
  // Processes under `ip netns exec` hold copies of all mounts. A shared mount propagates our unmount to them, which is needed
  // because a device that is still mounted anywhere cannot be checked.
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
