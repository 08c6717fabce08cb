/** The program's calls share a thread's port with those of the runtime, and its answers share messages. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { note, numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const folder = temporaryFolder('program-port-');
let system: System;
beforeAll(async () => {
  const children = [scriptedLine('host'), scriptedLine('guest', { thread: '.host' })];
  system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
});
afterAll(async () => {
  await system?.stop();
  folder.remove();
});

test('each of many mixed calls gets its own answer', async () => {
  const paths = Array.from({ length: 600 }, (_, k) => (k % 3 === 0 ? 'host' : 'guest'));
  const calls = paths.map(async (path, n) => {
    const inspected = n % 100 === 0 && system.inside.inspect(path);
    const [, answer] = await Promise.all([
      system.tell(to(path), note(n)),
      who(system, path),
      inspected,
    ]);
    return answer;
  });
  expect(await Promise.all(calls)).toEqual(paths);
  expect(numbersOf(system, 'guest')).toMatchObject({
    counters: { note: 400 },
    gauges: { newest: 599 },
  });
});

test('an answer that cannot be cloned fails alone', async () => {
  await run(system, 'guest', ({ fx }) => {
    const reply = fx.reply.bind(fx);
    fx.reply = (asker: object) => reply(asker, { path: Symbol('guest') });
  });
  const answers = await Promise.all([who(system, 'guest'), who(system, 'host')]);
  expect(answers).toEqual(['target-restarted', 'host']);
});
