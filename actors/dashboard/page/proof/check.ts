/**
 * Verifies in the browser that the committee agreed on a policy as it is displayed. It checks the signatures, the Merkle proof against
 * the signed root, and each displayed field.
 */
import { hex, utf8 } from '#proto/bytes.ts';
import { type ProofFault, provenPolicy, verifyCommitProof } from '#proto/commit-proof.ts';
import type { Crypto } from '#proto/crypto.ts';
import { configHash, type Genesis, genesisCommittee } from '#proto/genesis.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { type Scope, scopeOf, scopeText } from '#proto/policy-scope.ts';

/** What the page shows, and what the node gives to prove it. */
export type ShownPolicy = Scope & {
  readonly id: string;
  readonly action: string;
  readonly targets: readonly string[];
  readonly status: string;
  readonly anomaly: string;
  readonly offence: number;
  readonly committedMs: number;
  readonly expiresMs: number;
  readonly rule: string;
  readonly proof: { readonly commitProof: { readonly base64: string } };
};

export type Verdict =
  | {
      readonly kind: 'proven';
      /** The height and time of the block whose state root covers the policy. */
      readonly height: number;
      readonly atMs: number;
      /** The names of the signers. `validators` is the size of the committee. */
      readonly signers: readonly string[];
      readonly validators: number;
    }
  | { readonly kind: 'refuted'; readonly why: string };

const WHY: { readonly [F in ProofFault]: string } = {
  malformed: 'the proof is damaged',
  'too-large': 'the proof is larger than any can be',
  chain: 'it is about another chain',
  'anchor-certificate': 'the signatures are for another block',
  'next-certificate': 'the signatures of the next block are for another one',
  link: 'its two blocks do not follow each other',
  'consecutive-views': 'its two blocks are not from consecutive views, so neither is final',
  'anchor-quorum': 'too few validators signed, or a signature is false',
  'next-quorum': 'too few validators signed the next block, or a signature is false',
  merkle: 'the policy does not stand under the root that was signed',
  'policy-key': 'it is about another policy',
  'policy-exists': 'it proves that there is no such policy',
  'policy-rule': 'the committee agreed on another rule than the one shown',
  'policy-status': 'the committee says otherwise about whether it is in force',
};

const bytesOf = (base64: string): Uint8Array | undefined => {
  try {
    return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  } catch {
    return undefined;
  }
};

const FIELDS = ['action', 'status', 'anomaly', 'offence', 'committedMs', 'expiresMs'] as const;

export const hashOf = (genesis: Genesis, crypto: Crypto): string =>
  hex(configHash(genesis, crypto));

export const checkPolicy = (shown: ShownPolicy, genesis: Genesis, crypto: Crypto): Verdict => {
  const refuted = (why: string): Verdict => ({ kind: 'refuted', why });
  const bytes = bytesOf(shown.proof.commitProof.base64);
  if (bytes === undefined) return refuted(WHY.malformed);
  const committee = genesisCommittee(genesis, crypto);
  const action = shown.status === 'removed' ? 'remove' : 'add';
  const claim = { policyId: shown.id, action, ruleData: utf8(shown.rule) };
  const proven = verifyCommitProof(bytes, { committee, crypto }, claim);
  if (!proven.ok) return refuted(WHY[proven.error]);
  const policy = provenPolicy(proven.value);
  const other = FIELDS.find((field) => policy[field] !== shown[field]);
  if (other !== undefined) return refuted(`the committee agreed on another ${other}`);
  if (policy.targets.join() !== shown.targets.join()) {
    return refuted('the committee agreed on other targets');
  }
  const { target = {} } = JSON.parse(shown.rule) as Partial<PolicyRule>;
  if (scopeText(scopeOf(target)) !== scopeText(shown)) {
    return refuted('the committee agreed on another direction, or other ports or protocols');
  }
  const { proof, height, timeMs } = proven.value;
  const signed = new Set(proof.anchor.anchorQc.signatures.map(({ signer }) => signer));
  const signers = committee.validators.flatMap(({ id, name }) => (signed.has(id) ? name : []));
  return { kind: 'proven', height, atMs: timeMs, signers, validators: committee.validators.length };
};
