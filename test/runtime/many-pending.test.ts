/**
 * An effect costs the same however many others are pending. The baseline is the processor time of as many plain questions on the
 * same thread. A search through everything that is pending takes forty times that or more.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import type { Script } from './fixtures/scripted.ts';
import { counted, numbersOf, run, scriptedLine, who } from './scripts.ts';

const TIMES_MAX = 8;
const folder = temporaryFolder('many-pending-');
let system: System;
let plainUs = 0;

const usedUs = async (): Promise<number> => {
  await run(system, 'front', ({ fx }) => fx.gauge('used', process.threadCpuUsage().user));
  await who(system, 'front');
  return numbersOf(system, 'front')!.gauges.used!;
};

/** The script makes 20,000 calls, each of which ends in a count of `name`. */
const costUs = async (name: string, script: Script): Promise<number> => {
  const before = await usedUs();
  await run(system, 'front', script);
  await counted(system, 'front', name, 20_000);
  return (await usedUs()) - before;
};

beforeAll(async () => {
  const children = [
    scriptedLine('host', { mailbox: { depth: 65_536 } }),
    scriptedLine('front', { thread: '.host' }),
  ];
  system = await startSystem({ dataDir: folder.path, spares: 0, silentMs: 600_000, children });
  plainUs = await costUs('plain', ({ fx, to }) => {
    const host = to('host');
    for (let k = 0; k < 20_000; k++) fx.ask(host, { kind: 'who', key: '' }, { kind: 'plain' }, 1e6);
  });
});
afterAll(async () => {
  await system?.stop();
  folder.remove();
});

test('questions with keys, of which every second one is given up', async () => {
  const us = await costUs('keyed', ({ fx, to }) => {
    const host = to('host');
    for (let k = 0; k < 20_000; k++)
      fx.ask(host, { kind: 'who', key: '' }, { kind: 'keyed' }, 1e6, `${k}`);
    for (let k = 0; k < 20_000; k += 2) fx.giveUp(`${k}`);
    fx.emit('keyed', 10_000);
  });
  expect(us / plainUs).toBeLessThan(TIMES_MAX);
});

test('watches that fire together', async () => {
  const us = await costUs('ended', ({ fx, to }) => {
    const nobody = to('nobody');
    for (let k = 0; k < 20_000; k++) fx.watch(nobody, { kind: 'ended' });
  });
  expect(us / plainUs).toBeLessThan(TIMES_MAX);
});
