/**
 * Fills Node's compile cache, which keeps the actors' compiled modules between starts. With an empty cache, every thread compiles the
 * same modules and writes all of them when it ends, which would take most of the time of a node's first stop. So one thread fills the
 * cache before the others start.
 */
import { createHash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { makeFolder } from '#native/folders.ts';
import { importable } from '../own-modules.ts';
import { packageVersion } from '../package-version.ts';
import { onPosts } from '../thread/posts.ts';
import type { DeclaredSends } from './thread.ts';
import { type Boot, bootThread } from './threads.ts';

/** The longest wait for the cache to fill. Without the cache, a start is only slower. */
const FILL_MS = 60_000;

/** The folder that Node uses. The environment variable takes precedence, as it does for the threads (threads.ts). */
export const folderOf = (given: string): string => process.env.NODE_COMPILE_CACHE || given;

/** The name of the file that marks a module as cached. There is one per module, because topologies share most of their actors. */
const markOf = (version: string, module: string): string => {
  const compiled = [process.version, version, importable(module)].join('\n');
  return `filled-${createHash('sha256').update(compiled).digest('hex').slice(0, 16)}`;
};

/** Resolves to the message that the worker posts after importing its modules and writing the cache, or to false on failure. */
const answerOf = (worker: Worker): Promise<unknown> =>
  new Promise((resolve) => {
    const end = (answer: unknown): void => {
      clearTimeout(timer);
      resolve(answer);
    };
    const fail = (): void => end(false);
    const timer = setTimeout(fail, FILL_MS);
    onPosts(worker, end);
    // A faulty module is reported by name later, when its actor starts.
    worker.once('error', fail);
    worker.once('exit', fail);
  });

/**
 * Does nothing if there is no folder or the cache is already filled. An unwritable folder slows the start but never fails it. The
 * filling thread loads every actor, so this returns the sendings of those in `asked`, or undefined if no thread did so.
 */
export const fillCodeCache = async (
  folder: string | undefined,
  modules: readonly string[],
  memoryMb: number | undefined,
  asked?: Boot['asked'],
): Promise<DeclaredSends | undefined> => {
  if (folder === undefined || process.env.NODE_DISABLE_COMPILE_CACHE) return undefined;
  const version = packageVersion();
  const marks = modules.map((module) => join(folderOf(folder), markOf(version, module)));
  if (marks.every((mark) => existsSync(mark))) return undefined;
  try {
    makeFolder(folderOf(folder));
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
    // The markers cannot be written. The next start tries again.
  }
  return answer as DeclaredSends | undefined;
};
