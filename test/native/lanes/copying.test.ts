/** `copyInto` must do what `set` does. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyInto } from '#native/lanes/copying.ts';

const SIZE = 4096;
const pattern = Uint8Array.from({ length: SIZE }, (_, k) => (k * 31 + (k >> 8)) & 0xff);
const sharedOf = (bytes: Uint8Array): Uint8Array => {
  const memory = new Uint8Array(new SharedArrayBuffer(bytes.length));
  memory.set(bytes);
  return memory;
};

test('it copies any length between any offsets, and touches nothing else (seed 15)', () => {
  const forms = fc.constantFrom<(bytes: Uint8Array) => ArrayLike<number>>(
    (bytes) => bytes,
    sharedOf,
    (bytes) => Buffer.from(bytes),
    (bytes) => [...bytes],
    (bytes) => new Int8Array(bytes),
  );
  const isSame = fc.property(fc.nat(17), fc.nat(17), fc.nat(3000), forms, (from, at, n, form) => {
    const source = form(pattern.subarray(from, from + n));
    const [target, expected] = [sharedOf(pattern).subarray(3), pattern.slice(3)];
    copyInto(target, source as Uint8Array, at);
    expected.set(source, at);
    expect(Buffer.compare(target, expected)).toBe(0);
  });
  fc.assert(isSame, { seed: 15, numRuns: 500 });
});

test('a source that does not fit is refused', () => {
  expect(() => copyInto(sharedOf(pattern), pattern, 1)).toThrow(RangeError);
});
