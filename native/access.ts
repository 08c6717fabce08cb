/** Tells a file that is missing from one that this user may not reach, as in the data folder of a node that root runs. */
import { statSync } from 'node:fs';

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
