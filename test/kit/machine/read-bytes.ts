import { readFileSync } from 'node:fs';

/** What this thread has read from files. Unlike time, it does not depend on the load of the machine. */
export const readBytes = (): number =>
  Number(/rchar: (\d+)/.exec(readFileSync('/proc/thread-self/io', 'utf8'))![1]);
