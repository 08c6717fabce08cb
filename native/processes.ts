/** What the kernel says of other processes. */
import { readFileSync } from 'node:fs';

/** Places in /proc/<pid>/stat behind the name of the program (proc_pid_stat(5)). */
const FIELD = { state: 0, threads: 17, startTime: 19 } as const;

/** None where there is no /proc, or no such process. */
const fieldsOf = (pid: number): readonly string[] => {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
};

/** When it began, in ticks since boot; '' where the kernel does not say. An id is used again after a while; together with this it is not. */
export const bornAt = (pid: number): string => fieldsOf(pid)[FIELD.startTime] ?? '';

/**
 * A process that has ended keeps its id until its parent asks for it (a zombie), and the first process of many containers never does.
 * Its first thread may end before the others, which can still write.
 */
export const isRunning = (pid: number): boolean => {
  try {
    process.kill(pid, 0);
  } catch (fault) {
    if ((fault as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  const fields = fieldsOf(pid);
  return fields[FIELD.state] !== 'Z' || Number(fields[FIELD.threads]) > 1;
};
