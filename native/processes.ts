/** Reads the status of processes from the kernel. */
import { readFileSync } from 'node:fs';

/** Indices of the fields that follow the program name in /proc/<pid>/stat (proc_pid_stat(5)). */
const FIELD = { state: 0, threads: 17, startTime: 19 } as const;

/** Returns no fields if there is no /proc or no such process. */
const fieldsOf = (pid: number): readonly string[] => {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
};

/** The start time in ticks since boot, or '' if unknown. Pids are reused, but a pid with its start time is unique. */
export const bornAt = (pid: number): string => fieldsOf(pid)[FIELD.startTime] ?? '';

/** Differs after each boot, when pids and start times begin anew; '' if unknown. */
export const bootId = (): string => {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return '';
  }
};

/**
 * An exited process keeps its pid as a zombie until its parent reaps it, which the init process of many containers never does. A
 * zombie with several threads counts as running: only its main thread has exited, and the others can still write.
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

/** Whether a thread is blocked, and so neither runs nor waits for a processor. /proc takes its id like a pid. */
export const isSleeping = (thread: number): boolean => fieldsOf(thread)[FIELD.state] === 'S';

const softLimit = (name: string): number | undefined => {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8');
    const limit = new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1];
    return limit === undefined ? undefined : Number(limit);
  } catch {
    return undefined;
  }
};

/** How many files this process may have open; undefined if the kernel does not tell. */
export const openFilesMax = (): number | undefined => softLimit('open files');

/** How much address space this process may reserve; undefined if there is no limit, or the kernel does not tell. */
export const addressBytesMax = (): number | undefined => softLimit('address space');
