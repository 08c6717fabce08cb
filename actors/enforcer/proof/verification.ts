/**
 * Verifies a PolicyUpdateEvent: a validator has signed it, and its proof shows that the chain committed the policy.
 * Only the genesis is trusted, not the bus, the database or any single validator. The result depends on nothing but
 * the bytes, so any thread can compute it. Whether the agent then enforces the policy is decided in
 * `guardrails/verdict.ts`. Each refusal has a code, which the acknowledgement carries.
 */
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

/** Plain data: it goes from thread to thread. `ruleHash` is the message's. */
export type VerifiedUpdate = CommittedPolicy & {
  readonly action: PolicyUpdateAction;
  /** undefined where the agreed text is no rule that this release knows. */
  readonly rule: PolicyRule | undefined;
  /** Which field of that text is not known or not right, and why; absent where it is a rule. */
  readonly problem?: string;
};

export type Refusal = {
  readonly policyId: string;
  readonly code: string;
  readonly reason: string;
  /** Hex; '' where not even the rule could be read. */
  readonly ruleHash: string;
  /** The incident that led to the policy, where the acknowledgement has to name it. */
  readonly anomaly?: string;
};

export const refusal = (
  policyId: string,
  code: string,
  reason: string,
  ruleHash = '',
): Result<never, Refusal> => err({ policyId, code, reason, ruleHash });

/** Bytes of the bus to what is proven of them. Never throws on received bytes. */
export type VerifyUpdate = (bytes: Uint8Array) => Result<VerifiedUpdate, Refusal>;

/** Blocks whose certificates are known by their bytes; some 1 KiB each. */
const ANCHORS_MAX = 64;

/** What the refusal of a message that is not believed can name; '' where not even that can be read. */
const claimedPolicy = (bytes: Uint8Array): string => {
  if (sizeProblem(bytes) !== undefined) return '';
  const { policyId } = policyUpdateWire.parse(bytes).message;
  return anId(policyId) === undefined ? policyId : '';
};

/** Whom to verify: a genesis, and the committee that it names. */
export type Chain = { readonly genesis: Genesis; readonly committee: Committee };

/** The one that remembers for this very chain. Beside any state: a memory of what was verified changes no outcome. */
export const verifierOf = oncePer(
  ({ genesis, committee }: Chain, crypto: Crypto): VerifyUpdate =>
    updateVerifier(genesis, committee, crypto),
);

/** Remembers which signatures and certificates were found good; of this genesis alone. */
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
      return refusal(id, `proof-${proven.error}`, 'the commit proof is invalid', ruleHash);
    }
    const { height, committedMs, expiresMs, anomaly, rule: text } = provenPolicy(proven.value);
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
      anchorHeight: proven.value.height,
      // Its certificate is proven to be that of the anchor's hash.
      anchorHash: proven.value.proof.anchor.anchorQc.blockHash,
    });
  };
};
