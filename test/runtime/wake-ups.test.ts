/** What waits in an actor goes on when its obstacle has gone, even if no message arrives to wake the thread. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { counted, run, scriptedLine, who } from './scripts.ts';

let folder: ReturnType<typeof temporaryFolder>;
let system: System;

/** The second member of the pool never answers, so its questions stay open after the asker has had their results. */
beforeEach(async () => {
  folder = temporaryFolder('wake-ups-');
  const children = [
    scriptedLine('host', { mailbox: { depth: 16 } }),
    scriptedLine('sender'),
    scriptedLine('pool', { pool: { size: 2, threads: 1, route: 'broadcast' } } as const),
  ];
  system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  await run(system, 'pool.pool-2', ({ fx }) => {
    fx.reply = () => {};
  });
});
afterEach(async () => {
  await system.stop();
  folder.remove();
});

test('a question that waits for room leaves when the rest of an answered broadcast expires', async () => {
  await run(system, 'sender', ({ fx, to }) => {
    const question = { kind: 'who', key: '' };
    const { answers, protocol } = fx.routes.to(to('pool.pool-2'));
    while (answers.bespoken + protocol.answerWords <= answers.words)
      fx.ask(to('pool'), question, { kind: 'said' }, 1000);
    fx.ask(to('pool.pool-2'), { kind: 'newQuestion', key: '' }, { kind: 'said' }, Infinity);
  });
  expect(await counted(system, 'pool.pool-2', 'newQuestion', 1)).toBe(1);
});

test('a feed goes on when the rest of answered broadcasts expires', async () => {
  await run(system, 'sender', ({ fx }) => {
    const code = `({ fx, to }) => fx.ask(to('pool'), { kind: 'who', key: '' }, { kind: 'said' }, 500)`;
    fx.mailbox.feed(Array(300), () => ({ kind: 'run', code })).then(() => fx.emit('fed', 1));
  });
  expect(await counted(system, 'sender', 'fed', 1)).toBe(1);
});

test('a feed goes on when the member ends that has left answered broadcasts open', async () => {
  await run(system, 'sender', ({ fx }) => {
    const code = `({ fx, to }) => fx.ask(to('pool'), { kind: 'who', key: '' }, { kind: 'said' }, Infinity)`;
    fx.mailbox.feed(Array(300), () => ({ kind: 'run', code })).then(() => fx.emit('fed', 1));
  });
  await counted(system, 'sender', 'said', 256);
  await run(system, 'pool.pool-2', ({ fx }) => fx.stop('normal'));
  expect(await counted(system, 'sender', 'fed', 1)).toBe(1);
});

test('the deliveries that wait for room leave although their sender has been suspended', async () => {
  await system.inside.suspend('host');
  await run(system, 'sender', ({ fx, to }) => {
    for (let n = 1; n <= 20; n++)
      fx.deliver(to('host'), { kind: 'job', key: '', n }, n, { kind: 'done' });
  });
  await who(system, 'sender');
  await system.inside.suspend('sender');
  await system.inside.resume('host');
  expect(await counted(system, 'host', 'job', 20)).toBe(20);
});
