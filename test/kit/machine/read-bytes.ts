import { readFileSync } from 'node:fs';

/** The number of bytes that this thread has read. Unlike time, it does not depend on the load of the machine. */
export const readBytes = (): number =>
  Number(/rchar: (\d+)/.exec(readFileSync('/proc/thread-self/io', 'utf8'))![1]);
