/**
 * The state under a Merkle root: a sparse binary tree over SHA-256(key), in which a subtree with one leaf is that leaf
 * (Jellyfish Merkle tree, Gao, Hu, Wu 2021, with radix 2). The root depends on the set of keys and values alone.
 * proto/merkle-tree.ts holds such trees; here are their proofs.
 *
 *   leaf = SHA-256("STATE_LEAF_V1" || SHA-256(key) || SHA-256(value))
 *   node = SHA-256("STATE_NODE_V1" || left || right)          empty = 32 zero bytes
 */
import { equal, utf8 } from './bytes.ts';
import { decodeCanonical, encodeCanonical } from './cbor.ts';
import { EMPTY_ROOT, type Hasher, pairHash, rememberingPairHash } from './pair-hash.ts';
import { err, ok, type Result } from './result.ts';

/** A write (value) or a removal (null) of a key. Keys are 1..512 bytes of UTF-8. */
export type Change = readonly [key: string, value: Uint8Array | null];

/**
 * The siblings from the root downwards (an empty subtree is an empty array), and, for a proof of absence, the other
 * leaf that stands in the key's place.
 */
export type MerkleProof = {
  readonly siblings: readonly Uint8Array[];
  readonly other: { readonly path: Uint8Array; readonly valueHash: Uint8Array } | null;
};

export const LEAF_DOMAIN = utf8('STATE_LEAF_V1');
export const NODE_DOMAIN = utf8('STATE_NODE_V1');
export const DEPTH_MAX = 256;
export const PROOF_BYTES_MAX = 64 * 1024;

/** Returns the bit of a path at `depth`, counted from the most significant bit. */
const bitOf = (path: Uint8Array, depth: number): number =>
  ((path[depth >> 3] ?? 0) >> (7 - (depth & 7))) & 1;

const leafHash = pairHash(LEAF_DOMAIN);
const nodeHashes = rememberingPairHash(NODE_DOMAIN);

const sharePrefix = (a: Uint8Array, b: Uint8Array, bits: number): boolean => {
  for (let depth = 0; depth < bits; depth++) if (bitOf(a, depth) !== bitOf(b, depth)) return false;
  return true;
};

/** Whether `root` is the root of a state in which `key` has `value` (null: does not exist). */
export const verifyProof = (
  root: Uint8Array,
  key: string,
  value: Uint8Array | null,
  proof: MerkleProof,
  crypto: Hasher,
): boolean => {
  const { siblings, other } = proof;
  if (siblings.length > DEPTH_MAX || root.length !== 32) return false;
  const path = crypto.sha256(utf8(key));
  let hash: Uint8Array = EMPTY_ROOT;
  if (value !== null) {
    if (other !== null) return false;
    hash = leafHash(path, crypto.sha256(value), crypto);
  } else if (other !== null) {
    if (other.path.length !== 32 || other.valueHash.length !== 32) return false;
    if (equal(other.path, path)) return false;
    if (!sharePrefix(other.path, path, siblings.length)) return false;
    hash = leafHash(other.path, other.valueHash, crypto);
  }
  const joined = nodeHashes(crypto);
  for (let depth = siblings.length - 1; depth >= 0; depth--) {
    const given = siblings[depth] as Uint8Array;
    if (given.length !== 0 && given.length !== 32) return false;
    const sibling = given.length === 0 ? EMPTY_ROOT : given;
    hash = bitOf(path, depth) === 0 ? joined(hash, sibling) : joined(sibling, hash);
  }
  return equal(hash, root);
};

/** CBOR [[sibling...], [] or [path, valueHash]]. */
export const encodeProof = (proof: MerkleProof): Uint8Array =>
  encodeCanonical([
    [...proof.siblings],
    proof.other === null ? [] : [proof.other.path, proof.other.valueHash],
  ]);

const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

export const decodeProof = (bytes: Uint8Array): Result<MerkleProof, 'malformed'> => {
  const decoded = decodeCanonical(bytes, { bytesMax: PROOF_BYTES_MAX });
  if (!decoded.ok || !Array.isArray(decoded.value)) return err('malformed');
  const [siblings, other, ...rest] = decoded.value as unknown[];
  if (!Array.isArray(siblings) || !Array.isArray(other) || rest.length > 0) return err('malformed');
  if (siblings.length > DEPTH_MAX || !siblings.every(isBytes)) return err('malformed');
  if (other.length === 0) return ok({ siblings, other: null });
  const [path, valueHash] = other as unknown[];
  if (other.length !== 2 || !isBytes(path) || !isBytes(valueHash)) return err('malformed');
  return ok({ siblings, other: { path, valueHash } });
};
