import fc from 'fast-check';
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { pairHash, rememberingPairHash } from '#proto/pair-hash.ts';

const DOMAIN = utf8('PAIR');
/** These hashes often collide in the cache, whose slot depends on the first two bytes of each hash. */
const hash = fc
  .array(fc.constantFrom(0, 1), { minLength: 32, maxLength: 32 })
  .map((bytes) => Uint8Array.from(bytes));

test('what is remembered of pairs is what hashing them gives, whichever came before', () => {
  const plain = pairHash(DOMAIN);
  fc.assert(
    fc.property(fc.array(fc.tuple(hash, hash), { maxLength: 60 }), (pairs) => {
      const remembering = rememberingPairHash(DOMAIN)(crypto);
      for (const [first, second] of [...pairs, ...pairs, ...pairs.toReversed()]) {
        expect(hex(remembering(first, second))).toBe(hex(plain(first, second, crypto)));
      }
    }),
    { seed: 20_261_219, numRuns: 60 },
  );
});

test('a pair that comes again is not hashed again, nor known under another hash function', () => {
  let count = 0;
  const counting = () => ({
    sha256: (bytes: Uint8Array) => {
      count++;
      return crypto.sha256(bytes);
    },
  });
  const remembering = rememberingPairHash(DOMAIN);
  const [left, right] = [new Uint8Array(32), new Uint8Array(32).fill(1)];
  const [one, other] = [remembering(counting()), remembering(counting())];
  for (const joined of [one, one, other, other]) joined(left, right);
  expect(count).toBe(2);
  one(right, left);
  expect(count).toBe(3);
});

test('what is no hash is not hashed, known or not', () => {
  const joined = rememberingPairHash(DOMAIN)(crypto);
  const zeros = new Uint8Array(32);
  joined(zeros, zeros);
  for (const wrong of [new Uint8Array(31), new Uint8Array(33), new Uint8Array(0)]) {
    expect(() => joined(wrong, zeros)).toThrow('not a pair of hashes');
    expect(() => joined(zeros, wrong)).toThrow('not a pair of hashes');
  }
});
