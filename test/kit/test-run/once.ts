/** Fixtures shared by several test files. The first file to need one creates it, and the others wait. */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { until } from '../actors/system.ts';
import { temporaryFolder } from '../node/processes.ts';
import { isOfTests } from './temporary.ts';

const WAIT_MS = 1_800_000;
const LOOK_MS = 50;

const isFirst = (claim: string): boolean => {
  try {
    mkdirSync(claim);
    return true;
  } catch (fault) {
    if ((fault as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw fault;
  }
};

/**
 * Returns this test run's folder `name`, which `make` fills once. If that fails, all waiting callers fail too. Outside a test
 * run, each call gets its own folder.
 */
export const madeOnce = async (
  name: string,
  make: (folder: string) => Promise<void>,
): Promise<string> => {
  if (!isOfTests(tmpdir())) {
    const own = temporaryFolder(`${name}-`);
    process.once('exit', own.remove);
    await make(own.path);
    return own.path;
  }
  const made = path.join(tmpdir(), name);
  const making = `${made}.making`;
  const failed = `${made}.failed`;
  // The claim is never removed, so that a later caller does not create the folder again.
  if (isFirst(`${made}.claimed`)) {
    try {
      mkdirSync(making);
      await make(making);
      renameSync(making, made);
    } catch (fault) {
      mkdirSync(failed);
      throw fault;
    }
    return made;
  }
  await until(() => existsSync(made) || existsSync(failed), WAIT_MS, LOOK_MS);
  if (!existsSync(made)) throw new Error(`${name} could not be made by another test file`);
  return made;
};
