import fc from 'fast-check';
import { expect, test } from 'vitest';
import { bufferPool, GRANULE_BYTES } from '#proto/buffer-pool.ts';

const seed = 20_270_103;
const LARGE = new Uint8Array(4 * GRANULE_BYTES);

test('a copy keeps its bytes until it is released, whatever else is copied and released', () => {
  const step = fc.record({ length: fc.nat(5 * GRANULE_BYTES), released: fc.nat(6) });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const pool = bufferPool(8 * GRANULE_BYTES);
      const live: { original: Buffer; copy: Uint8Array }[] = [];
      for (const [k, { length, released }] of steps.entries()) {
        const original = Buffer.alloc(length, k + 1);
        live.push({ original, copy: pool.copy(original) });
        expect(live.every((one) => one.original.equals(one.copy))).toBe(true);
        for (const { copy } of live.splice(released, 1)) pool.release(copy);
      }
    }),
    { seed },
  );
});

test('a stream of copies of varying size needs only a few buffers', () => {
  const pool = bufferPool(1 << 20);
  const buffers = new Set();
  for (let k = 0; k < 1_000; k += 1) {
    const copy = pool.copy(LARGE.subarray((k * 7_919) % (3 * GRANULE_BYTES)));
    buffers.add(copy.buffer);
    pool.release(copy);
  }
  expect(buffers.size).toBeLessThanOrEqual(4);
});

test('memory that was released twice, or never lent, is not handed out for it', () => {
  const pool = bufferPool(1 << 20);
  const copy = pool.copy(LARGE);
  expect([copy, copy, LARGE].map(pool.release)).toEqual([true, false, false]);
  const buffers = [LARGE, pool.copy(LARGE), pool.copy(LARGE)].map(({ buffer }) => buffer);
  expect(new Set(buffers).size).toBe(3);
});

test('after a burst, only the newest buffers within the limit are kept', () => {
  const pool = bufferPool(2 * LARGE.length);
  const burst = () => Array.from({ length: 5 }, () => pool.copy(LARGE));
  const first = burst();
  first.forEach(pool.release);
  const origins = burst().map(({ buffer }) => first.findIndex((one) => one.buffer === buffer));
  expect(origins).toEqual([4, 3, -1, -1, -1]);
});
