/** Work that is under way when an actor becomes idle, crashes or gives up a question. */
import { afterAll, afterEach, expect, test } from 'vitest';
import { at, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { type Script, saver } from './fixtures/saver.ts';
import { numbersOf } from './scripts.ts';

const folder = temporaryFolder('overlaps-');
let system: System;
afterEach(() => system.stop());
afterAll(folder.remove);

const start = async (script: Script, more = {}): Promise<void> => {
  const line = { actor: 'saver', module: fixture('saver') };
  const children = [
    { ...line, name: 'main', ...more },
    { ...line, name: 'peer', thread: 'main' },
  ];
  system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  await system.tell(at(saver, '.main'), { kind: 'run', code: `${script}` });
};

test('an actor does not passivate while its drain waits for a command', async () => {
  await start(({ state }) => Object.assign(state, { isDirty: true }), { passivateMs: 200 });
  expect((await system.stop()).late).toEqual([]);
});

test('a command that rejects does not cancel the start that a completed step has requested', async () => {
  await start(({ fx, peer, module }) => {
    fx.io('fail');
    fx.start(peer, { name: 'child', module, thread: '.main' }, { kind: 'started' });
  });
  expect(await until(() => numbersOf(system, 'child'))).toBeDefined();
});

test('an answer that is no longer awaited when it is read gives its slabs back', async () => {
  await start(({ fx, peer }) => {
    fx.ask(peer, { kind: 'fetch' }, { kind: 'fetched' }, 60_000, 'key');
    // The peer shares this thread, and calls this right after it has written its answer.
    Object.assign(globalThis, { answered: () => fx.giveUp('key') });
  });
  await until(() => system.deadLetters().total === 1);
  await system.whenIdle(10_000);
  expect(system.metricsText()).toContain('cybermesh_slabs_free 256');
});

test.each([
  ['stands if a command of its step rejects', 'fail', true],
  ['is withdrawn if its step throws', 'unknown', false],
])('a reply to the program %s', async (_, command, ok) => {
  await start(({ state }) => state);
  const main = at(saver, '.main');
  const code = `({ fx }) => {
    const reply = fx.reply.bind(fx);
    fx.reply = (...given) => [fx.io('fail'), reply(...given), fx.io('${command}')];
  }`;
  await system.tell(main, { kind: 'run', code });
  expect((await system.ask(main, { kind: 'fetch' }, 60_000)).ok).toBe(ok);
});
