/**
 * Proves that a state value, usually a policy, was committed. A proof has two certified blocks of consecutive views (the anchor and
 * its successor) and a Merkle proof under the anchor's state root. It can be verified offline with the genesis file, so its sender
 * need not be trusted.
 *
 * It shows only that the value was in the state at the anchor's height. The reader must decide from that height and the expiry
 * whether the value is too old to apply.
 */
import { concat, concatLent, equal, utf8Lent } from './bytes.ts';
import { type CborValue, encodeCanonical } from './cbor.ts';
import {
  type AnchorProof,
  anchorShape,
  anchorToCbor,
  commits,
  encodeAnchor,
} from './consensus/anchor.ts';
import { type Trust, verifyQc } from './consensus/certificate.ts';
import { blockHash } from './consensus/header.ts';
import {
  decodeShape,
  hashBytes,
  mapped,
  nullable,
  octets,
  type Parse,
  text,
  tuple,
} from './consensus/shape.ts';
import {
  decodeProof,
  encodeProof,
  type MerkleProof,
  PROOF_BYTES_MAX,
  verifyProof,
} from './merkle.ts';
import { err, ok, type Result } from './result.ts';
import { decodeState, type PolicyState, policyKey } from './state.ts';

export type CommitProof = {
  readonly anchor: AnchorProof;
  readonly key: string;
  /** null: the key does not exist. */
  readonly value: Uint8Array | null;
  readonly merkle: MerkleProof;
};

/** The fields of a PolicyUpdateEvent that are checked against the proof. */
export type PolicyClaim = {
  readonly policyId: string;
  /** add, update and enable need an active policy; remove and disable its tombstone. */
  readonly action: string;
  readonly ruleData: Uint8Array;
};

export const COMMIT_PROOF_BYTES_MAX = 1024 * 1024;
const VALUE_BYTES_MAX = 768 * 1024;

/** CBOR [[header b0, QC b0, header b1, QC b1], key, value or null, Merkle proof bytes]. */
export const encodeCommitProof = (proof: CommitProof): Uint8Array =>
  encodeCanonical([
    anchorToCbor(proof.anchor),
    proof.key,
    proof.value,
    encodeProof(proof.merkle),
  ] satisfies CborValue);

const merkleShape: Parse<MerkleProof> = mapped(octets(1, PROOF_BYTES_MAX), (bytes) => {
  const proof = decodeProof(bytes);
  return proof.ok ? proof.value : undefined;
});

const commitProofShape: Parse<CommitProof> = mapped(
  tuple<[AnchorProof, string, Uint8Array | null, MerkleProof]>(
    anchorShape,
    text(512),
    nullable(octets(0, VALUE_BYTES_MAX)),
    merkleShape,
  ),
  ([anchor, key, value, merkle]) => ({ anchor, key, value, merkle }),
);

export const decodeCommitProof = (
  bytes: Uint8Array,
): Result<CommitProof, 'too-large' | 'malformed'> =>
  decodeShape(bytes, { bytesMax: COMMIT_PROOF_BYTES_MAX }, commitProofShape);

/** The part of a proof that follows the anchor: [key, value or null, Merkle proof]. */
const standingShape: Parse<Omit<CommitProof, 'anchor'>> = mapped(
  tuple<[string, Uint8Array | null, MerkleProof]>(
    text(512),
    nullable(octets(0, VALUE_BYTES_MAX)),
    merkleShape,
  ),
  ([key, value, merkle]) => ({ key, value, merkle }),
);

const ARRAY_OF_FOUR = 0x84;
const ARRAY_OF_THREE = 0x83;

/** The bytes with which every proof under this anchor begins. */
export const anchorHead = (anchor: AnchorProof): Uint8Array =>
  concat(Uint8Array.of(ARRAY_OF_FOUR), encodeAnchor(anchor));

/** Like `decodeCommitProof`, for bytes that are known to begin with the `head` of this anchor. */
export const decodeBehind = (
  bytes: Uint8Array,
  head: Uint8Array,
  anchor: AnchorProof,
): Result<CommitProof, 'too-large' | 'malformed'> => {
  if (bytes.length > COMMIT_PROOF_BYTES_MAX) return err('too-large');
  // The decoder copies what it keeps.
  const rest = concatLent(Uint8Array.of(ARRAY_OF_THREE), bytes.subarray(head.length));
  const decoded = decodeShape(rest, { bytesMax: COMMIT_PROOF_BYTES_MAX }, standingShape);
  return decoded.ok ? ok({ anchor, ...decoded.value }) : decoded;
};

/** The input of the checks. Without a claim, the policy checks pass. */
export type ProofSubject = {
  readonly proof: CommitProof;
  readonly trust: Trust;
  readonly claim?: PolicyClaim;
  /** Returns null if there is no claim or no value. Other checks handle those cases. */
  readonly policy: () => PolicyState | null;
};

export type ProofCheck = {
  /** Whether the check depends only on the two blocks, or on the proven value. */
  readonly of: 'anchor' | 'value';
  readonly name:
    | 'chain'
    | 'anchor-certificate'
    | 'next-certificate'
    | 'link'
    | 'consecutive-views'
    | 'anchor-quorum'
    | 'next-quorum'
    | 'merkle'
    | 'policy-key'
    | 'policy-exists'
    | 'policy-rule'
    | 'policy-status';
  readonly holds: (subject: ProofSubject) => boolean;
};

export type ProofFault = 'malformed' | 'too-large' | ProofCheck['name'];

const policyOf = (proof: CommitProof, claim?: PolicyClaim): PolicyState | null =>
  proof.value === null || claim === undefined ? null : decodeState(policyKey(''), proof.value);

/** The value is decoded once, when a check first needs it. By then the Merkle proof has been verified. */
const subjectOf = (proof: CommitProof, trust: Trust, claim?: PolicyClaim): ProofSubject => {
  let policy: PolicyState | null | undefined;
  return {
    ...{ proof, trust },
    ...(claim !== undefined && { claim }),
    policy: () => {
      if (policy === undefined) policy = policyOf(proof, claim);
      return policy;
    },
  };
};

const sameRule = (policy: PolicyState, claim: PolicyClaim | undefined): boolean =>
  claim === undefined || equal(utf8Lent(policy.rule), claim.ruleData);

const sameStatus = (policy: PolicyState, claim: PolicyClaim | undefined): boolean => {
  if (claim === undefined) return true;
  const ends = claim.action === 'remove' || claim.action === 'disable';
  return policy.status === (ends ? 'removed' : 'active');
};

/** The checks run in this order, and the first failure is reported. test/mutants/proof.test.ts shows that each is needed. */
export const PROOF_CHECKS: readonly ProofCheck[] = [
  {
    of: 'anchor',
    name: 'chain',
    holds: ({ proof: { anchor }, trust: { committee } }) =>
      [anchor.anchor, anchor.next].every(
        (header) => header.chainId === committee.chainId && header.epoch === committee.epoch,
      ),
  },
  {
    of: 'anchor',
    name: 'anchor-certificate',
    holds: ({ proof: { anchor }, trust }) =>
      anchor.anchorQc.blockHash === blockHash(anchor.anchor, trust.crypto) &&
      anchor.anchorQc.view === anchor.anchor.view,
  },
  {
    of: 'anchor',
    name: 'next-certificate',
    holds: ({ proof: { anchor }, trust }) =>
      anchor.nextQc.blockHash === blockHash(anchor.next, trust.crypto) &&
      anchor.nextQc.view === anchor.next.view,
  },
  {
    of: 'anchor',
    name: 'link',
    holds: ({ proof: { anchor }, trust }) =>
      anchor.next.parentHash === blockHash(anchor.anchor, trust.crypto) &&
      anchor.next.parentView === anchor.anchor.view &&
      anchor.next.height === anchor.anchor.height + 1,
  },
  {
    of: 'anchor',
    name: 'consecutive-views',
    holds: ({ proof: { anchor } }) => commits(anchor.anchor.view, anchor.next.view),
  },
  {
    of: 'anchor',
    name: 'anchor-quorum',
    holds: ({ proof, trust }) => verifyQc(proof.anchor.anchorQc, trust).ok,
  },
  {
    of: 'anchor',
    name: 'next-quorum',
    holds: ({ proof, trust }) => verifyQc(proof.anchor.nextQc, trust).ok,
  },
  {
    of: 'value',
    name: 'merkle',
    holds: ({ proof, trust: { crypto } }) =>
      verifyProof(
        hashBytes(proof.anchor.anchor.stateRoot),
        proof.key,
        proof.value,
        proof.merkle,
        crypto,
      ),
  },
  {
    of: 'value',
    name: 'policy-key',
    holds: ({ proof, claim }) => claim === undefined || proof.key === policyKey(claim.policyId),
  },
  {
    of: 'value',
    name: 'policy-exists',
    holds: ({ proof, claim }) => claim === undefined || proof.value !== null,
  },
  {
    of: 'value',
    name: 'policy-rule',
    holds: (subject) => {
      const policy = subject.policy();
      return policy === null || sameRule(policy, subject.claim);
    },
  },
  {
    of: 'value',
    name: 'policy-status',
    holds: (subject) => {
      const policy = subject.policy();
      return policy === null || sameStatus(policy, subject.claim);
    },
  },
];

/** A verified proof, with the height and time of the block whose state contains the value. */
export type Proven = {
  readonly proof: CommitProof;
  /** Height of the anchor: of two proofs of one policy the higher one is the newer. */
  readonly height: number;
  readonly timeMs: number;
  /** The claimed policy as stored in the state; null without a claim. */
  readonly policy: PolicyState | null;
};

/** Runs the checks in order and reports the first failure. */
export const checkProof = (
  proof: CommitProof,
  checks: readonly ProofCheck[],
  trust: Trust,
  claim?: PolicyClaim,
): Result<Proven, ProofFault> => {
  const subject = subjectOf(proof, trust, claim);
  for (const check of checks) if (!check.holds(subject)) return err(check.name);
  const { height, timeMs } = proof.anchor.anchor;
  return ok({ proof, height, timeMs, policy: subject.policy() });
};

/** The verifier never throws on received bytes. Mutation tests pass `checks` with one check left out. */
export const commitProofVerifier =
  (checks: readonly ProofCheck[] = PROOF_CHECKS) =>
  (bytes: Uint8Array, trust: Trust, claim?: PolicyClaim): Result<Proven, ProofFault> => {
    const decoded = decodeCommitProof(bytes);
    return decoded.ok ? checkProof(decoded.value, checks, trust, claim) : decoded;
  };

export const verifyCommitProof = commitProofVerifier();

/** The policy that a proof with a claim has proven. */
export const provenPolicy = ({ proof, policy }: Proven): PolicyState => {
  if (policy !== null) return policy;
  if (proof.value === null) throw new Error('a proof of absence holds no policy');
  return decodeState(policyKey(''), proof.value);
};
