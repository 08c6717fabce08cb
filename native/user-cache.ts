/** A cache folder, shared by all data folders, for files that can be recreated but are worth keeping between runs. */
import { existsSync, lstatSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { makeFolder } from './folders.ts';
import { otherOwnerOf } from './ownership.ts';

/** Cached files are trusted without checks, so no other user may be able to write to the folder. */
const isOwn = (folder: string): boolean => {
  const { uid, mode } = lstatSync(folder);
  return uid === process.getuid?.() && (mode & 0o022) === 0;
};

const nearestExisting = (path: string): string =>
  existsSync(path) ? path : nearestExisting(dirname(path));

/** Makes the folder if need be; undefined where that fails, or it is not the user's own. */
export const ownFolder = (folder: string): string | undefined => {
  try {
    // Under sudo this may be a user's checkout or home. That user could neither use nor remove a private folder of root's.
    if (otherOwnerOf(nearestExisting(folder)) !== undefined) return undefined;
    makeFolder(folder);
    return isOwn(folder) ? folder : undefined;
  } catch {
    return undefined; // no room, or no right to write there
  }
};

/** `cybermesh` in the user's folder for caches; undefined where it cannot be made, or is not the user's own. */
export const userCache = ({
  XDG_CACHE_HOME: given = '',
}: NodeJS.ProcessEnv): string | undefined => {
  try {
    return ownFolder(join(isAbsolute(given) ? given : join(homedir(), '.cache'), 'cybermesh'));
  } catch {
    return undefined; // no home
  }
};
