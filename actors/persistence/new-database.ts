/**
 * Provides an empty database for a new data folder. In WebAssembly, initdb takes seconds of CPU time and half a
 * gigabyte, so a child process creates one template for each user and PGlite version, and data folders get copies.
 */
import { fork } from 'node:child_process';
import { cpSync, existsSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { syncFolderOf, syncTree } from '#native/disk.ts';
import { userCache } from '#native/user-cache.ts';
import { COMPILED_ONCE } from './embedded-settings.ts';
import { removeOld } from './old-database.ts';

/** The actors that detect and enforce start at the same time and have priority. Under load, initdb gets a third of a CPU share. */
const NICE = 5;
const MAKER = fileURLToPath(new URL('./new-database-process.ts', import.meta.url));

export const pgliteVersion = (): string => {
  const manifest = new URL('../package.json', import.meta.resolve('@electric-sql/pglite'));
  return JSON.parse(readFileSync(manifest, 'utf8')).version;
};

const SAID_CHARACTERS_MAX = 16_384;

/** Node prints an uncaught error between the line of source that threw it and its stack. */
const causeIn = (stderr: string): string => {
  const line = /^(?:\w*Error|FATAL)\b.*/m.exec(stderr)?.[0];
  return line === undefined ? '' : `: ${line}`;
};

/** Runs the child process that creates a database in `folder`. Rejects if it fails or `signal` aborts. */
const make = (folder: string, signal: AbortSignal): Promise<void> =>
  new Promise((resolve, reject) => {
    const child = fork(MAKER, [folder], {
      execArgv: ['--disable-warning=ExperimentalWarning', ...COMPILED_ONCE],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      killSignal: 'SIGKILL',
      signal,
    });
    // The child inherits our priority. If that is lower already, only root could raise it.
    if (child.pid !== undefined && getPriority() < NICE) setPriority(child.pid, NICE);
    child.once('error', reject);
    let said = '';
    child.stderr?.on('data', (chunk: Buffer) => {
      said = `${said}${chunk}`.slice(-SAID_CHARACTERS_MAX);
    });
    child.once('close', (code, killedBy) => {
      if (code === 0) resolve();
      else
        reject(new Error(`no new database: initdb ended with ${code ?? killedBy}${causeIn(said)}`));
    });
  });

/** Earlier releases did not sync the template, so a power failure may have emptied its files. No copy of it would ever open. */
const isEmptied = (kept: string): boolean =>
  statSync(join(kept, 'global', 'pg_control'), { throwIfNoEntry: false })?.size === 0;

/** Atomically and durably creates an empty database in `folder`, which must not exist yet. */
export const layNewDatabase = async (
  folder: string,
  signal: AbortSignal,
  cache: string | undefined = userCache(process.env),
): Promise<void> => {
  removeOld(folder); // A killed deletion may have left a part of the previous database.
  if (cache === undefined) return make(folder, signal);
  const kept = join(cache, `database-${pgliteVersion()}`);
  if (isEmptied(kept)) rmSync(kept, { recursive: true, force: true });
  if (!existsSync(kept)) await make(kept, signal);
  const copy = `${folder}.new`;
  rmSync(copy, { recursive: true, force: true }); // A killed start may have left a partial copy.
  cpSync(kept, copy, { recursive: true });
  await syncTree(copy, signal);
  renameSync(copy, folder);
  syncFolderOf(folder);
};
