/**
 * The allocator of glibc keeps what a thread has freed, unless it lies at the end of that thread's arena. So a node would hold on to
 * the buffers of its busiest moment for ever.
 */
import koffi from 'koffi';

/** Returns a function that gives the free pages of all threads back to the system. Throws with another C library. */
export const openTrim = (): (() => void) => {
  const trim = koffi.load('libc.so.6').func('int malloc_trim(size_t pad)');
  return () => void trim(0);
};
