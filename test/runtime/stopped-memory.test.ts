/** A program may start and stop any number of systems and threads. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { arenaTable } from '#native/lanes/slab.ts';
import { at, startSystem } from '#runtime/library.ts';
import { specOf } from '#runtime/standalone.ts';
import { Population } from '#runtime/system/population.ts';
import { ownHeap } from '#runtime/thread/quiet-garbage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { clerk, clerkLine } from './durable/clerk.ts';

const MIB = 2 ** 20;

/** The memory outside the heap that V8 counts for a stopped system, which has used this many slabs of 1 MiB. */
const countedMib = async (usedSlabs: number): Promise<number> => {
  const children = [{ name: 'worker', module: 'file:///worker.ts' }];
  const spec = specOf({ spares: 0, slabs: { count: 64, bytes: MIB }, children });
  const population = new Population(spec, {} as never, {} as never);
  arenaTable(Reflect.get(population, 'memory').arena).generations.fill(1, 0, usedSlabs);
  await ownHeap.collect();
  const before = process.memoryUsage().external;
  await population.close();
  return (process.memoryUsage().external - before) / MIB;
};

test('a stopped system counts towards the next garbage collection, but does not cause one by itself', async () => {
  const counted = await countedMib(0);
  expect(counted).toBeGreaterThan(4);
  expect(counted).toBeLessThan(16);
});

test('the slabs that it has written to count as well', async () => {
  expect(await countedMib(30)).toBeGreaterThan(34);
});

test('the thread of a stopped child is collected', async () => {
  const folder = temporaryFolder('stopped-');
  onTestFinished(folder.remove);
  const children = [clerkLine('clerk', '')];
  const system = await startSystem({ dataDir: folder.path, spares: 0, children });
  onTestFinished(async () => void (await system.stop()));
  const first = once(process, 'worker').then(([worker]) => new WeakRef(worker));
  // The second thread takes the place of the first.
  for (const name of ['first', 'second']) {
    expect(await system.start(clerk, clerkLine(name, ''))).toMatchObject({ ok: true });
    await system.stop(at(clerk, `.${name}`));
  }
  const isCollected = async (): Promise<boolean> => {
    await ownHeap.collect();
    return (await first).deref() === undefined;
  };
  await expect.poll(isCollected, { interval: 500 }).toBe(true);
});
