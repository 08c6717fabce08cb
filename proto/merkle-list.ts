/** Computes the Merkle root of an ordered list, and the inclusion path of each item. */
import { concat, HASH_BYTES, utf8 } from './bytes.ts';
import { EMPTY_ROOT, type Hasher, pairHash, rememberingPairHash } from './pair-hash.ts';

const LIST_LEAF_DOMAIN = utf8('LIST_LEAF_V1');
const LIST_NODE_DOMAIN = utf8('LIST_NODE_V1');

/** Returns the index at which a list is split: the largest power of two below `count`. `count` must be at least 2. */
const splitOf = (count: number): number => {
  let half = 1;
  while (half * 2 < count) half *= 2;
  return half;
};

const itemHash = (item: Uint8Array, crypto: Hasher): Uint8Array =>
  crypto.sha256(concat(LIST_LEAF_DOMAIN, item));
const joinedHash = pairHash(LIST_NODE_DOMAIN);
const joinedHashes = rememberingPairHash(LIST_NODE_DOMAIN);

/**
 * Computes the root of an ordered list (RFC 6962, section 2.1, with our own domain separators). Splitting at the largest power of
 * two ensures that repeating the last item changes the root. The root of the empty list is 32 zero bytes.
 */
export const listRoot = (hashes: readonly Uint8Array[], crypto: Hasher): Uint8Array => {
  const first = hashes[0];
  if (first === undefined) return EMPTY_ROOT;
  if (hashes.length === 1) return itemHash(first, crypto);
  const half = splitOf(hashes.length);
  const left = listRoot(hashes.slice(0, half), crypto);
  const right = listRoot(hashes.slice(half), crypto);
  return joinedHash(left, right, crypto);
};

/** Returns the `listRoot` and, for each item, the sibling hashes from its leaf up to the root. */
export const listPaths = (
  hashes: readonly Uint8Array[],
  crypto: Hasher,
): { readonly root: Uint8Array; readonly paths: readonly (readonly Uint8Array[])[] } => {
  const paths = hashes.map((): Uint8Array[] => []);
  const rootWithin = (from: number, to: number): Uint8Array => {
    if (to - from === 1) return itemHash(hashes[from]!, crypto);
    const middle = from + splitOf(to - from);
    const left = rootWithin(from, middle);
    const right = rootWithin(middle, to);
    for (let k = from; k < to; k++) paths[k]!.push(k < middle ? right : left);
    return joinedHash(left, right, crypto);
  };
  return { root: hashes.length === 0 ? EMPTY_ROOT : rootWithin(0, hashes.length), paths };
};

/**
 * Computes the root from an item, its index among `count` items and the concatenated hashes of its path from `listPaths` (RFC 9162,
 * section 2.1.3.2). Returns undefined if the index or the path length is impossible for such a list.
 */
export const rootAlong = (
  hash: Uint8Array,
  { index, count }: { readonly index: number; readonly count: number },
  path: Uint8Array,
  crypto: Hasher,
): Uint8Array | undefined => {
  if (index >= count || path.length % HASH_BYTES !== 0) return undefined;
  const joined = joinedHashes(crypto);
  let at = index;
  let last = count - 1;
  let root = itemHash(hash, crypto);
  for (let start = 0; start < path.length; start += HASH_BYTES) {
    if (last === 0) return undefined;
    const sibling = path.subarray(start, start + HASH_BYTES);
    if (at % 2 === 1 || at === last) {
      root = joined(sibling, root);
      // A last node without a sibling moves up to the level where it has one.
      while (at % 2 === 0) {
        at /= 2;
        last = Math.floor(last / 2);
      }
    } else root = joined(root, sibling);
    at = Math.floor(at / 2);
    last = Math.floor(last / 2);
  }
  return last === 0 ? root : undefined;
};
