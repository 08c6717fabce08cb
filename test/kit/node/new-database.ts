/**
 * An empty embedded database, created once for all tests, because creating one takes 3 s of CPU time and half a gigabyte. Outside
 * a test run (in a benchmark, for example) the node creates its own.
 */
import { cpSync, existsSync, mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { EMBEDDED_FOLDER } from '#actors/persistence/database.ts';
import { layNewDatabase } from '#actors/persistence/new-database.ts';
import { madeOnce } from '../test-run/once.ts';
import { isOfTests } from '../test-run/temporary.ts';

/** Returns the database's folder. As in a node, only the first database per user and version is built, and later ones are copies. */
export const newDatabase = async (): Promise<string> => {
  const { signal } = new AbortController();
  const make = (folder: string): Promise<void> => layNewDatabase(path.join(folder, 'data'), signal);
  return path.join(await madeOnce('new-database', make), 'data');
};

/** Copies the empty database to where the `persistence` actor of a new node will look for it. */
export const giveDatabase = async (dataDir: string): Promise<void> => {
  const home = path.join(dataDir, 'persistence');
  if (!isOfTests(tmpdir()) || existsSync(home)) return;
  mkdirSync(home, { recursive: true, mode: 0o700 });
  cpSync(await newDatabase(), path.join(home, EMBEDDED_FOLDER), { recursive: true });
};
