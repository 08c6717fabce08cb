/** The runtime works with programs that common build tools have compiled or launched. */
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { type ActorOptions, type System, startSystem } from '#runtime/library.ts';
import { heapWarnings } from '#runtime/system/heap-flags.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('tool-chains-');
afterAll(folder.remove);

const saved = (name: string, text: string): string => {
  const file = path.join(folder.path, name);
  writeFileSync(file, text);
  return file;
};
saved('package.json', '{ "type": "module" }');

const ACTOR = `{
  self: { name: 'a', declaration: {} },
  core: { init: () => null, step: () => {} },
  sends: [],
}`;

const start = async (module: ActorOptions['module'], more: object = {}): Promise<System> => {
  const options = { dataDir: folder.path, spares: 0, children: [{ name: 'a', module }], ...more };
  const system = await startSystem(options, () => {});
  onTestFinished(async () => void (await system.stop()));
  return system;
};

test('what others post on the port of a thread, as node --watch does, is not for the system', async () => {
  const posting = `import { parentPort } from 'node:worker_threads';
for (const said of [{ 'watch:import': [] }, { kind: 'crash' }, null, 'up']) parentPort.postMessage(said);
export default ${ACTOR};`;
  const codeCache = path.join(folder.path, 'cache');
  const system = await start(saved('posting.js', posting), { codeCache });
  expect(system.metrics().actors).toMatchObject([{ path: 'a', restarts: 0 }]);
});

test('a module that is named by its TypeScript source is found as what tsc has made of it', async () => {
  const compiled = pathToFileURL(saved('compiled.js', `export default ${ACTOR};`));
  const decider = pathToFileURL(saved('decider.mjs', "export default () => 'stop';"));
  await start(compiled.href.replace(/js$/, 'ts'), { decider: decider.href.replace(/js$/, 'ts') });
});

const common = (value: string): string =>
  `Object.defineProperty(exports, '__esModule', { value: true }); exports.default = ${value};`;

test('the crash of an actor that was compiled to CommonJS can be replayed', async () => {
  const core = `{
    init: () => null,
    start: (_, fx) => fx.after(0, { kind: 'due' }),
    step: () => { throw new Error('out of luck'); },
  }`;
  const module = saved('crashing.cjs', common(`{ ...${ACTOR}, core: ${core} }`));
  await start(module, { children: [{ name: 'a', module, restart: 'temporary' }] });
  const crashes = path.join(folder.path, 'crashes');
  const reports = () =>
    existsSync(crashes) ? readdirSync(crashes).filter((name) => name.endsWith('.json')) : [];
  await expect.poll(reports).toHaveLength(1);
  const { out } = await commandLine('replay', path.join(crashes, reports()[0]!));
  expect(out).toContain('reproduced: Error: out of luck');
});

test('an actor and a decider may be compiled to CommonJS, and be named by a path with any letters', async () => {
  const decider = saved('decider.cjs', common("() => 'stop'"));
  await start(saved('c# 100%.cjs', common(ACTOR)), { decider });
});

test.each([
  ['import.ts', "import './words.js';", /^a: Cannot find module .*words\.js.*Node itself loads/s],
  ['enum.ts', 'export enum Word { Hi }', /^a: TypeScript enum .*--import tsx/s],
  ['bundled.ts', undefined, /^a: its module \S+bundled\.ts does not exist.*file of its own/],
])('what only a test runner or a bundler could load is explained: %s', async (name, text, said) => {
  const file = text === undefined ? path.join(folder.path, name) : saved(name, text);
  await expect(start(pathToFileURL(file))).rejects.toThrow(said);
});

test('a module that starts its own system on every thread is refused, and starts none', async () => {
  const library = new URL('../../runtime/library.ts', import.meta.url);
  // DEPTH stops the recursion if the runtime fails to refuse the module.
  const unguarded = `import { startSystem } from '${library}';
process.env.DEPTH = (process.env.DEPTH ?? '') + '+';
if (process.env.DEPTH === '+') await startSystem({ spares: 0, children: [{ name: 'a', module: import.meta.url }] });
export default ${ACTOR};`;
  await expect(start(saved('unguarded.js', unguarded))).rejects.toThrow(
    /unguarded\.js.*if \(isMainThread\)/,
  );
});

test('a flag of Node that takes the place of the heap limit of threads is named in the log', async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=4096');
  onTestFinished(() => void vi.unstubAllEnvs());
  const said: string[] = [];
  const children = [{ name: 'a', module: saved('plain.js', `export default ${ACTOR};`) }];
  const system = await startSystem({ memoryMb: 64, spares: 0, children }, (event) => {
    if (event.kind === 'log') said.push(event.text);
  });
  await system.stop();
  expect(said).toEqual([expect.stringMatching(/64 MiB has no effect.*--max-old-space-size/)]);
  expect(heapWarnings(undefined)).toEqual([]);
});
