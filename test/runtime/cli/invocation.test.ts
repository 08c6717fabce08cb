import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { invocation, LAUNCHER, runnable } from '#runtime/cli/invocation.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const made = temporaryFolder();
afterAll(made.remove);

const project = (name: string, program: string): string => {
  const folder = path.join(made.path, name);
  mkdirSync(path.join(folder, 'node_modules/.bin'), { recursive: true });
  symlinkSync(program, path.join(folder, 'node_modules/.bin/cybermesh'));
  return folder;
};

const shell = (command: string, cwd: string): string =>
  execFileSync('sh', ['-c', command], { cwd, encoding: 'utf8' });

test('in a checkout it is node runtime', () => {
  expect(invocation(LAUNCHER, ROOT)).toBe('node runtime');
});

test('npx is named only where it finds this very program', () => {
  const own = project('own', path.join(LAUNCHER, 'index.js'));
  expect(invocation(LAUNCHER, own)).toBe('npx cybermesh');
  expect(invocation(LAUNCHER, project('other', process.execPath))).toMatch(/^node \S*runtime$/);
});

test('the help of another folder names a command that works there', () => {
  const help = shell(`node '${LAUNCHER}' help`, made.path);
  const [, command] = /^Help: (.*)$/m.exec(help)!;
  const usage = shell(command!.replace('<command>', 'tokens'), made.path);
  expect(usage).toContain(`Usage: ${invocation(LAUNCHER, made.path)} tokens add`);
  expect(`${help}${usage}`).not.toContain('node runtime ');
});

test('an argument that contains the words stays as it is', () => {
  const command = "true --reason 'node runtime x'";
  expect(runnable(command)).toBe(command);
});
