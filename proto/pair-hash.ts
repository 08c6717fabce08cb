/** Hashes a Merkle node: SHA-256 of a domain separator and two hashes. */
import type { Crypto } from './crypto.ts';
import { oncePer } from './once-per.ts';

export type Hasher = Pick<Crypto, 'sha256'>;

const HASH_BYTES = 32;
/** The root of a tree without leaves. */
export const EMPTY_ROOT = new Uint8Array(HASH_BYTES);
const PAIR_BYTES = 2 * HASH_BYTES;
/** The number of cache slots, a power of two. Each holds 96 bytes. */
const PLACES = 4096;

/** The returned function reuses one private input buffer. */
export const pairHash = (domain: Uint8Array) => {
  const input = new Uint8Array(domain.length + PAIR_BYTES);
  input.set(domain);
  return (first: Uint8Array, second: Uint8Array, crypto: Hasher): Uint8Array => {
    if (first.length !== HASH_BYTES || second.length !== HASH_BYTES) {
      throw new Error('not a pair of hashes');
    }
    input.set(first, domain.length);
    input.set(second, domain.length + HASH_BYTES);
    return crypto.sha256(input);
  };
};

/**
 * Like `pairHash`, with a cache for Merkle paths: neighbouring paths merge, so most pairs recur. Each slot keeps its latest pair and
 * that pair's hash. Comparing all bytes of a pair takes a tenth of the time of hashing it. The returned hash belongs to the cache
 * and must not be modified.
 */
export const rememberingPairHash = (domain: Uint8Array) => {
  const hash = pairHash(domain);
  return oncePer((crypto: Hasher) => {
    const pairs = new Uint8Array(PLACES * PAIR_BYTES);
    const hashes: (Uint8Array | undefined)[] = new Array(PLACES).fill(undefined);
    return (first: Uint8Array, second: Uint8Array): Uint8Array => {
      const place = ((first[0]! ^ second[1]!) | ((first[1]! ^ second[0]!) << 8)) & (PLACES - 1);
      const start = place * PAIR_BYTES;
      const known = hashes[place];
      if (known !== undefined && isAt(pairs, start, first, second)) return known;
      const fresh = hash(first, second, crypto);
      pairs.set(first, start);
      pairs.set(second, start + HASH_BYTES);
      hashes[place] = fresh;
      return fresh;
    };
  });
};

const isAt = (pairs: Uint8Array, start: number, first: Uint8Array, second: Uint8Array): boolean => {
  for (let k = 0; k < HASH_BYTES; k++) {
    if (pairs[start + k] !== first[k] || pairs[start + HASH_BYTES + k] !== second[k]) return false;
  }
  return first.length === HASH_BYTES && second.length === HASH_BYTES;
};
