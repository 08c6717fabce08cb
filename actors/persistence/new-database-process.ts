/** The child process of new-database.ts. It creates an empty database in the given folder and exits. */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { PGlite } from '@electric-sql/pglite';
import { DiskFullError, hasRoom, syncFolderOf, syncTree } from '#native/disk.ts';
import { makeFolder } from '#native/folders.ts';
import { isRunning } from '#native/processes.ts';
import { START_PARAMETERS } from './embedded-settings.ts';

/** With less free space after a failure, the disk is its cause. PGlite itself reports only a number. */
const ROOM_BYTES = 1 << 20;

const folder = process.argv[2]!;
const halfOf = (pid: number | string): string => `${folder}.${pid}`;

/** Removes the unfinished databases that killed processes have left behind. */
const clear = (): void => {
  const prefix = basename(halfOf(''));
  for (const name of readdirSync(dirname(folder))) {
    const pid = name.startsWith(prefix) ? Number(name.slice(prefix.length)) : Number.NaN;
    if (Number.isInteger(pid) && !isRunning(pid)) {
      rmSync(join(dirname(folder), name), { recursive: true, force: true });
    }
  }
};

const half = halfOf(process.pid);
const leave = (code: number): never => {
  rmSync(half, { recursive: true, force: true });
  process.exit(code);
};

// The parent has gone, so the database is no longer needed.
process.once('disconnect', () => leave(1));
clear();
makeFolder(half);
try {
  const database = await PGlite.create(half, { startParams: [...START_PARAMETERS] });
  await database.close();
  await syncTree(half);
  renameSync(half, folder);
  syncFolderOf(folder);
} catch (error) {
  // If the folder exists, another node created it first.
  if (!existsSync(folder))
    throw hasRoom(folder, ROOM_BYTES) ? error : new DiskFullError(folder, error);
} finally {
  rmSync(half, { recursive: true, force: true });
}
leave(0);
