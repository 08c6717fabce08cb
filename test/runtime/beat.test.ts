import { expect, test } from 'vitest';
import { beatOf, withoutGarbage } from '#runtime/thread/beat.ts';
import { afterCollecting, ownHeap } from '#runtime/thread/quiet-garbage.ts';

test('a thread above offHeapMb reports the buffers that it holds, and not its garbage', async () => {
  const measure = () => beatOf([], 0, 0);
  const held = [new Uint8Array(32 << 20)];
  await ownHeap.collect();
  const limit = measure().arrayBufferBytes - (16 << 20);
  const reported = async () =>
    (await withoutGarbage(measure, afterCollecting, limit / 2 ** 20)).arrayBufferBytes;
  expect(await reported()).toBeGreaterThan(limit);
  held.pop();
  expect(await reported()).toBeLessThan(limit);
});
