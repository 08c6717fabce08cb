/**
 * One signature for many control messages of one kind that are signed together. Ed25519 signs the root of the Merkle
 * tree of their signing bytes. Each message carries that signature and the path from itself to the root, so
 * that it can be verified on its own. The first message of a batch costs a signature verification, and each further one
 * costs only a few hashes.
 *
 *   batch_signature = signature (64) || message count (4, big-endian) || index of this message (4)
 *                     || sibling hashes from the leaf up to the root (32 each)
 *   signed          = "control.batch.v1" || domain of the kind || message count (4) || root (32)
 */
import { concat, equal, u32be, utf8 } from '../bytes.ts';
import type { Crypto, Sign } from '../crypto.ts';
import { listPaths, rootAlong } from '../merkle-list.ts';
import { oncePer } from '../once-per.ts';
import type { Rule } from './structure.ts';

export const BATCH_DOMAIN = 'control.batch.v1';
/** Larger batches are rejected, so a path has at most twelve siblings. */
export const BATCH_MESSAGES_MAX = 4096;
const SIBLINGS_MAX = Math.log2(BATCH_MESSAGES_MAX);
const SIGNATURE_BYTES = 64;
const HEAD_BYTES = SIGNATURE_BYTES + 8;
const SIBLING_BYTES = 32;
const BYTES_MAX = HEAD_BYTES + SIBLINGS_MAX * SIBLING_BYTES;
/** How many verified batches are cached. Few are needed, because the messages of a batch arrive consecutively. */
const KNOWN_MAX = 64;

/** A batch signature must be either empty or of a valid length. */
export const aBatchSignature: Rule<Uint8Array> = ({ length }) => {
  if (length === 0) return undefined;
  const isWhole = length >= HEAD_BYTES && (length - HEAD_BYTES) % SIBLING_BYTES === 0;
  return isWhole && length <= BYTES_MAX ? undefined : `has ${length} bytes, which are none`;
};

const statement = (domain: string, count: number, root: Uint8Array): Uint8Array =>
  concat(utf8(BATCH_DOMAIN), utf8(domain), u32be(count), root);

/**
 * Returns the `batch_signature` of each message, in order. `domain` is the domain separator of their kind. `hashes` holds the
 * SHA-256 of each message's signing bytes, for 1 to BATCH_MESSAGES_MAX messages.
 */
export const signBatch = (
  domain: string,
  hashes: readonly Uint8Array[],
  sign: Sign,
  crypto: Crypto,
): readonly Uint8Array[] => {
  const count = hashes.length;
  if (count < 1 || count > BATCH_MESSAGES_MAX) throw new Error(`a batch of ${count} messages`);
  const { root, paths } = listPaths(hashes, crypto);
  const signature = sign(statement(domain, count, root));
  // All results share one buffer, because allocating one for each would cost more than filling it.
  const block = new Uint8Array(count * BYTES_MAX);
  const numbers = new DataView(block.buffer);
  return paths.map((path, index) => {
    const start = index * BYTES_MAX;
    block.set(signature, start);
    numbers.setUint32(start + SIGNATURE_BYTES, count);
    numbers.setUint32(start + SIGNATURE_BYTES + 4, index);
    let end = start + HEAD_BYTES;
    for (const sibling of path) {
      block.set(sibling, end);
      end += SIBLING_BYTES;
    }
    return block.subarray(start, end);
  });
};

/** What was signed, and by whom. */
type Signed = {
  readonly publicKey: Uint8Array;
  readonly signature: Uint8Array;
  readonly domain: string;
  readonly count: number;
  readonly root: Uint8Array;
};

const isSame = (a: Signed, b: Signed): boolean =>
  equal(a.signature, b.signature) &&
  equal(a.root, b.root) &&
  equal(a.publicKey, b.publicKey) &&
  a.domain === b.domain &&
  a.count === b.count;

/** Verifies Ed25519 and caches valid signatures. All inputs are compared exactly, so the cache never changes a result. */
const rememberingVerify = oncePer((crypto: Crypto) => {
  /** The most recently used batch comes first. */
  const known: Signed[] = [];
  return (one: Signed): boolean => {
    const at = known.findIndex((before) => isSame(before, one));
    if (at > 0) known.unshift(...known.splice(at, 1));
    if (at >= 0) return true;
    const { publicKey, signature, domain, count, root } = one;
    if (!crypto.verify(publicKey, statement(domain, count, root), signature)) return false;
    // The received bytes are copied, because they are valid only during the current step.
    known.unshift({ ...one, publicKey: publicKey.slice(), signature: signature.slice() });
    if (known.length > KNOWN_MAX) known.pop();
    return true;
  };
});

/** Whether the key has signed a batch of this domain that contains `hash` at the index given in `bytes`. */
export const verifyInBatch = (
  bytes: Uint8Array,
  domain: string,
  hash: Uint8Array,
  publicKey: Uint8Array,
  crypto: Crypto,
): boolean => {
  if (bytes.length === 0 || aBatchSignature(bytes) !== undefined) return false;
  const head = new DataView(bytes.buffer, bytes.byteOffset, HEAD_BYTES);
  const count = head.getUint32(SIGNATURE_BYTES);
  const index = head.getUint32(SIGNATURE_BYTES + 4);
  if (count > BATCH_MESSAGES_MAX) return false;
  const root = rootAlong(hash, { index, count }, bytes.subarray(HEAD_BYTES), crypto);
  if (root === undefined) return false;
  const signature = bytes.subarray(0, SIGNATURE_BYTES);
  return rememberingVerify(crypto)({ publicKey, signature, domain, count, root });
};
