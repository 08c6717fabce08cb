/** Tells a file that is missing from one that this user may not reach, as in the data folder of a node that root runs. */
import { closeSync, openSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Explains the error of a file that this user may not use. Returns undefined for any other error. */
export const denialOf = (fault: unknown): string | undefined => {
  const { code, path } = (fault ?? {}) as NodeJS.ErrnoException;
  if (code !== 'EACCES' || path === undefined) return undefined;
  return `this user has no access to ${path} (EACCES): run this as the node's user or as root`;
};

/** Like `existsSync`, but throws if this user may not look. A command would otherwise report a node that it cannot see as empty. */
export const isThere = (path: string): boolean => {
  try {
    statSync(path);
    return true;
  } catch (fault) {
    if (denialOf(fault) !== undefined) throw fault;
    return false;
  }
};

/** Returns a path in the folder that this user may not read or write, or undefined if there is none. */
export const deniedIn = (folder: string): string | undefined => {
  try {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isFile()) closeSync(openSync(path, 'r+'));
      const denied = entry.isDirectory() ? deniedIn(path) : undefined;
      if (denied !== undefined) return denied;
    }
    return undefined;
  } catch (fault) {
    if (denialOf(fault) === undefined) throw fault;
    return (fault as NodeJS.ErrnoException).path;
  }
};
