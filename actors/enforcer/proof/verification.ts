/**
 * Verifies a PolicyUpdateEvent: a validator has signed it, and its proof shows that the chain committed the policy.
 * Only the genesis is trusted, not the bus, the database or any single validator. The result depends on nothing but
 * the bytes, so any thread can compute it. Whether the agent then enforces the policy is decided in
 * `guardrails/verdict.ts`. Each refusal has a code, which the acknowledgement carries.
 */

import { INVALID_PROOF } from '#proto/ack-codes.ts';
import { hex, utf8Lent } from '#proto/bytes.ts';
import { provenPolicy } from '#proto/commit-proof.ts';
import type { Committee } from '#proto/consensus/committee.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { Genesis } from '#proto/genesis.ts';
import { rememberingReader } from '#proto/known-anchors.ts';
import { oncePer } from '#proto/once-per.ts';
import { type PolicyRule, parsePolicyRule } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { roleBook, rolesBy } from '#proto/roles.ts';
import { sizeProblem } from '#proto/wire/codec.ts';
import { verifyControl } from '#proto/wire/control.ts';
import { type PolicyUpdateAction, policyUpdateWire } from '#proto/wire/policy-update.ts';
import { anId } from '#proto/wire/structure.ts';
import type { CommittedPolicy } from '../policies/registry.ts';
import { withSignatureCache } from './signature-cache.ts';

/** This is plain data, so that it can pass between threads. `ruleHash` is taken from the message. */
export type VerifiedUpdate = CommittedPolicy & {
  readonly action: PolicyUpdateAction;
  /** undefined if this release cannot parse the committed text as a rule. */
  readonly rule: PolicyRule | undefined;
  /** Which field of the committed text is unknown or invalid, and why. Absent if the rule is valid. */
  readonly problem?: string;
};

export type Refusal = {
  readonly policyId: string;
  readonly code: string;
  readonly reason: string;
  /** In hex; '' if the message was refused before its rule was read. */
  readonly ruleHash: string;
  /** The incident that led to the policy, where the acknowledgement has to name it. */
  readonly anomaly?: string;
  /** Tells this refusal from others of the same id and code, so that its acknowledgement is not taken for a repeated one. */
  readonly occasion?: string;
};

export const refusal = (
  policyId: string,
  code: string,
  reason: string,
  ruleHash = '',
): Result<never, Refusal> => err({ policyId, code, reason, ruleHash });

/** Verifies the bytes of a bus record and returns the update that they prove. It never throws, whatever the bytes are. */
export type VerifyUpdate = (bytes: Uint8Array) => Result<VerifiedUpdate, Refusal>;

/** The number of anchor blocks whose verified certificates are cached by their bytes, at about 1 KiB each. */
const ANCHORS_MAX = 64;

/** The policy id that an unverified message claims, for use in its refusal; '' if the id cannot be read. */
const claimedPolicy = (bytes: Uint8Array): string => {
  if (sizeProblem(bytes) !== undefined) return '';
  const { policyId } = policyUpdateWire.parse(bytes).message;
  return anId(policyId) === undefined ? policyId : '';
};

/** The chain against which updates are verified: a genesis and the committee that it names. */
export type Chain = { readonly genesis: Genesis; readonly committee: Committee };

/** Returns the caching verifier for this chain. It is kept outside the actor's state, because its cache changes no outcome. */
export const verifierOf = oncePer(
  ({ genesis, committee }: Chain, crypto: Crypto): VerifyUpdate =>
    updateVerifier(genesis, committee, crypto),
);

/** Creates a verifier for one genesis. It caches the signatures and certificates that it found valid. */
export const updateVerifier = (
  genesis: Genesis,
  committee: Committee,
  crypto: Crypto,
): VerifyUpdate => {
  const roleOf = rolesBy(roleBook(genesis));
  const proofs = rememberingReader({ committee, crypto: withSignatureCache(crypto) }, ANCHORS_MAX);
  return (bytes) => {
    const verified = verifyControl('policy-update', bytes, { crypto, roleOf });
    if (!verified.ok) {
      const { code, detail } = verified.error;
      return refusal(claimedPolicy(bytes), code, detail);
    }
    const event = verified.value;
    const { policyId: id, action } = event;
    const ruleHash = hex(event.ruleHash);
    const proven = proofs(event.commitProof, event);
    if (!proven.ok) {
      return refusal(id, `proof-${proven.error}`, INVALID_PROOF, ruleHash);
    }
    const policy = provenPolicy(proven.value);
    const { height, committedMs, expiresMs, anomaly, rule: text } = policy;
    const rule = parsePolicyRule(utf8Lent(text));
    return ok({
      id,
      action,
      ruleHash,
      height,
      committedMs,
      expiresMs,
      anomaly,
      rule: rule.ok ? rule.value : undefined,
      ...(rule.ok ? {} : { problem: `${rule.error.field || 'rule'}: ${rule.error.reason}` }),
      ...(policy.status === 'removed' && { removedAction: policy.action }),
      anchorHeight: proven.value.height,
      // The proof has shown that the block hash in this certificate is the hash of the anchor.
      anchorHash: proven.value.proof.anchor.anchorQc.blockHash,
    });
  };
};
