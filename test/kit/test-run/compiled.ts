/**
 * Node's compile cache for test processes, with compiled code and type-stripped sources. It is kept between runs, so only changed
 * files are compiled again. Node validates each entry against its source.
 */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../node/processes.ts';

const FOLDER = path.join(ROOT, 'node_modules', '.cache', 'cybermesh-tests');
/** Node removes nothing, and each new bundle and each temporary program adds entries. */
const ENTRIES_MAX = 20_000;

/** Returns the cache folder, after emptying it if it has grown too large. */
export const compiledFolder = (folder = FOLDER, entriesMax = ENTRIES_MAX): string => {
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder, { recursive: true }).length > entriesMax) {
    rmSync(folder, { recursive: true, force: true });
  }
  return folder;
};
