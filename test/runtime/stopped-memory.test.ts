/** A program may start and stop any number of systems and threads. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { at, startSystem } from '#runtime/library.ts';
import { specOf } from '#runtime/standalone.ts';
import { Population } from '#runtime/system/population.ts';
import { ownHeap } from '#runtime/thread/quiet-garbage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { clerk, clerkLine } from './durable/clerk.ts';

test('the shared memory of a stopped system counts towards the next garbage collection', async () => {
  const spec = specOf({ spares: 0, children: [{ name: 'worker', module: 'file:///worker.ts' }] });
  const population = new Population(spec, {} as never, {} as never);
  await ownHeap.collect();
  const before = process.memoryUsage().external;
  await population.close();
  expect(process.memoryUsage().external - before).toBeGreaterThan(32 * 2 ** 20);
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
