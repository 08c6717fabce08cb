/**
 * Exits a process whose threads may be stuck in native calls. `process.exit` waits for every thread, so it would hang for ever, and
 * a process manager would not notice.
 */
import { setTimeout as pause } from 'node:timers/promises';

const LOOK_MS = 20;
/** The exit code that shells and container runtimes report for SIGKILL. */
const KILLED = 137;

/**
 * Exits with `code` as soon as no thread is stuck in a native call, or kills the process with SIGKILL after `waitMs`. `held` lists the
 * actors on stuck threads. The promise never resolves.
 */
export const leave = async (
  code: number,
  held: () => readonly string[],
  waitMs: number,
  say: (text: string) => void,
): Promise<never> => {
  const untilMs = performance.now() + waitMs;
  for (;;) {
    const paths = held();
    if (paths.length === 0) process.exit(code);
    if (performance.now() > untilMs) {
      say(`a native call of ${paths.join(', ')} does not return: the process is killed`);
      process.kill(process.pid, 'SIGKILL');
      // The first process of a container ignores its own signals. Replacing its program ends every thread, too.
      process.execve?.(process.execPath, [process.execPath, '-e', `process.exit(${KILLED})`], {});
    }
    await pause(LOOK_MS);
  }
};
