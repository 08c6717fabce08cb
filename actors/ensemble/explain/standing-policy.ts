/**
 * Finds the policy that already covers a repeated report. The chain records only that one exists, so it is looked up by its targets.
 */
import { z } from 'zod';
import { crypto } from '#native/crypto.ts';
import { checkAnomalyPayload } from '#proto/anomaly-payload.ts';
import { utf8 } from '#proto/bytes.ts';
import { canonicalJson } from '#proto/json.ts';
import { type PolicyRule, parsePolicyRule } from '#proto/policy.ts';
import { derivePolicy } from '#proto/policy-derivation.ts';
import { type KnownAnomaly, type KnownPolicy, policySchema } from './known.ts';

/** The limits on confidence and time do not affect a rule's action or target. */
export const ANY_TIME = { ttlLadderS: [1], minConfidencePpm: 0 };

/** The rule that the anomaly would have produced; undefined unless an active policy suppressed it. */
export const repeatedRule = ({ chain }: KnownAnomaly): PolicyRule | undefined => {
  if (chain?.suppressed !== 'active' || chain.payload === null) return undefined;
  const payload = checkAnomalyPayload(chain.payload);
  if (!payload.ok) return undefined;
  const rule = derivePolicy({ id: '', payload: payload.value }, ANY_TIME, 0, crypto);
  return rule.ok ? rule.value : undefined;
};

export const policyList = z.object({
  policies: z.array(
    policySchema.pick({ id: true, action: true, targets: true, active: true, expiresMs: true }),
  ),
});

/** An address has one policy for each flooded port, and each candidate costs an API request. */
const CANDIDATES_MAX = 16;

/** The ids of the listed policies that may match, active ones first. The API's search also returns longer addresses. */
export const candidatesFor = (
  rule: PolicyRule,
  reportedMs: number,
  { policies }: z.output<typeof policyList>,
): readonly string[] =>
  policies
    .filter(({ action, targets, expiresMs }) => {
      const isAlike = action === rule.action && targets.join() === rule.target.ips?.join();
      return isAlike && expiresMs > reportedMs;
    })
    .toSorted((a, b) => Number(b.active) - Number(a.active))
    .slice(0, CANDIDATES_MAX)
    .map(({ id }) => id);

/** Like the executor, this treats targets that differ only in direction as equal. */
const targetOf = ({ target: { direction: _, ...rest } }: PolicyRule): string => canonicalJson(rest);

/** For a removed policy, only the removal order is kept, which has no ports to compare. */
export const isOfRule = (rule: PolicyRule, policy: KnownPolicy): boolean => {
  if (policy.status === 'removed') return true;
  const own = parsePolicyRule(utf8(policy.rule));
  return own.ok && targetOf(own.value) === targetOf(rule);
};
