/** Many actors that stop at the same time. */
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { Census } from '#runtime/system/census.ts';
import { Links } from '#runtime/system/links.ts';
import { Population } from '#runtime/system/population.ts';
import { Supervision } from '#runtime/system/supervision.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { scripted } from './fixtures/scripted.ts';
import { scriptedLine, to } from './scripts.ts';

const folder = temporaryFolder('stops-at-scale-');
const NAMES = Array.from({ length: 16 }, (_, k) => `child-${k}`);
let system: System;

beforeAll(async () => {
  const children = [scriptedLine('host', { module: fixture('scripted-drain') })];
  system = await startSystem({ dataDir: folder.path, spares: 0, children });
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

const startAll = async (more = {}): Promise<void> => {
  const lines = NAMES.map((name) => scriptedLine(name, { thread: '.host', ...more }));
  const started = await Promise.all(lines.map((line) => system.start(scripted, line)));
  expect(started.filter(({ ok }) => !ok)).toEqual([]);
};

test('children that are stopped together share the calls to every thread', async () => {
  await startAll();
  const { announce: original } = Population.prototype;
  const announce = vi.spyOn(Population.prototype, 'announce');
  // The threads answer the first call only when all children have left, as if there were very many threads.
  announce.mockImplementationOnce(async function (this: Population, members) {
    await until(() => this.members.length === 1);
    await original.call(this, members);
  });
  const drop = vi.spyOn(Links.prototype, 'drop');
  onTestFinished(() => void vi.restoreAllMocks());
  await Promise.all(NAMES.map((name) => system.stop(to(name))));
  expect(announce.mock.calls.flatMap(([members]) => members)).toHaveLength(NAMES.length);
  expect(announce.mock.calls.length).toBeLessThanOrEqual(2);
  // The lanes are dropped before and after each call of `part`.
  expect(drop.mock.calls.length).toBe(2 * announce.mock.calls.length);
});

test('a child that has stopped frees its place without waiting for a slow one behind it', async () => {
  for (const name of ['quick', 'slow']) {
    await system.start(scripted, scriptedLine(name, { thread: '.host' }));
  }
  const closed = Promise.withResolvers<void>();
  const { remove } = Supervision.prototype;
  vi.spyOn(Supervision.prototype, 'remove').mockImplementation(async function (
    this: Supervision,
    members,
  ) {
    if (members[0]!.place.path === 'slow') await closed.promise;
    await remove.call(this, members);
  });
  const release = vi.spyOn(Census.prototype, 'release');
  // A wait with a time limit must not pass either.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(async () => {
    vi.useRealTimers().restoreAllMocks();
    closed.resolve();
    await slow;
  });
  const [quick, slow] = [system.stop(to('quick')), system.stop(to('slow'))];
  await quick;
  expect(release).toHaveBeenCalledTimes(1);
});

test('a shutdown terminates a thread once, however many of its actors have drained', async () => {
  await startAll({ module: fixture('scripted-drain') });
  // Each call adds a listener, and Node warns of a leak at the eleventh.
  const terminate = vi.spyOn(Worker.prototype, 'terminate');
  onTestFinished(() => terminate.mockRestore());
  await system.stop();
  expect(terminate).toHaveBeenCalledTimes(1);
});
