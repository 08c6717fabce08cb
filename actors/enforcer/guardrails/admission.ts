/**
 * What the agent records of each policy that comes into force: when, for which tenant and region, against which
 * target, and how harsh it is. Pure.
 */
import { hex, utf8Lent } from '#proto/bytes.ts';
import type { Crypto } from '#proto/crypto.ts';
import { formatCidr } from '#proto/ip.ts';
import { canonicalJson } from '#proto/json.ts';
import { type PolicyRule, RATE_LIMIT_PACKETS, targetNetworks } from '#proto/policy.ts';
import { protocolsOf, protocolsWithPorts } from '../backends/firewall-rules.ts';

export type Admission = {
  /** Unix milliseconds. */
  readonly atMs: number;
  /** '' if the policy names no tenant. */
  readonly tenant: string;
  readonly region: string;
  /** See `targetName`. */
  readonly target: string;
  /** See `passesPerS`. */
  readonly passesPerS: number;
  readonly ttlS: number;
};

const NAME_BYTES = 16;

/** The tenant or region that a policy declares, or '' if none. The rule's value takes precedence over the target's. */
export const groupOf = (rule: PolicyRule, kind: 'tenant' | 'region'): string =>
  rule[kind] ?? rule.target[kind] ?? '';

/**
 * How many matching packets per second a policy lets through. A policy is **harsher** if it lets fewer through. A dry run lets all
 * through (Infinity), a rate_limit as many as its criteria say, and drop and reject none.
 */
export const passesPerS = ({ action, criteria, guardrails }: PolicyRule): number => {
  if (guardrails.dry_run === true) return Number.POSITIVE_INFINITY;
  if (action !== 'rate_limit') return 0;
  return (criteria?.attempts_per_window ?? RATE_LIMIT_PACKETS) / (criteria?.window_s ?? 1);
};

type Ports = NonNullable<PolicyRule['target']['ports']>;

/** Sorts port ranges and merges those that touch or overlap. */
const portsOf = (ports: Ports): readonly (readonly [number, number])[] => {
  const ranges = ports
    .map((port): [number, number] =>
      typeof port === 'number' ? [port, port] : [port.from, port.to],
    )
    .sort(([a], [b]) => a - b);
  const joined: [number, number][] = [];
  for (const [from, to] of ranges) {
    const last = joined.at(-1);
    if (last === undefined || from > last[1] + 1) joined.push([from, to]);
    else last[1] = Math.max(last[1], to);
  }
  return joined;
};

/** Returns the protocol numbers, sorted. If a name is unknown, no backend enforces the rule, and the sorted names are returned. */
const protocolNames = ({ protocols = [], ports = [] }: PolicyRule['target']) => {
  const known = protocolsOf(protocols);
  if (!known.ok) return protocols.toSorted();
  return (ports.length === 0 ? known.value : protocolsWithPorts(known.value)).toSorted(
    (a, b) => a - b,
  );
};

/**
 * Hashes the target of a policy: its addresses and networks, direction, ports, protocols, namespace and selectors. The hash does not
 * depend on spelling or order, and does not include labels (scope, tenant, region).
 */
export const targetName = ({ target }: PolicyRule, crypto: Pick<Crypto, 'sha256'>): string => {
  const what = [
    [...new Set(targetNetworks(target).map(formatCidr))].sort(),
    target.direction ?? '',
    portsOf(target.ports ?? []),
    protocolNames(target),
    target.namespace ?? '',
    target.selectors ?? {},
  ];
  return hex(crypto.sha256(utf8Lent(canonicalJson(what))).subarray(0, NAME_BYTES));
};

export const admissionOf = (
  rule: PolicyRule,
  crypto: Pick<Crypto, 'sha256'>,
  atMs: number,
): Admission => ({
  atMs,
  tenant: groupOf(rule, 'tenant'),
  region: groupOf(rule, 'region'),
  target: targetName(rule, crypto),
  passesPerS: passesPerS(rule),
  ttlS: rule.guardrails.ttl_seconds,
});
