/**
 * Guardrails of the host: which addresses an agent must never cut off, and how large a share of its recent peers it
 * may. Pure.
 */
import { HOST_UNSEEN } from '#proto/ack-codes.ts';
import { type Address, type Cidr, contains, formatIp, overlaps } from '#proto/ip.ts';
import { type PolicyRule, targetNetworks, touched } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';

export type HostNetwork = {
  readonly own: readonly Cidr[];
  readonly gateways: readonly Cidr[];
  readonly resolvers: readonly Cidr[];
  /** The source addresses of logged-in ssh sessions. */
  readonly admins: readonly Cidr[];
  /** The addresses that this process has connected to: its broker, its database and other validators. */
  readonly services: readonly Cidr[];
  /** Hosts with an established connection within the last minutes, each once. */
  readonly peers: readonly Address[];
  /** Why no survey of the host has succeeded, and how to fix that. Absent if one has succeeded or none is needed. */
  readonly unseen?: string;
  /** What the agent cannot see or enforce on this host, each a sentence for the operator. */
  readonly limitations?: readonly string[];
};

export const NO_HOST: HostNetwork = {
  own: [],
  gateways: [],
  resolvers: [],
  admins: [],
  services: [],
  peers: [],
};

export type LocalCode =
  | 'own-address'
  | 'default-gateway'
  | 'dns-server'
  | 'admin-session'
  | 'node-service'
  | typeof HOST_UNSEEN
  | 'too-many-peers';

/** With fewer peers than this, the share that is cut off is not meaningful. */
export const PEERS_MIN = 20;

/** The peers that policies in force cut off. Each admitted policy adds its peers to the set. */
export type CutOffPeers = Set<string>;

const cuts = ({ action, guardrails }: PolicyRule): boolean =>
  (action === 'drop' || action === 'reject') && guardrails.dry_run !== true;

/** Which of the peers the rules cut off. */
export const cutOffPeers = (rules: Iterable<PolicyRule>, { peers }: HostNetwork): CutOffPeers => {
  const cut: CutOffPeers = new Set();
  if (peers.length < PEERS_MIN) return cut;
  for (const rule of rules) for (const peer of reached(rule, peers)) cut.add(peer);
  return cut;
};

const reached = (rule: PolicyRule, peers: readonly Address[]): readonly string[] => {
  if (!cuts(rule)) return [];
  const networks = targetNetworks(rule.target);
  return peers
    .filter((peer) => networks.some((network) => contains(network, peer)))
    .map((peer) => formatIp(peer));
};

const harmless = ({ action, guardrails }: PolicyRule): boolean =>
  guardrails.dry_run === true || action === 'remove' || action === 'allow';

/** A dry run always passes this check. A policy may rate-limit inbound traffic to the host's own address, but not block it. */
export const checkProtectedAddresses = (
  rule: PolicyRule,
  host: HostNetwork,
  cut: CutOffPeers,
  peersShareMax: number,
): Result<void, { readonly code: LocalCode; readonly reason: string }> => {
  if (harmless(rule)) return ok(undefined);
  if (host.unseen !== undefined) return err({ code: HOST_UNSEEN, reason: host.unseen });
  const slows = rule.action === 'rate_limit' && rule.target.direction === 'ingress';
  // What the host sends to itself meets no limit, and to a service of the host its peers are clients like any other.
  const remote = (hosts: readonly Cidr[]): readonly Cidr[] =>
    slows ? hosts.filter((one) => !host.own.some((own) => overlaps(own, one))) : hosts;
  const sacred: readonly (readonly [LocalCode, readonly Cidr[]])[] = [
    ['own-address', slows ? [] : host.own],
    ['default-gateway', host.gateways],
    ['dns-server', remote(host.resolvers)],
    ['admin-session', remote(host.admins)],
    ['node-service', remote(host.services)],
  ];
  for (const network of targetNetworks(rule.target)) {
    const problem = touched(network, sacred);
    if (problem !== undefined) return err(problem);
  }
  const { peers } = host;
  if (peers.length < PEERS_MIN) return ok(undefined);
  const after = new Set([...cut, ...reached(rule, peers)]);
  if (after.size <= peers.length * peersShareMax || after.size === cut.size) return ok(undefined);
  const reason = `${after.size} of ${peers.length} recent peers would be cut off`;
  return err({ code: 'too-many-peers', reason });
};
