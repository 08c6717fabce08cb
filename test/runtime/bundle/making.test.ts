/** A checkout's bundle is built once, even if several processes need it, and is reused until the sources change. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chownSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bundleFolder } from '#runtime/bundle/folder.js';
import { until } from '#test/kit/actors/system.ts';
import { launch, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { isRoot } from '#test/kit/test-run/skips.ts';

const made = temporaryFolder('cybermesh-bundle-');
const root = `${path.join(made.path, 'checkout')}/`;
const bundles = path.join(root, 'node_modules', '.cache', 'cybermesh');

/** One self-contained actor is enough, because building and finding a bundle do not depend on its size. */
const FOLDERS = ['proto', 'native', 'supervisors', 'runtime', 'actors/audit'];

beforeAll(() => {
  for (const name of FOLDERS) {
    cpSync(path.join(ROOT, name), path.join(root, name), { recursive: true });
  }
  for (const name of ['package.json', 'package-lock.json', 'tsconfig.json']) {
    cpSync(path.join(ROOT, name), path.join(root, name));
  }
  // The copy gets its own node_modules folder with the repository's packages.
  const modules = path.join(root, 'node_modules');
  cpSync(path.join(ROOT, 'package.json'), path.join(modules, 'package.json'));
  for (const name of readdirSync(path.join(ROOT, 'node_modules'))) {
    if (name === '.cache') continue;
    symlinkSync(path.join(ROOT, 'node_modules', name), path.join(modules, name));
  }
});
afterAll(made.remove);

const { NODE_COMPILE_CACHE: _, ...env } = process.env;
const make = () => spawn(NODE, [path.join(root, 'runtime/bundle/make.ts')], { env });
/** Whether a command runs from the bundle, which the test has given an extra line that prints a marker. */
const isFromBundle = async (variables: NodeJS.ProcessEnv = {}): Promise<boolean> => {
  const args = [path.join(root, 'runtime/index.js'), 'version'];
  const { code, stdout, stderr } = await launch(NODE, args, { env: { ...env, ...variables } }).done;
  expect({ code, stdout }, stderr).toEqual({
    code: 0,
    stdout: expect.stringMatching(/^cybermesh /),
  });
  return stderr.includes('from the bundle');
};

test('a process that dies while it makes one leaves nothing that runs; of two at once one makes it', async () => {
  const killed = make();
  await until(() => existsSync(path.join(bundles, 'making', 'node.lock')));
  killed.kill('SIGKILL');
  await once(killed, 'exit');
  expect(existsSync(bundleFolder(root))).toBe(false);
  const codes = await Promise.all(
    [make(), make()].map(async (one) => (await once(one, 'exit'))[0]),
  );
  expect(codes).toEqual([0, 0]);
  expect(readdirSync(bundles).toSorted()).toEqual([path.basename(bundleFolder(root)), 'making']);
  expect(readdirSync(path.join(bundles, 'making'))).toEqual([]);
});

test('commands run it until a source is written, or they are told not to', async () => {
  const folder = bundleFolder(root);
  const main = path.join(folder, 'runtime.main.mjs');
  writeFileSync(main, `console.error('from the bundle');\n${readFileSync(main, 'utf8')}`);
  expect(await isFromBundle()).toBe(true);
  expect(await isFromBundle({ CYBERMESH_BUNDLE: 'off' })).toBe(false);
  const source = path.join(root, 'runtime', 'events.ts');
  const { atime, mtimeMs } = statSync(source);
  utimesSync(source, atime, new Date(mtimeMs + 1));
  expect(await isFromBundle()).toBe(false);
  expect(existsSync(folder)).toBe(true);
});

test('on a terminal a start says that it makes one, and shows that this goes on', async () => {
  const [hold, go] = [path.join(made.path, 'hold.mjs'), path.join(made.path, 'go')];
  writeFileSync(
    hold,
    `import { existsSync } from 'node:fs';
while (process.argv[1].endsWith('make.ts') && !existsSync(${JSON.stringify(go)})) {
  await new Promise((resolve) => setTimeout(resolve, 10));
}`,
  );
  const words = `'${NODE}' '${root}runtime/index.js' start nothing.yaml`;
  const start = (more = {}) =>
    launch('script', ['-qfec', words, '/dev/null'], { env: { ...env, ...more } });
  const first = start({ NODE_OPTIONS: `--import=${hold}` });
  await first.saw(/^preparing the first start of these sources \.{5}/);
  writeFileSync(go, '');
  expect((await first.done).stdout).toMatch(/\.\r\n[\s\S]*nothing\.yaml/);
  expect((await start().done).stdout).toMatch(/^(?!preparing)[\s\S]*nothing\.yaml/);
});

test('one with an empty or a missing file, as after a power cut or a cleanup, is not run', async () => {
  const folder = bundleFolder(root);
  const main = path.join(folder, 'runtime.main.mjs');
  writeFileSync(main, '');
  expect(await isFromBundle()).toBe(false);
  rmSync(main);
  expect(await isFromBundle()).toBe(false);
});

test.skipIf(!isRoot)(
  "what root builds in a user's checkout belongs to that user (needs root)",
  async () => {
    const cache = path.dirname(bundles);
    const keptByRoot = (): string[] =>
      ['.', ...readdirSync(cache, { recursive: true, encoding: 'utf8' })].filter(
        (name) => statSync(path.join(cache, name)).uid === 0,
      );
    rmSync(cache, { recursive: true, force: true });
    chownSync(path.dirname(cache), 61_001, 61_001);
    await launch(NODE, [`${root}runtime/index.js`, 'start', 'nothing.yaml'], { env }).done;
    expect(existsSync(bundleFolder(root))).toBe(true);
    expect(keptByRoot()).toEqual([]);
    // The copy lacks the page's sources, so this build fails after it has made its folders.
    const page = path.join(cache, 'cybermesh-page', 'page');
    await launch(NODE, [`${root}runtime/bundle/page-making.ts`, page], { env }).done;
    expect(existsSync(path.dirname(page))).toBe(true);
    expect(keptByRoot()).toEqual([]);
  },
);
