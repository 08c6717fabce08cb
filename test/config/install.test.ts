/** The packages that npm installs for an operator. These are dry runs, so nothing is downloaded. */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { launch, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

/** The packages that `npm ci --omit=dev` installs in a folder with these files of the repository. */
const installedWith = async (...files: readonly string[]): Promise<readonly string[]> => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  for (const name of files) cpSync(path.join(ROOT, name), path.join(folder.path, name));
  // npm hands its settings down to the tests that it runs.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^npm_/.test(name)),
  );
  const args = ['ci', '--omit=dev', '--ignore-scripts', '--dry-run', '--offline', '--json'];
  const { code, stdout, stderr } = await launch('npm', args, { cwd: folder.path, env }).done;
  expect(code, stderr).toBe(0);
  const { add } = JSON.parse(stdout.slice(stdout.indexOf('{'))) as { add: { name: string }[] };
  return add.map(({ name }) => name);
};

test('a checkout that is installed for production, as for 0.1.0, can run models and make its bundle', async () => {
  expect(await installedWith('package.json', 'package-lock.json', '.npmrc')).toEqual(
    expect.arrayContaining(['onnxruntime-node', 'rolldown']),
  );
});

test('the unpacked package gets its Node, and nothing that only developers need', async () => {
  const installed = await installedWith('package.json', 'package-lock.json');
  expect(installed).toContain(`node-linux-${process.arch}`);
  for (const name of ['vitest', 'rolldown', 'onnxruntime-node'])
    expect(installed).not.toContain(name);
});
