import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { layNewDatabase, pgliteVersion } from '#actors/persistence/new-database.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const made = temporaryFolder('new-database-');
afterAll(made.remove);

/** A cache in which a database has been made before. */
const cacheIn = (folder: string): string => {
  const cache = path.join(folder, 'cache');
  const kept = path.join(cache, `database-${pgliteVersion()}`, 'base');
  mkdirSync(kept, { recursive: true });
  writeFileSync(path.join(kept, '1'), 'rows');
  return cache;
};

test('a new data folder gets a copy of the database that was made before, also after a start that was killed at it', async () => {
  const folder = path.join(made.path, 'copied');
  mkdirSync(folder);
  const database = path.join(folder, 'pglite');
  mkdirSync(`${database}.new`);
  writeFileSync(path.join(`${database}.new`, 'half'), '');
  await layNewDatabase(database, new AbortController().signal, cacheIn(folder));
  expect(readdirSync(database)).toEqual(['base']);
  expect(readFileSync(path.join(database, 'base', '1'), 'utf8')).toBe('rows');
  expect(existsSync(`${database}.new`)).toBe(false);
});

test('nobody waits for a database that is still being made when its actor stops, and nothing of it is left', async () => {
  const folder = path.join(made.path, 'aborted');
  const cache = path.join(folder, 'empty');
  mkdirSync(cache, { recursive: true });
  const stop = new AbortController();
  const laid = layNewDatabase(path.join(folder, 'pglite'), stop.signal, cache);
  stop.abort();
  await expect(laid).rejects.toThrow('aborted');
  expect(readdirSync(folder)).toEqual(['empty']);
  expect(readdirSync(cache)).toEqual([]);
});

test('a kept database whose files a power failure has emptied is not copied, but made again', async () => {
  const folder = path.join(made.path, 'emptied');
  const cache = cacheIn(folder);
  const global = path.join(cache, `database-${pgliteVersion()}`, 'global');
  mkdirSync(global);
  writeFileSync(path.join(global, 'pg_control'), '');
  const stop = new AbortController();
  const laid = layNewDatabase(path.join(folder, 'pglite'), stop.signal, cache);
  stop.abort();
  await expect(laid).rejects.toThrow('aborted');
  expect(readdirSync(cache)).toEqual([]);
});

test('a node with a low priority, which it may not raise, can begin a new database', () => {
  const script = `
    import { setPriority } from 'node:os';
    import { layNewDatabase } from '${import.meta.resolve('#actors/persistence/new-database.ts')}';
    process.execPath = '/bin/false'; // It stands in for initdb.
    setPriority(19);
    const folder = process.argv[1];
    await layNewDatabase(folder, new AbortController().signal, folder);`;
  const args = ['--input-type=module', '-e', script, path.join(made.path, 'nice')];
  // Root gives up only this privilege, because another user might not be able to read the checkout.
  const limited =
    process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-sys_nice', '--inh-caps=-sys_nice'] : [];
  const { stderr } = spawnSync('env', [...limited, process.execPath, ...args], {
    encoding: 'utf8',
  });
  expect(stderr).toContain('initdb ended with 1');
});

test.each([
  ['echo "Error: the cause" >&2; exit 1', 'initdb ended with 1: Error: the cause'],
  ['kill -KILL $$', 'initdb ended with SIGKILL'],
])('an initdb that fails says why: %s', async (script, why) => {
  const { execPath } = process;
  onTestFinished(() => {
    process.execPath = execPath;
  });
  process.execPath = path.join(made.path, 'initdb');
  writeFileSync(process.execPath, `#!/bin/sh\n${script}`, { mode: 0o700 });
  const laid = layNewDatabase(path.join(made.path, 'no'), new AbortController().signal, made.path);
  await expect(laid).rejects.toThrow(why);
});
