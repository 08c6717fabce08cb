import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  asHash,
  compare,
  concat,
  concatLent,
  equal,
  fromHex,
  fromUtf8,
  hex,
  i64be,
  isHex,
  u16be,
  u32be,
  utf8,
  utf8Bytes,
  utf8Lent,
} from '#proto/bytes.ts';
import { anyCharacter } from '#test/kit/any-character.ts';

const seed = 20_260_404;
const octets = fc.uint8Array({ maxLength: 40 });

test('hex and back is the identity, and agrees with Buffer', () => {
  fc.assert(
    fc.property(octets, (bytes) => {
      expect(hex(bytes)).toBe(Buffer.from(bytes).toString('hex'));
      expect(fromHex(hex(bytes).toUpperCase())).toEqual(bytes);
    }),
    { seed },
  );
  expect(['0', 'zz', '0x00', ' 00'].some(isHex)).toBe(false);
  for (const wrong of ['abc', 'zz', '0g', 'g0', '0x00', '0\u0130', 'ab\u2126a']) {
    expect(() => fromHex(wrong), wrong).toThrow('hexadecimal');
  }
});

test('text of any length and any characters, halves of pairs among them, is the UTF-8 that Buffer makes of it', () => {
  const unit = fc.oneof(
    fc.integer({ min: 0, max: 0x7f }),
    fc.integer({ min: 0, max: 0xffff }),
    fc.integer({ min: 0xd700, max: 0xe0ff }),
  );
  const text = fc.array(unit, { maxLength: 80 }).map((units) => String.fromCharCode(...units));
  fc.assert(
    fc.property(text, (given) => {
      const expected = new Uint8Array(Buffer.from(given, 'utf8'));
      expect(utf8(given)).toEqual(expected);
      expect(utf8Bytes(given)).toBe(expected.length);
    }),
    { seed, numRuns: 1000 },
  );
});

test('what utf8 gives stays as it was when it is asked again', () => {
  const [first, second] = [utf8('a'.repeat(20)), utf8('b'.repeat(20))];
  expect(fromUtf8(first)).toBe('a'.repeat(20));
  expect(fromUtf8(second)).toBe('b'.repeat(20));
});

test('order and equality agree with Buffer', () => {
  fc.assert(
    fc.property(octets, octets, (a, b) => {
      expect(Math.sign(compare(a, b))).toBe(Buffer.compare(a, b));
      expect(equal(a, b)).toBe(Buffer.compare(a, b) === 0);
      expect(concat(a, b)).toEqual(new Uint8Array(Buffer.concat([a, b])));
    }),
    { seed },
  );
});

test('what is lent is the same, however long, until the next is lent', () => {
  // Long arrays repeat a short one, because generating each byte would dominate the test's run time.
  const length = fc.nat(40_000);
  const part = fc
    .tuple(fc.uint8Array({ minLength: 1, maxLength: 50 }), length)
    .map(([unit, size]) => new Uint8Array(Buffer.alloc(size, unit)));
  const words = fc
    .tuple(fc.string({ minLength: 1, maxLength: 50, unit: anyCharacter }), length)
    .map(([unit, size]) => unit.repeat(Math.ceil(size / unit.length)).slice(0, size));
  fc.assert(
    fc.property(fc.array(part, { maxLength: 4 }), words, (some, text) => {
      expect(Buffer.compare(concatLent(...some), concat(...some))).toBe(0);
      expect(Buffer.compare(utf8Lent(text), Buffer.from(text, 'utf8'))).toBe(0);
    }),
    { seed, numRuns: 30, endOnFailure: true },
  );
  expect(utf8Lent('ab'.repeat(40_000))).toHaveLength(80_000);
});

test('integers are big-endian', () => {
  expect(hex(u16be(0x1234))).toBe('1234');
  expect(hex(u32be(0xfedcba98))).toBe('fedcba98');
  expect(hex(i64be(-2))).toBe('fffffffffffffffe');
  expect(hex(i64be(2 ** 53 - 1))).toBe('001fffffffffffff');
  expect(() => i64be(2 ** 53)).toThrow('safe');
});

test('text that is not UTF-8 is undefined, a hash has 32 bytes', () => {
  expect(fromUtf8(utf8('grün 🌱'))).toBe('grün 🌱');
  expect(fromUtf8(Uint8Array.of(0xc0, 0x80))).toBeUndefined();
  expect(asHash(new Uint8Array(32))).toHaveLength(32);
  expect(() => asHash(new Uint8Array(31))).toThrow('31');
});

test.each([511, 512, 513, 1_024, 300_001])('hex agrees with Buffer on %i bytes', (length) => {
  const bytes = Uint8Array.from({ length }, (_, k) => k % 251);
  expect(hex(bytes)).toBe(Buffer.from(bytes).toString('hex'));
});
