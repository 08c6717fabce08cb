import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ownFolder } from '#native/user-cache.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { cybermesh, temporaryFolder } from '#test/kit/node/processes.ts';

const made = temporaryFolder();
afterAll(made.remove);

/** Runs a command with this folder for the user's caches. */
const command = async (caches: string, variables: NodeJS.ProcessEnv = {}): Promise<void> => {
  const { NODE_COMPILE_CACHE: _, ...env } = process.env;
  const done = await cybermesh(['version'], {
    env: { ...env, CYBERMESH_BUNDLE: 'off', XDG_CACHE_HOME: caches, ...variables },
  });
  expect(done, done.stderr).toMatchObject({ code: 0, stderr: '' });
};

const filesOf = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' });

test('commands find their code compiled in a folder that only the user can look into', async () => {
  const caches = path.join(made.path, 'caches');
  const kept = path.join(caches, 'cybermesh');
  await command(caches);
  const files = filesOf(kept);
  expect(files.length).toBeGreaterThan(20);
  expect(statSync(kept).mode & 0o777).toBe(0o700);
  await command(caches);
  expect(filesOf(kept).toSorted()).toEqual(files.toSorted());
});

test('a folder that others can write to is not used', async () => {
  const caches = path.join(made.path, 'open');
  const kept = path.join(caches, 'cybermesh');
  mkdirSync(kept, { recursive: true });
  chmodSync(kept, 0o777);
  await command(caches);
  expect(filesOf(kept)).toEqual([]);
});

test('neither is one that only its group, or only the rest, can write to', () => {
  const folder = path.join(made.path, 'shared');
  mkdirSync(folder);
  const usedWith = (mode: number): string | undefined => {
    chmodSync(folder, mode);
    return ownFolder(folder);
  };
  expect([0o755, 0o775, 0o757].map(usedWith)).toEqual([folder, undefined, undefined]);
});

test.skipIf(!isRoot)('a folder of another user is not used (needs root)', () => {
  const folder = path.join(made.path, 'foreign');
  mkdirSync(folder, { mode: 0o700 });
  chownSync(folder, 61_001, 61_001);
  expect(ownFolder(folder)).toBeUndefined();
});

test.skipIf(!isRoot)('root makes none in the home of another user (needs root)', () => {
  const home = path.join(made.path, 'home');
  mkdirSync(home);
  chownSync(home, 61_001, 61_001);
  expect(ownFolder(path.join(home, '.cache', 'cybermesh'))).toBeUndefined();
  expect(filesOf(home)).toEqual([]);
});

test('where there can be no such folder, commands run all the same', async () => {
  const file = path.join(made.path, 'file');
  writeFileSync(file, '');
  await command(file);
});

test('NODE_COMPILE_CACHE names another folder', async () => {
  const caches = path.join(made.path, 'unused');
  await command(caches, { NODE_COMPILE_CACHE: path.join(made.path, 'named') });
  expect(existsSync(caches)).toBe(false);
  expect(filesOf(path.join(made.path, 'named')).length).toBeGreaterThan(20);
});
