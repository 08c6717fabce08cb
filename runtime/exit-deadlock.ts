/**
 * Node can hang for ever in `process.exit` (nodejs/node#54918). It waits for V8's background compilers, and one that finds the heap full
 * waits for a garbage collection, which only the exiting thread could run.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';

const collectGarbage = (): void => {
  setFlagsFromString('--expose-gc');
  // Under `--expose-gc-as` the function has another name. An error here would skip the program's own exit listeners.
  const collect: (() => void) | undefined = runInNewContext('globalThis.gc');
  // Compiled code that is saved at the exit is accepted later only under the same flags.
  setFlagsFromString('--no-expose-gc');
  collect?.();
};

/** A collection just before the exit leaves the compilers room to finish. Further calls add nothing. */
export const avoidExitDeadlock = (): void => {
  if (!isMainThread || process.listeners('exit').includes(collectGarbage)) return;
  process.once('exit', collectGarbage);
};
