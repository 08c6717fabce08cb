/**
 * Compiled code of the actors' modules, kept from one start to the next by Node's compile cache. Threads that meet an empty
 * one compile the same modules each for itself, and each writes all of them when it ends: at the first stop of a node that
 * was most of what it cost. So one thread fills it before the others are there.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { importable } from '../own-modules.ts';
import { packageVersion } from '../package-version.ts';
import { onPosts } from '../thread/posts.ts';
import type { Sending } from './thread.ts';
import { type Boot, bootThread } from './threads.ts';

/** Without a filled cache a start is slow, no more: it is not waited for any longer. */
const FILL_MS = 60_000;

/** Where Node looks: the variable wins, as it does for the threads (threads.ts). */
export const folderOf = (given: string): string => process.env.NODE_COMPILE_CACHE || given;

/** Name of the file that says that the code of a module is there. Each has its own, because topologies share most of their actors. */
const markOf = (version: string, module: string): string => {
  const compiled = [process.version, version, importable(module)].join('\n');
  return `filled-${createHash('sha256').update(compiled).digest('hex').slice(0, 16)}`;
};

/** Resolves to its message when it has imported all of its modules and written what it compiled; to false where it fails. */
const answerOf = (worker: Worker): Promise<unknown> =>
  new Promise((resolve) => {
    const end = (answer: unknown): void => {
      clearTimeout(timer);
      resolve(answer);
    };
    const fail = (): void => end(false);
    const timer = setTimeout(fail, FILL_MS);
    onPosts(worker, end);
    // What is wrong with a module is said, by name, where its actor is to start.
    worker.once('error', fail);
    worker.once('exit', fail);
  });

/**
 * Does nothing without a folder, or where it is filled. One that cannot be written to costs time, never the start. The thread
 * that fills it has loaded every actor, so it says what those that are `asked` send; undefined where there was none.
 */
export const fillCodeCache = async (
  folder: string | undefined,
  modules: readonly string[],
  memoryMb: number | undefined,
  asked?: Boot['asked'],
): Promise<readonly Sending[] | undefined> => {
  if (folder === undefined || process.env.NODE_DISABLE_COMPILE_CACHE) return undefined;
  const version = packageVersion();
  const marks = modules.map((module) => join(folderOf(folder), markOf(version, module)));
  if (marks.every((mark) => existsSync(mark))) return undefined;
  try {
    mkdirSync(folderOf(folder), { recursive: true, mode: 0o700 });
  } catch {
    return undefined;
  }
  const { worker } = bootThread({
    name: 'compiler',
    preload: modules,
    asked,
    memoryMb,
    codeCache: folder,
  });
  const answer = await answerOf(worker);
  await worker.terminate();
  if (answer === false) return undefined;
  try {
    for (const mark of marks) writeFileSync(mark, '');
  } catch {
    // No room for it: the next start looks whether there is.
  }
  return answer as readonly Sending[] | undefined;
};
