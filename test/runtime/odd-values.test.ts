/** Values that the types forbid, or that nobody expects, harm at most the actor that hands them to the runtime. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { address, type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('odd-values-');
const a = address('a', { go: {} });
const seen: RuntimeEvent[] = [];
let system: System;

/** Saves the module of an actor that runs `code` when it is told `go`, and logs `own` at any other message. */
const moduleOf = (name: string, code: string): string => {
  const file = path.join(folder.path, `${name}.mjs`);
  const step = `(_, message, fx) => { if (message.kind !== 'go') return fx.log('info', 'own'); ${code} }`;
  const io = '() => ({ commands: { call: (body) => body() } })';
  const core = `{ init: () => null, step: ${step} }`;
  const actor = `{ self: ${JSON.stringify(a)}, sends: [], io: ${io}, core: ${core} }`;
  writeFileSync(file, `export default ${actor};`);
  return file;
};

beforeAll(async () => {
  const children = [{ name: 'neighbour', actor: 'a', module: moduleOf('neighbour', '') }];
  const options = { dataDir: folder.path, spares: 0, children };
  system = await startSystem(options, (event) => void seen.push(event));
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

/** Lets a new actor on the neighbour's thread run `code` in a step. */
const run = async (name: string, code: string): Promise<void> => {
  const module = moduleOf(name, code);
  await system.start(a, { name, module, thread: '.neighbour', restart: 'temporary' });
  await system.tell({ ...a, branch: `.${name}` }, { kind: 'go' });
};

const linesOf = (name: string) =>
  seen.flatMap((event) => (event.kind === 'log' && event.path === name ? event : []));

test('a log line may have any text, and anything in the place of its fields', async () => {
  await run(
    'logs',
    `fx.log('info', 'none', null);
    fx.log('info', 'text', 'body');
    fx.log('info', JSON.parse('{"toString":1}'));
    fx.log('info', new URL('http://shop.test/'));`,
  );
  await until(() => linesOf('logs').length === 4);
  expect(linesOf('logs').map(({ text, fields }) => [text, fields])).toEqual([
    ['none', {}],
    ['text', { value: 'body' }],
    ['{ toString: 1 }', {}],
    ['http://shop.test/', {}],
  ]);
});
