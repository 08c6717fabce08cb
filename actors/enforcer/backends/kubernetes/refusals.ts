/** Decides whether a NetworkPolicy can express what a policy asks, and says why if it cannot. Pure. */
import { type Cidr, formatCidr, overlaps } from '#proto/ip.ts';
import { targetNetworks } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Entry } from '../../policies/registry.ts';
import { type FirewallRule, firewallRulesOf } from '../firewall-rules.ts';
import { isKnownProtocol } from './pieces.ts';

export type Wish = {
  readonly entry: Entry;
  readonly claims: readonly FirewallRule[];
  readonly networks: readonly Cidr[];
  /** The namespaces whose pods are protected by the policy. */
  readonly namespaces: readonly string[];
  /** The policy denies only some protocols or ports. All protocols other than TCP, UDP and SCTP are then denied as well. */
  readonly isPartial: boolean;
};

/** The maximum number of ports that a policy may deny to one network. Each port needs its own entry. */
const PORTS_MAX = 64;
/** The maximum size of one policy: the number of its networks times the number of its ports. */
const CLAIMS_MAX = 20_000;

/** Converts a policy for this backend. An error names the unsupported part of the rule and the source of the restriction. */
export const wishOf = (
  entry: Entry,
  served: readonly string[],
  cluster: readonly Cidr[],
): Result<Wish, string> => {
  const { rule } = entry;
  const { namespace, ...target } = rule.target;
  if (rule.action === 'allow') {
    // It writes nothing, but holds only where the blocks that it ends can be removed.
    return ok({ entry, claims: [], networks: [], namespaces: served, isPartial: false });
  }
  if (rule.action === 'rate_limit') {
    return err('a NetworkPolicy cannot limit rates');
  }
  if (rule.action === 'reject') return err('a NetworkPolicy can only drop, and cannot reject');
  if (Object.keys(target.selectors ?? {}).length > 0) {
    return err(
      'selectors name workloads; here addresses are denied to the pods of kubernetes.podLabels',
    );
  }
  const namespaces = namespace === undefined ? served : served.filter((one) => one === namespace);
  if (namespaces.length === 0) {
    return err(`namespace ${namespace} is not one of kubernetes.namespaces (${served.join(', ')})`);
  }
  const ports = (target.ports ?? []).length;
  if (ports > PORTS_MAX) return err(`more than ${PORTS_MAX} ports`);
  const networks = targetNetworks(target);
  if (networks.length * Math.max(1, ports) > CLAIMS_MAX) {
    return err(`more than ${CLAIMS_MAX} pairs of a network and a port`);
  }
  const claims = firewallRulesOf({ ...rule, target });
  if (!claims.ok) return claims;
  const refusal = claims.value.map(claimRefusal).find((one) => one !== undefined);
  if (refusal !== undefined) return err(refusal);
  for (const network of networks) {
    const own = cluster.find((one) => overlaps(one, network));
    if (own === undefined) continue;
    return err(
      `${formatCidr(network)} touches ${formatCidr(own)} of kubernetes.clusterNetworks: pods and nodes pass an ipBlock`,
    );
  }
  const isPartial = claims.value.some(({ protocol }) => protocol !== undefined);
  return ok({ entry, claims: claims.value, networks, namespaces, isPartial });
};

const claimRefusal = ({ protocol, prefix }: FirewallRule): string | undefined => {
  if (prefix === 0) return 'a whole address family cannot be denied';
  if (protocol === undefined || isKnownProtocol(protocol)) return undefined;
  return `a NetworkPolicy knows TCP, UDP and SCTP, not protocol ${protocol}`;
};
