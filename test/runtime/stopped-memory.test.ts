/** A program may start and stop any number of systems. */
import { expect, test } from 'vitest';
import { specOf } from '#runtime/standalone.ts';
import { Population } from '#runtime/system/population.ts';
import { ownHeap } from '#runtime/thread/quiet-garbage.ts';

test('the shared memory of a stopped system counts towards the next garbage collection', async () => {
  const spec = specOf({ spares: 0, children: [{ name: 'worker', module: 'file:///worker.ts' }] });
  const population = new Population(spec, {} as never, {} as never);
  await ownHeap.collect();
  const before = process.memoryUsage().external;
  await population.close();
  expect(process.memoryUsage().external - before).toBeGreaterThan(32 * 2 ** 20);
});
