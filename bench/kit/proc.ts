/** Reads statistics of processes and threads from /proc. */
import { readdirSync, readFileSync } from 'node:fs';

/** USER_HZ: fixed at 100 for what Linux shows to programs. */
const TICKS_PER_SECOND = 100;

/** Processor seconds (user and system), of a file /proc/<pid>/stat or /proc/<pid>/task/<tid>/stat. */
export const cpuSeconds = (file: string): number => {
  const text = readFileSync(file, 'utf8');
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
};

/** Calls `read` for each thread of a process, skipping threads that exit in the meantime. */
export const eachThread = (
  pid: number,
  read: (folder: string, name: string, id: string) => void,
): void => {
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    const folder = `/proc/${pid}/task/${id}`;
    try {
      read(folder, readFileSync(`${folder}/comm`, 'utf8').trim(), id);
    } catch (cause) {
      const { code = '' } = cause as NodeJS.ErrnoException;
      if (code !== 'ENOENT' && code !== 'ESRCH') throw cause;
    }
  }
};

/** Returns a process's CPU time in microseconds, summed by thread name. Child processes are summed under `child`. */
export const threadCpuUs = (pid: number, into = new Map<string, number>(), as?: string) => {
  eachThread(pid, (folder, comm) => {
    const name = as ?? comm;
    const ns = Number(readFileSync(`${folder}/schedstat`, 'utf8').split(' ')[0]);
    into.set(name, (into.get(name) ?? 0) + ns / 1000);
    const children = readFileSync(`${folder}/children`, 'utf8').trim();
    for (const child of children === '' ? [] : children.split(' ')) {
      threadCpuUs(Number(child), into, 'child');
    }
  });
  return into;
};

const memoryMiB = (pid: number, field: string): number => {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Math.round(Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)?.[1]) / 1024);
};
export const residentMiB = (pid: number): number => memoryMiB(pid, 'VmRSS');
export const peakMiB = (pid: number): number => memoryMiB(pid, 'VmHWM');
