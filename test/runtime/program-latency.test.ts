/** An idle thread blocks for some milliseconds, and the calls of the program must not wait for that. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { numbersOf, run, scriptedLine, who } from './scripts.ts';

const folder = temporaryFolder('program-latency-');
let system: System;
beforeAll(async () => {
  const children = [scriptedLine('host'), scriptedLine('front')];
  system = await startSystem({ dataDir: folder.path, spares: 0, spinUs: 0, children });
});
afterAll(async () => {
  await system?.stop();
  folder.remove();
});

test('an answer that needed another actor leaves before the thread blocks', async () => {
  await run(system, 'front', ({ fx, to, state }) => {
    const [reply, wait] = [fx.reply.bind(fx), Atomics.wait];
    let isUnsent = false;
    fx.reply = (asker: object, answer: object) => {
      fx.ask(to('host'), { kind: 'who', key: '' }, { kind: 'answered' }, 600_000);
      state.answered = () => {
        reply(asker, answer);
        isUnsent = true;
        queueMicrotask(() => {
          isUnsent = false;
        });
      };
    };
    Atomics.wait = (...given: unknown[]) => {
      if (isUnsent) fx.emit('held_back', 1);
      return Reflect.apply(wait, Atomics, given);
    };
  });
  for (let k = 0; k < 50; k++) expect(await who(system, 'front')).toBe('front');
  expect(numbersOf(system, 'front')!.counters).not.toHaveProperty('held_back');
});

test('a question ends the wait of a blocked thread', async () => {
  await run(system, 'host', ({ fx }) => {
    const { wait } = Atomics;
    // The next wait has no time limit.
    Atomics.wait = (...given: unknown[]) => {
      Atomics.wait = wait;
      fx.cancel('tick');
      fx.emit('blocked', 1);
      return Reflect.apply(wait, Atomics, given.slice(0, 3));
    };
    fx.every(20, { kind: 'tick' }, 'tick');
  });
  await until(() => numbersOf(system, 'host')!.counters.blocked);
  expect(await who(system, 'host')).toBe('host');
});
