/** Sets the scheduling priority of a thread, and reads how long it has waited for a processor. */
const REFUSED: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM']);

const NS_PER_MS = 1e6;

/** The calling thread as the kernel numbers it; 0 on systems other than Linux. */
export const kernelThread = (): number => {
  if (process.platform !== 'linux') return 0;
  // Not by name: every thread loads this file, and few come here; node:fs is a millisecond.
  const { readlinkSync } = process.getBuiltinModule('node:fs');
  return Number(readlinkSync('/proc/thread-self').split('/').at(-1));
};

/**
 * How long a thread of this process has been ready to run and had no processor, in all, ms; 0 where the kernel does not
 * say, or the thread is no more. See schedstat in proc(5).
 */
export const waitedMs = (thread: number): number => {
  if (thread === 0) return 0;
  const { readFileSync } = process.getBuiltinModule('node:fs');
  try {
    const [, waitedNs] = readFileSync(`/proc/self/task/${thread}/schedstat`, 'latin1').split(' ');
    return Number(waitedNs) / NS_PER_MS;
  } catch {
    return 0; // it has ended, or this kernel keeps no such count
  }
};

/**
 * Sets `nice` of the calling thread and of the programs that it starts, -20..19: above 0 it gives way to others, for good;
 * below 0 it goes before them. Linux counts that by thread, other systems by process, so there nothing happens. False
 * where it may not go before others (that takes root or CAP_SYS_NICE): then it stands where it stood.
 */
export const setNice = (nice: number): boolean => {
  const thread = kernelThread();
  if (thread === 0) return false;
  const { setPriority } = process.getBuiltinModule('node:os');
  try {
    setPriority(thread, nice);
    return true;
  } catch (cause) {
    const { info } = cause as { readonly info?: { readonly code?: string } };
    if (nice < 0 && REFUSED.has(info?.code)) return false;
    throw cause;
  }
};
