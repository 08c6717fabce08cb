/**
 * The safety rules for enforcement that every validator checks (docs/firewalls.md). They decide whether an operator's policy may be
 * included in a block, and whether an anomaly leads to a policy. A rule's own guardrails are checked here if the replicated state
 * suffices. Each agent checks the rate limits, cooldown and canary scope (actors/enforcer/guardrails/admission-limits.ts,
 * verdict.ts).
 */
import {
  type Cidr,
  familyOf,
  formatCidr,
  holdsAllV4,
  hostCidr,
  overlaps,
  parseCidr,
  parseIp,
} from './ip.ts';
import { oncePer } from './once-per.ts';
import type { PolicyRule } from './policy-rule.ts';
import { err, ok, type Result } from './result.ts';

export type GuardrailParameters = {
  /** Seconds, ascending; the last is the longest TTL of any policy. */
  readonly ttlLadderS: readonly number[];
  /** The shortest prefix that a policy may name. */
  readonly maxPrefixV4: number;
  readonly maxPrefixV6: number;
  readonly activePoliciesMax: number;
  readonly policiesPerMinuteMax: number;
};

export type GuardrailLimits = GuardrailParameters & { readonly neverBlock: readonly Cidr[] };

/** Throws on a never-block entry that is neither a network nor an address: genesis was checked before. */
export const guardrailLimits = (
  parameters: GuardrailParameters,
  neverBlock: readonly string[],
): GuardrailLimits => ({ ...parameters, neverBlock: neverBlock.map(knownNetwork) });

/** The facts that the guardrails need besides the rule. */
export type GuardrailSituation = {
  /** The number of policies already in force. */
  readonly activePolicies: number;
  /** The number of new policies within the last minute of header time. */
  readonly policiesLastMinute: number;
  /** The evidence lets an attacker choose the address; false where a person decided. */
  readonly spoofable: boolean;
  /** Networks that operators have allowed; absent if they are checked elsewhere. */
  readonly allowed?: readonly Cidr[];
};

export type GuardrailCode =
  | 'never-block'
  | 'prefix-too-wide'
  | 'ttl'
  | 'too-many-targets'
  | 'too-many-active'
  | 'too-many-a-minute'
  | 'spoofable'
  | 'allowed'
  | 'allowlisted';

export type GuardrailError = { readonly code: GuardrailCode; readonly reason: string };

/**
 * A removal always passes, because undoing a block harms nobody. An allow has the same limits on prefix length and TTL as a block,
 * but is exempt from the limits on the number of policies.
 */
export const checkGuardrails = (
  rule: PolicyRule,
  limits: GuardrailLimits,
  situation: GuardrailSituation,
): Result<PolicyRule, GuardrailError> => {
  if (rule.action === 'remove') return ok(rule);
  const problem =
    rule.action === 'allow'
      ? allowProblem(rule, limits)
      : (spoofingProblem(rule, situation) ??
        ttlProblem(rule, limits) ??
        targetProblem(rule, limits, situation) ??
        countProblem(rule, limits, situation));
  return problem === undefined ? ok(rule) : err(problem);
};

type Networked = { readonly [F in 'ips' | 'cidrs']?: readonly string[] | undefined };

/** Returns the targets as networks, including single hosts. It is memoised, because rules are immutable and checked often. */
export const targetNetworks = oncePer(({ ips = [], cidrs = [] }: Networked): readonly Cidr[] => [
  ...ips.map(knownHost),
  ...cidrs.map(knownCidr),
]);

const spoofingProblem = (rule: PolicyRule, { spoofable }: GuardrailSituation) =>
  spoofable && (rule.action === 'drop' || rule.action === 'reject')
    ? broken('spoofable', `${rule.action} on evidence whose source address can be forged`)
    : undefined;

const ttlProblem = (rule: PolicyRule, limits: GuardrailLimits) => {
  const longest = Math.max(...limits.ttlLadderS);
  const ttl = rule.guardrails.ttl_seconds;
  return ttl > 0 && ttl <= longest ? undefined : broken('ttl', `${ttl} s is not 1..${longest} s`);
};

const widthProblem = (network: Cidr, rule: PolicyRule, limits: GuardrailLimits) => {
  const shortest = shortestPrefix(network, rule, limits);
  return familyOf(network).prefix < shortest || holdsAllV4(network)
    ? broken('prefix-too-wide', `${formatCidr(network)} is wider than /${shortest}`)
    : undefined;
};

const allowProblem = (rule: PolicyRule, limits: GuardrailLimits): GuardrailError | undefined => {
  const wide = targetNetworks(rule.target).map((network) => widthProblem(network, rule, limits));
  return ttlProblem(rule, limits) ?? wide.find((problem) => problem !== undefined);
};

/** Returns the code of the first list that overlaps the network, and the reason. */
export const touched = <Code extends string>(
  network: Cidr,
  lists: readonly (readonly [code: Code, networks: readonly Cidr[]])[],
): { readonly code: Code; readonly reason: string } | undefined => {
  for (const [code, networks] of lists) {
    const one = networks.find((entry) => overlaps(entry, network));
    if (one !== undefined) {
      return { code, reason: `${formatCidr(network)} touches ${formatCidr(one)}` };
    }
  }
  return undefined;
};

const targetProblem = (
  rule: PolicyRule,
  limits: GuardrailLimits,
  { allowed = [] }: GuardrailSituation,
) => {
  const { namespace } = rule.target;
  if (namespace !== undefined && allowedNamespaces(rule).includes(namespace)) {
    return broken('allowlisted', `the namespace ${namespace} is on the list of the rule itself`);
  }
  const networks = targetNetworks(rule.target);
  const max = rule.guardrails.max_targets ?? Number.POSITIVE_INFINITY;
  if (networks.length > max) {
    return broken('too-many-targets', `${networks.length} of at most ${max}`);
  }
  const lists = [
    ['never-block', limits.neverBlock],
    ['allowlisted', allowedNetworks(rule)],
    ['allowed', allowed],
  ] as const;
  for (const network of networks) {
    const problem = widthProblem(network, rule, limits) ?? touched(network, lists);
    if (problem !== undefined) return problem;
  }
  return undefined;
};

/** A rule's `cidr_max_prefix_len` can tighten the chain's limit. Both give the shortest prefix that is allowed. */
const shortestPrefix = (network: Cidr, rule: PolicyRule, limits: GuardrailLimits): number => {
  const { family } = familyOf(network);
  const own = rule.guardrails.cidr_max_prefix_len ?? 0;
  const widest = family === 4 ? limits.maxPrefixV4 : limits.maxPrefixV6;
  return Math.max(widest, Math.min(own, family === 4 ? 32 : 128));
};

const NAMESPACE_MARK = 'ns:';

const allowedNamespaces = ({ guardrails }: PolicyRule): readonly string[] => {
  const list = guardrails.allowlist ?? [];
  if (!Array.isArray(list)) return list.namespaces ?? [];
  const entries = list.filter((entry) => entry.startsWith(NAMESPACE_MARK));
  return entries.map((entry) => entry.slice(NAMESPACE_MARK.length));
};

const allowedNetworks = ({ guardrails }: PolicyRule): readonly Cidr[] => {
  const list = guardrails.allowlist;
  if (list === undefined) return [];
  if (!Array.isArray(list)) return targetNetworks(list);
  const entries = list.filter((entry) => !entry.startsWith(NAMESPACE_MARK));
  return entries.map((entry) => parseCidr(entry) ?? knownHost(entry));
};

const countProblem = (
  { guardrails }: PolicyRule,
  limits: GuardrailLimits,
  situation: GuardrailSituation,
) => {
  const active = Math.min(limits.activePoliciesMax, guardrails.max_active_policies ?? Infinity);
  if (situation.activePolicies >= active) {
    return broken('too-many-active', `${situation.activePolicies} of at most ${active}`);
  }
  const minute = Math.min(
    limits.policiesPerMinuteMax,
    guardrails.max_policies_per_minute ?? Infinity,
  );
  return situation.policiesLastMinute >= minute
    ? broken('too-many-a-minute', `${situation.policiesLastMinute} of at most ${minute}`)
    : undefined;
};

const broken = (code: GuardrailCode, reason: string): GuardrailError => ({ code, reason });

const knownHost = (text: string): Cidr => {
  const address = parseIp(text);
  if (address === undefined) throw new Error(`not an address: ${text}`);
  return hostCidr(address);
};

/** A bare address is treated as a network of one host. */
const knownNetwork = (text: string): Cidr =>
  text.includes('/') ? knownCidr(text) : knownHost(text);

const knownCidr = (text: string): Cidr => {
  const cidr = parseCidr(text);
  if (cidr === undefined) throw new Error(`not a network: ${text}`);
  return cidr;
};
