/**
 * Checks an operator's order against the guardrails of the chain and of this topology's agents before it is signed, so
 * that the operator gets the reason at once. The chain and every agent check it again. Pure.
 */
import type { Genesis } from '#proto/genesis.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { checkGuardrails, type GuardrailCode, type PolicyRule } from '#proto/policy.ts';
import { err, ok, type Result, unreachable } from '#proto/result.ts';
import { firewallRulesOf, protocolsOf, WITH_PORTS } from '../backends/firewall-rules.ts';
import type { EnforcerConfig } from '../config.ts';
import { parseFailsafe } from '../guardrails/failsafe-ports.ts';
import { agentLimits } from '../guardrails/never-block.ts';
import {
  checkProtectedAddresses,
  type HostNetwork,
  type LocalCode,
} from '../guardrails/protected-addresses.ts';

export type AgentSettings = { readonly path: string; readonly config: EnforcerConfig };

export type Objection = {
  readonly code: GuardrailCode | LocalCode | 'not-enforceable' | 'policy-too-large';
  readonly reason: string;
  readonly remedy: string;
};

const remedyOf = (code: GuardrailCode | LocalCode, genesis: Genesis): string => {
  const { maxPrefixV4, maxPrefixV6, ttlLadderS } = genesis.parameters;
  switch (code) {
    case 'never-block':
      return 'it is protected by the genesis file or by neverBlock of an agent: choose another target';
    case 'prefix-too-wide':
      return `name networks of at least /${maxPrefixV4} (IPv4) or /${maxPrefixV6} (IPv6)`;
    case 'ttl':
      return `--for takes at most ${Math.max(...ttlLadderS)}s on this chain`;
    case 'own-address':
    case 'default-gateway':
    case 'dns-server':
    case 'admin-session':
    case 'node-service':
      return 'the agent of this host would refuse it: it would cut off the host or its administrators';
    case 'host-unseen':
      return 'install iproute2';
    case 'too-many-targets':
    case 'too-many-active':
    case 'too-many-a-minute':
    case 'too-many-peers':
      return 'block less, or wait until others have ended';
    case 'allowed':
      return 'an operator lets it through: take that back first, with decisions delete';
    case 'allowlisted':
    case 'spoofable':
      return 'choose another target';
    default:
      return unreachable(code);
  }
};

const objection = (
  { code, reason }: { readonly code: GuardrailCode | LocalCode; readonly reason: string },
  genesis: Genesis,
): Result<never, Objection> => err({ code, reason, remedy: remedyOf(code, genesis) });

const NOTHING_YET = { activePolicies: 0, policiesLastMinute: 0, spoofable: false };

/** `host` is the network as an agent on this machine would see it, or NO_HOST if the order comes from another machine. */
export const objectionTo = (
  rule: PolicyRule,
  bytes: number,
  genesis: Genesis,
  agents: readonly AgentSettings[],
  host: HostNetwork,
): Result<void, Objection> => {
  const { parameters, neverBlock } = genesis;
  if (bytes > parameters.policyBytesMax) {
    const reason = `the rule has ${bytes} bytes of at most ${parameters.policyBytesMax}`;
    return err({ code: 'policy-too-large', reason, remedy: 'split it into several' });
  }
  const claims = firewallRulesOf(rule);
  if (!claims.ok) {
    const remedy = 'use names such as tcp, udp, icmp, or numbers of IANA';
    return err({ code: 'not-enforceable', reason: claims.error, remedy });
  }
  const own = agents.flatMap(({ config }) => config.neverBlock);
  const limits = agentLimits(parameters, [...neverBlock, ...own]);
  const allowed = checkGuardrails(rule, limits, NOTHING_YET);
  if (!allowed.ok) return objection(allowed.error, genesis);
  const local = checkProtectedAddresses(rule, host, new Set(), 1);
  return local.ok ? ok(undefined) : objection(local.error, genesis);
};

/** Failsafe ports that the rule names or covers: they stay open on the agent's host. */
export const stayingOpen = (rule: PolicyRule, { config }: AgentSettings): readonly string[] => {
  const { ports, protocols } = rule.target;
  const numbers = protocolsOf(protocols ?? []);
  const named = numbers.ok ? numbers.value : [];
  return config.failsafePorts.filter((text) => {
    const one = parseFailsafe(text);
    if (one === undefined) return false;
    if (named.length > 0 && !named.includes(one.protocol === 'tcp' ? TCP : UDP)) return false;
    return (ports ?? []).some((port) => {
      const { from, to } = typeof port === 'number' ? { from: port, to: port } : port;
      return from <= one.to && to >= one.from;
    });
  });
};

/** A warning if the rule names ports together with protocols that have none, whose packets it lets pass. */
export const omissionBy = ({ target }: PolicyRule): string | undefined => {
  const { ports = [], protocols = [] } = target;
  const portless = protocols.filter((name) => {
    const numbers = protocolsOf([name]);
    return numbers.ok && numbers.value.some((one) => !WITH_PORTS.has(one));
  });
  if (ports.length === 0 || portless.length === 0) return undefined;
  return `this order leaves out ${portless.join(', ')}, where there are no ports; add a second order without ports`;
};

/** The committee derives drops of one whole address, and rate limits of one address that may name ports and a protocol. */
const couldBeDerived = ({ action, target }: PolicyRule): boolean => {
  const { ips, cidrs, ports, protocols } = target;
  if (ips?.length !== 1 || cidrs !== undefined) return false;
  return action === 'rate_limit' || (action === 'drop' && (ports ?? protocols) === undefined);
};

/** A warning if the rule suppresses derived policies that would stop traffic which the rule itself lets pass. */
export const suppressionBy = (rule: PolicyRule): string | undefined => {
  if (!couldBeDerived(rule)) return undefined;
  const { ips, direction, ports, protocols } = rule.target;
  const where = (ports ?? protocols) === undefined ? '' : ' on the same ports and protocols';
  const effect = `while this order is in force, the committee derives no ${rule.action} for ${ips![0]}${where}`;
  if (rule.guardrails.dry_run === true) return `${effect}, although the order only observes`;
  if (direction !== 'ingress' && direction !== 'egress') return undefined;
  const other = direction === 'egress' ? 'from' : 'to';
  return `${effect}, not even for traffic ${other} it; an order without a direction covers both`;
};
