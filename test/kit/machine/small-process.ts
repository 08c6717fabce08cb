/** Inspects the helper process of native/spawner.ts (the "small process") through /proc. */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type * as Spawner from '#native/spawner.ts';
import { until } from '../actors/system.ts';

const statusOf = (pid: string): string => {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return ''; // it has ended since
  }
};

export const commandOf = (pid: string): string => {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
};

/** Returns the pid of `parent`'s helper process, if it has one. */
export const smallOf = (parent: number): number | undefined => {
  const found = readdirSync('/proc').find(
    (pid) =>
      /^\d+$/.test(pid) &&
      commandOf(pid).includes('spawner-process') &&
      // Match only the states sleeping, runnable and waiting for disk, to exclude zombies.
      new RegExp(`\\) [SRD] ${parent} `).test(statusOf(pid)),
  );
  return found === undefined ? undefined : Number(found);
};

export const isAlive = (pid: number): boolean =>
  existsSync(`/proc/${pid}`) && !statusOf(`${pid}`).includes(') Z ');

/** Whether a process has a library in its memory. */
export const holds = (pid: number, library: string): boolean =>
  readFileSync(`/proc/${pid}/maps`, 'utf8').includes(library);

/**
 * Kills any existing helper process and loads a fresh spawner for one test file. Test files share their modules, and a spawner
 * whose helper was killed during a call never uses libnftables again.
 */
export const ownSpawner = async () => {
  await until(() => {
    const idle = smallOf(process.pid);
    if (idle !== undefined) process.kill(idle, 'SIGKILL');
    return idle === undefined;
  });
  const url = `${import.meta.resolve('#native/spawner.ts')}?${randomUUID()}`;
  const { runInTurn } = (await import(url)) as typeof Spawner;
  const limits = { timeoutMs: 20_000, outputBytesMax: 1 << 20 };
  const run = async (
    words: readonly string[],
    given: Partial<Spawner.Run> = {},
  ): Promise<Spawner.Ran> => (await runInTurn([{ words, input: '', ...limits, ...given }]))[0]!;
  return { run, runInTurn };
};
