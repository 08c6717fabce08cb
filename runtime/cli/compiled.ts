/**
 * The compile cache that all commands and nodes share. It halves the cost of a short command, and lets a node's threads reuse what
 * the first one has compiled.
 */
import { enableCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';
import { ownFolder, userCache } from '#native/user-cache.ts';
import { HERE } from '../own-modules.ts';

/**
 * Beside the bundle of a checkout, with which it goes; else in the user's folder for caches. Undefined where it cannot be made, or
 * is not the user's own: then everything is compiled anew.
 */
export const codeFolder = (env: NodeJS.ProcessEnv): string | undefined =>
  HERE.includes('/node_modules/.cache/')
    ? ownFolder(fileURLToPath(new URL('code', HERE)))
    : userCache(env);

/** For what this thread imports from now on. NODE_COMPILE_CACHE names another folder, which Node itself has seen to. */
export const keepCompiled = (env: NodeJS.ProcessEnv): void => {
  const folder = env.NODE_COMPILE_CACHE ? undefined : codeFolder(env);
  if (folder !== undefined) enableCompileCache(folder);
};
