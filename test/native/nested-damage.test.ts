/** Lists and structs come from other nodes and from disks, so their bytes may be cut off or claim too much. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Field, LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { decodeNested, encodeNested } from '#native/lanes/nested.ts';
import { blob, bytes, list, optional, str, u32 } from '#runtime/actor.ts';

test.each<[string, Field<unknown>, fc.Arbitrary<unknown>]>([
  ['texts', str, fc.string({ maxLength: 400, size: 'max' })],
  ['blobs', blob, fc.uint8Array({ maxLength: 400, size: 'max' })],
  ['digests', bytes(32), fc.uint8Array({ minLength: 32, maxLength: 32 })],
  ['numbers', u32, fc.nat()],
  ['optional numbers', optional(u32), fc.option(fc.nat())],
])('a list of %s that is cut off is refused (seed 15)', (_, item, value) => {
  const items = list(item);
  const isRefused = fc.property(fc.array(value, { maxLength: 12 }), fc.nat(), (given, cut) => {
    const encoded = encodeNested('test', items, given);
    const part = encoded.subarray(0, cut % encoded.length);
    expect(() => decodeNested(items, part)).toThrow(RangeError);
  });
  fc.assert(isRefused, { seed: 15, numRuns: 200 });
});

test('a list that is longer than any sender may write is refused', () => {
  const zeros = (count: number) => {
    const encoded = Buffer.alloc(4 + 4 * count);
    encoded.writeUInt32LE(count);
    return encoded;
  };
  expect(decodeNested(list(u32), zeros(LIST_ITEMS_MAX))).toHaveLength(LIST_ITEMS_MAX);
  expect(() => decodeNested(list(u32), zeros(LIST_ITEMS_MAX + 1))).toThrow(
    '4097 items, limit 4096',
  );
});
