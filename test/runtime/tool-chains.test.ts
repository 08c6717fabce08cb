/** Programs as their authors' tools leave them, and run them. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { type ActorOptions, type System, startSystem } from '#runtime/library.ts';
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
