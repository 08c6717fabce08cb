/** Texts in lists and structs, compared with Node's own conversion. Durable mailboxes and other nodes read these bytes. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeNested, encodeNested } from '#native/lanes/nested.ts';
import { blob, list, str } from '#runtime/actor.ts';

const [texts, blobs] = [list(str), list(blob)];
const OPTIONS = { seed: 15, numRuns: 300 };
const unit = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 1 }),
  fc.constantFrom('a', 'ß', '\0', '\ufeff', '\ud83d', '\ude00'),
);
// The lists come out on both sides of the size up to which memory is reused.
const listsOf = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 12 });

test('a text is written as its UTF-8, also with half a surrogate pair (seed 15)', () => {
  const isUtf8 = fc.property(listsOf(fc.string({ unit, maxLength: 200 })), (given) => {
    const expected = given.map((text) => Buffer.from(text));
    expect(encodeNested('test', texts, given)).toEqual(encodeNested('test', blobs, expected));
  });
  fc.assert(isUtf8, OPTIONS);
});

test('any bytes are read as Node reads them, wherever they lie in their buffer (seed 15)', () => {
  const isRead = fc.property(listsOf(fc.uint8Array({ maxLength: 400 })), (given) => {
    const shifted = Uint8Array.of(7, ...encodeNested('test', blobs, given), 7).subarray(1, -1);
    const expected = given.map((bytes) => Buffer.from(bytes).toString());
    expect(decodeNested(texts, shifted)).toEqual(expected);
  });
  fc.assert(isRead, OPTIONS);
});

test('a Buffer may stand for a text', () => {
  const encoded = encodeNested('test', texts, [Buffer.from('Größe'), 'a']);
  expect(decodeNested(texts, encoded)).toEqual(['Größe', 'a']);
});
