/** Names a policy's target in state keys. Two policies have the same target if this name is equal. */
import { hex, utf8 } from '#proto/bytes.ts';
import type { Crypto } from '#proto/crypto.ts';
import { canonicalJson } from '#proto/json.ts';
import { listedTargets, type PolicyRule } from '#proto/policy.ts';

const NAME_CHARACTERS_MAX = 96;
const HASH_DIGITS = 16;

/** Returns the target's addresses and networks, sorted, for display and for the target's name. */
export const targetsOf = (rule: Pick<PolicyRule, 'target'>): readonly string[] =>
  listedTargets(rule).sort();

/**
 * A short list of addresses is its own name. A target with other fields, or with a long list, is identified
 * by a hash. The direction is ignored, so that one address and action do not get two policies.
 */
export const targetText = (
  rule: Pick<PolicyRule, 'target'>,
  crypto: Pick<Crypto, 'sha256'>,
): string => {
  const { direction, ...target } = rule.target;
  const names = targetsOf(rule).join(',');
  const plain = Object.keys(target).every((field) => field === 'ips' || field === 'cidrs');
  if (plain && names.length <= NAME_CHARACTERS_MAX) return names;
  const hash = hex(crypto.sha256(utf8(canonicalJson(target)))).slice(0, HASH_DIGITS);
  return names.length <= NAME_CHARACTERS_MAX ? `${names}#${hash}` : `#${hash}`;
};
