import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { RuntimeEvent } from '#runtime/events.ts';
import { openSystem, type System } from '#runtime/system.ts';
import { actor, supervisor, until } from '#test/kit/actors/system.ts';

let folder = '';
let system: System | undefined;
beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'known-sendings-'));
  vi.stubEnv('NODE_COMPILE_CACHE', undefined);
});
afterEach(async () => {
  await system?.stop();
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

/**
 * Writes an actor that greets the other one at its start, if configured to. On its own thread, the module of
 * `late` finishes loading only when the file `go` exists.
 */
const moduleOf = (name: string, other: string): URL => {
  const file = path.join(folder, `${name}.mjs`);
  writeFileSync(
    file,
    `import { existsSync } from 'node:fs';
import { threadName } from 'node:worker_threads';
import { address, defineActor } from 'cybermesh/runtime';
const isLate = ${name === 'late'} && threadName !== 'compiler';
while (isLate && !existsSync(${JSON.stringify(path.join(folder, 'go'))})) {
  await new Promise((resolve) => setTimeout(resolve, 5));
}
const other = address('${other}', { hello: {} });
const core = {
  init: (config) => config,
  start: ({ greets }, fx) => greets && fx.tell(other, { kind: 'hello' }),
  step: (_, message, fx) => fx.signal({ kind: 'fact', name: 'heard', value: message.kind }),
};
export default defineActor({ self: address('${name}', { hello: {} }), core, sends: ({ greets }) => (greets ? [other] : []) });
`,
  );
  return pathToFileURL(file);
};

const open = (config: { readonly greets?: boolean; readonly port?: number }): RuntimeEvent[] => {
  const events: RuntimeEvent[] = [];
  const children = [
    actor('early', moduleOf('early', 'late'), { config }),
    actor('late', moduleOf('late', 'early'), { config }),
  ];
  const codeCache = path.join(folder, 'cache');
  const node = {
    name: 'test',
    dataDir: path.join(folder, 'data'),
    genesis: { file: '', sha256: '' },
    database: { url: '' },
  };
  // As if the modules of the test were in the bundle.
  const build = 'one build';
  const spec = { root: supervisor('', children), node, codeCache, build, controlSocket: false };
  system = openSystem(spec, (event) => events.push(event));
  return events;
};
const go = (): void => writeFileSync(path.join(folder, 'go'), '');
const heard = (): unknown[] => ['early', 'late'].map((name) => system!.facts()[name]?.heard);

test('an actor begins before the others have loaded, at the first start and later, and what it tells them arrives', async () => {
  for (const _ of ['first', 'later']) {
    const events = open({ greets: true });
    await until(() => events.some((event) => event.kind === 'started' && event.path === 'early'));
    expect(events.filter((event) => event.kind === 'started')).toHaveLength(1);
    go();
    await until(() => heard().every((kind) => kind === 'hello'));
    await system!.stop();
    rmSync(path.join(folder, 'go'));
  }
});

test('other settings may send elsewhere: the actors are asked again, and one file has what they said last', async () => {
  go();
  open({ greets: false });
  await system!.whenStarted;
  await system!.stop();
  open({ greets: true });
  await until(() => heard().every((kind) => kind === 'hello'));
  const kept = readdirSync(path.join(folder, 'cache')).filter((name) => /^sendings-/.test(name));
  expect(kept).toHaveLength(1);
});

test.each(['the compiler', 'their own threads'])(
  'a setting that `sends` does not read makes nobody wait, when the actors were last asked on %s',
  async (askedOn) => {
    go();
    // Without `greets` at first, so that the next start has to notice a setting that was absent.
    const earlier = askedOn === 'the compiler' ? [] : [{ port: 1 }];
    for (const config of [...earlier, { greets: true, port: 1 }]) {
      open(config);
      await system!.whenStarted;
      await system!.stop();
    }
    rmSync(path.join(folder, 'go'));
    const events = open({ greets: true, port: 2 });
    await until(() => events.some((event) => event.kind === 'started' && event.path === 'early'));
    go();
    await until(() => heard().every((kind) => kind === 'hello'));
  },
);
