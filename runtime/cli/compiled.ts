/**
 * The compile cache that all commands and nodes share. It halves the cost of a short command, and lets a node's threads reuse what
 * the first one has compiled.
 */
import { enableCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';
import { ownFolder, userCache } from '#native/user-cache.ts';
import { HERE } from '../own-modules.ts';

/**
 * In a checkout, the cache is inside the bundle's folder and is removed with it. Otherwise it is in the user's cache folder. Returns
 * undefined if the folder cannot be created or belongs to another user, and then nothing is cached.
 */
export const codeFolder = (env: NodeJS.ProcessEnv): string | undefined =>
  HERE.includes('/node_modules/.cache/')
    ? ownFolder(fileURLToPath(new URL('code', HERE)))
    : userCache(env);

/** Enables the cache for this thread's later imports. If NODE_COMPILE_CACHE is set, Node has already enabled it. */
export const keepCompiled = (env: NodeJS.ProcessEnv): void => {
  const folder = env.NODE_COMPILE_CACHE ? undefined : codeFolder(env);
  if (folder !== undefined) enableCompileCache(folder);
};
