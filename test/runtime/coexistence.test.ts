/** The library shares its process with a program, that program's libraries, and the tools of its developers. */
import inspector from 'node:inspector';
import { resolve } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { at, type SystemOptions, startSystem } from '#runtime/library.ts';
import { specOf } from '#runtime/standalone.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { lodger } from './fixtures/lodger.ts';

const line = (name: string) => ({ name, actor: 'lodger', module: fixture('lodger') });

const open = async (options: Partial<SystemOptions> = {}) => {
  const folder = temporaryFolder();
  const [crashed, logged]: [string[], string[]] = [[], []];
  const given = { dataDir: folder.path, spares: 0, children: [line('a')], ...options };
  const system = await startSystem(given, (event) => {
    if (event.kind === 'crash') crashed.push(event.crash.path);
    if (event.kind === 'log') logged.push(event.text);
  });
  onTestFinished(() => system.stop().then(folder.remove));
  const envOf = (path: string) => system.ask(at(lodger, `.${path}`), { kind: 'env' }, PATIENCE_MS);
  return { ...system, crashed, logged, envOf };
};

test("the program's zod keeps its compiled parsers", async () => {
  await open();
  expect(z.config().jitless).toBeUndefined();
});

test('an async function of a core is named once for its thread', async () => {
  const { logged, whenIdle } = await open({ children: [line('a'), { ...line('b'), thread: 'a' }] });
  await whenIdle(PATIENCE_MS);
  expect(logged).toEqual([expect.stringMatching(/^start of lodger is async.*io command/)]);
});

test('a new thread sees the current environment, although a spare was ready', async () => {
  const system = await open({ spares: 1 });
  const hasSpare = () => system.metrics().sparesReady === 1;
  await until(hasSpare);
  vi.stubEnv('LODGER', 'rotated');
  onTestFinished(() => void vi.unstubAllEnvs());
  await system.start(lodger, line('b'));
  expect(await system.envOf('b')).toMatchObject({ value: { value: 'rotated' } });
  await until(hasSpare);
});

test('a relative codeCache does not depend on later working directories', () => {
  expect(specOf({ children: [line('a')], codeCache: 'cache' }).codeCache).toBe(resolve('cache'));
});

test('with the inspector open, a blocked thread is spared and an endless loop is not', async () => {
  inspector.open(0, '127.0.0.1');
  onTestFinished(() => inspector.close());
  const system = await open({ children: [line('a'), line('b')], silentMs: 1000 });
  await system.whenIdle(PATIENCE_MS);
  await system.tell(at(lodger, '.a'), { kind: 'block' });
  for (const _ of [1, 2]) await system.tell(at(lodger, '.b'), { kind: 'loop' });
  await until(() => system.crashed.length >= 2);
  expect(system.crashed).toEqual(['b', 'b']);
  expect(await system.whenIdle(0)).toMatchObject({
    busy: expect.arrayContaining([{ path: 'a', reason: 'messages' }]),
  });
  await system.kill('a');
});
