/** Small nested values are written and read in memory that is reused, which must never show. */
import { expect, test } from 'vitest';
import { decodeNested, encodeNested } from '#native/lanes/nested.ts';
import { blob, bytes, f64, list, optional, str, struct } from '#runtime/actor.ts';

const field = struct({ data: blob, id: bytes(2), names: list(str), score: optional(f64) });
const filled = (size: number, n: number) => ({
  ...{ data: new Uint8Array(size).fill(n), id: Uint8Array.of(n, n) },
  ...{ names: [`${n}`], score: n },
});

// With 1,000 bytes of data the value just fills the reused memory.
test.each([0, 999, 1000, 1001])('values with %i bytes of data stay apart', (size) => {
  const values = [filled(size, 1), filled(size, 2)];
  const encoded = values.map((value) => encodeNested('test', field, value));
  expect(encoded.map(({ buffer }) => buffer.byteLength)).toEqual([size + 24, size + 24]);
  expect(encoded.map((one) => decodeNested(field, one))).toEqual(values);
});

test('a value that is cut off is not completed from the one that was read before', () => {
  const whole = encodeNested('test', field, filled(5, 1));
  for (let length = 0; length < whole.length; length++) {
    decodeNested(field, whole);
    expect(() => decodeNested(field, whole.subarray(0, length))).toThrow(RangeError);
  }
});

test('a blob without a length is refused, and does not spoil later values', () => {
  const wrong = { ...filled(5, 1), data: new ArrayBuffer(5) };
  expect(() => encodeNested('test', field, wrong)).toThrow(RangeError);
  expect(decodeNested(field, encodeNested('test', field, filled(5, 2)))).toEqual(filled(5, 2));
});
