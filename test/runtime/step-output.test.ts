/** Everything that a completed step has sent arrives, and nothing of an unfinished one does. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { counted, run, scriptedLine } from './scripts.ts';

const folder = temporaryFolder('step-output-');
let system: System;

beforeAll(async () => {
  const limits = { intensity: { restarts: 1000 }, backoff: { firstMs: 0, mostMs: 0 } };
  const children = [
    scriptedLine('host'),
    scriptedLine('narrow', { thread: 'host', mailbox: { depth: 16 } }),
    scriptedLine('sender'),
  ];
  system = await startSystem({ dataDir: folder.path, ...limits, spares: 0, children }, () => {});
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

test('a delivery behind a tell that waits for another receiver leaves when that tell has left', async () => {
  await run(system, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 17; n++) fx.tell(to('narrow'), { kind: 'note', key: '', n, text: '' });
    fx.deliver(to('host'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  });
  expect(await counted(system, 'sender', 'done', 1)).toBe(1);
});
