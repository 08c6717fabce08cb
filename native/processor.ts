/** Sets the scheduling priority of a thread, and reads how long it has waited for a processor. */
const REFUSED: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM']);

const NS_PER_MS = 1e6;

/** Returns the kernel's id of the calling thread, or 0 if there is no /proc to tell it. */
export const kernelThread = (): number => {
  if (process.platform !== 'linux') return 0;
  // node:fs is loaded lazily, because that takes a millisecond. Every thread loads this file, but few get here.
  const { readlinkSync } = process.getBuiltinModule('node:fs');
  try {
    return Number(readlinkSync('/proc/thread-self').split('/').at(-1));
  } catch {
    return 0; // A chroot or a sandbox hides /proc. The id only serves to read statistics there.
  }
};

/**
 * Returns the total time that a thread of this process has waited for a processor while runnable, or 0 if the kernel does not report
 * it or the thread has exited. See schedstat in proc(5).
 */
export const waitedMs = (thread: number): number => {
  if (thread === 0) return 0;
  const { readFileSync } = process.getBuiltinModule('node:fs');
  try {
    const [, waitedNs] = readFileSync(`/proc/self/task/${thread}/schedstat`, 'latin1').split(' ');
    return Number(waitedNs) / NS_PER_MS;
  } catch {
    return 0; // the thread has exited, or the kernel has no scheduler statistics
  }
};

/**
 * Sets the nice value (-20..19) of the calling thread and of the programs that it starts. A positive value lowers the priority
 * permanently, and a negative one raises it. Returns false and changes nothing if raising is not permitted (it needs root,
 * CAP_SYS_NICE or RLIMIT_NICE), and on systems other than Linux, where the value would apply to the whole process.
 */
export const setNice = (nice: number): boolean => {
  if (process.platform !== 'linux') return false;
  const { setPriority } = process.getBuiltinModule('node:os');
  try {
    // On Linux, 0 is the calling thread. Its id in /proc may be that of another pid namespace.
    setPriority(0, nice);
    return true;
  } catch (cause) {
    const { info } = cause as { readonly info?: { readonly code?: string } };
    if (REFUSED.has(info?.code)) return false;
    throw cause;
  }
};
