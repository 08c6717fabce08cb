/**
 * Transparent huge pages. Our tables and channels are large and mostly untouched, and rely on the kernel to allocate only the pages
 * in use. Debian and Red Hat turn huge pages on for every program, and a single write then takes 2 MiB.
 */
import { readFileSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';

const MODE_FILE = '/sys/kernel/mm/transparent_hugepage/enabled';
const PR_SET_THP_DISABLE = 41;

const areImposed = (): boolean => {
  try {
    return readFileSync(MODE_FILE, 'latin1').includes('[always]');
  } catch {
    return false; // The kernel has no huge pages, or this container hides /sys.
  }
};

/** Declines huge pages for this process and its children from now on. Rejects if the kernel imposes them and does not let it. */
export const declineHugePages = async (): Promise<void> => {
  if (!areImposed()) return;
  const { default: koffi } = await import('koffi');
  const prctl = koffi
    .load(null)
    .func('int prctl(int, unsigned long, unsigned long, unsigned long, unsigned long)');
  if (prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0) !== 0)
    throw new Error(`prctl: ${getSystemErrorName(-koffi.errno())}`);
};
