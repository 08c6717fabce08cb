/**
 * Where the processes of the tests keep compiled code, and sources without their types. It outlasts a run, so that the next one
 * compiles only what has changed: Node compares each entry with its source.
 */
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../node/processes.ts';

const FOLDER = path.join(ROOT, 'node_modules', '.cache', 'cybermesh-tests');
/** Node removes nothing, and each new bundle and each temporary program adds entries. */
const ENTRIES_MAX = 20_000;

/** Empties it when it has grown too large. */
export const compiledFolder = (folder = FOLDER, entriesMax = ENTRIES_MAX): string => {
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder, { recursive: true }).length > entriesMax) {
    rmSync(folder, { recursive: true, force: true });
  }
  return folder;
};
