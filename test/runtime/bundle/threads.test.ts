/** Actor threads that run from the bundle instead of the sources. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from '../driver.ts';

/** An actor that reports whether it imports the same instance of the runtime that its thread runs. */
const GUEST = `import { address, defineActor } from 'cybermesh/runtime';
const run = globalThis[Symbol.for('cybermesh.modules')];
const core = {
  init: () => ({}),
  start: (_, fx) => fx.signal({ kind: 'fact', name: 'met', value: String(run.get('runtime/actor.ts').address === address) }),
  step: () => {},
};
export default defineActor({ self: address('guest', {}), core, sends: [] });
`;

/** A process looks for the bundle only once, and that of the tests may have looked before it was made. So the system has its own. */
const PROGRAM = `import { startSystem } from '${pathToFileURL(path.join(ROOT, 'runtime/library.ts'))}';
const children = [
  { name: 'guest', module: new URL('guest.mjs', import.meta.url) },
  { name: 'host', module: new URL('${fixture('bundled')}') },
];
const crashed = Promise.withResolvers();
const system = await startSystem({ dataDir: import.meta.dirname, children }, (event) => {
  if (event.kind === 'crash') crashed.resolve(event.crash.stack);
});
const stack = await crashed.promise;
while (!system.facts().guest || !system.facts().host) await new Promise((again) => setTimeout(again, 10));
console.log(JSON.stringify({ facts: system.facts(), stack }));
await system.stop();
`;

const made = temporaryFolder();
let seen: { readonly facts: object; readonly stack: string };
beforeAll(() => {
  execFileSync(NODE, [path.join(ROOT, 'runtime/bundle/make.ts')]);
  writeFileSync(path.join(made.path, 'guest.mjs'), GUEST);
  writeFileSync(path.join(made.path, 'main.mjs'), PROGRAM);
  const options = { cwd: made.path, encoding: 'utf8', timeout: PATIENCE_MS } as const;
  seen = JSON.parse(execFileSync(NODE, ['main.mjs'], options));
});
afterAll(() => made.remove());

test('actors from elsewhere meet the modules that their thread runs', () => {
  expect(seen.facts).toMatchObject({ guest: { met: 'true' }, host: { bundled: 'true' } });
});

test('a crash names the lines of the sources', () => {
  expect(seen.stack).toMatch(/runtime\/thread\/shell\.ts:\d+:\d+\)/);
  expect(seen.stack).not.toMatch(/\.cache/);
});
