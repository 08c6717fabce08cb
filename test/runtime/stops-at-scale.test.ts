/** Many actors that stop at the same time. */
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { Links } from '#runtime/system/links.ts';
import { Population } from '#runtime/system/population.ts';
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
  const announce = vi.spyOn(Population.prototype, 'announce');
  const drop = vi.spyOn(Links.prototype, 'drop');
  onTestFinished(() => void vi.restoreAllMocks());
  await Promise.all(NAMES.map((name) => system.stop(to(name))));
  expect(announce.mock.calls.flatMap(([members]) => members)).toHaveLength(NAMES.length);
  expect(announce.mock.calls.length).toBeLessThan(NAMES.length / 2);
  // The lanes are dropped before and after each call of `part`.
  expect(drop.mock.calls.length).toBe(2 * announce.mock.calls.length);
});

test('a shutdown terminates a thread once, however many of its actors have drained', async () => {
  await startAll({ module: fixture('scripted-drain') });
  // Each call adds a listener, and Node warns of a leak at the eleventh.
  const terminate = vi.spyOn(Worker.prototype, 'terminate');
  onTestFinished(() => terminate.mockRestore());
  await system.stop();
  expect(terminate).toHaveBeenCalledTimes(1);
});
