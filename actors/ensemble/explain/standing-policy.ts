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

/** The limits on confidence and time change nothing of what a rule names. */
export const ANY_TIME = { ttlLadderS: [1], minConfidencePpm: 0 };

/** The rule that would have come of the anomaly; undefined unless a policy in force kept it from the chain. */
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

/** One address has a policy for each of its ports that is flooded. Each is one more question. */
const CANDIDATES_MAX = 16;

/** Ids of the listed policies that may be the one, those in force first. A search also finds longer addresses. */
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

/** The executor, too, takes targets that differ only in their direction for one. */
const targetOf = ({ target: { direction: _, ...rest } }: PolicyRule): string => canonicalJson(rest);

/** Of a policy that was taken back only the order to do so is kept, which has no ports to compare. */
export const isOfRule = (rule: PolicyRule, policy: KnownPolicy): boolean => {
  if (policy.status === 'removed') return true;
  const own = parsePolicyRule(utf8(policy.rule));
  return own.ok && targetOf(own.value) === targetOf(rule);
};
