/** The networks that an agent never blocks. Pure. */

import type { Cidr } from '#proto/ip.ts';
import { translatedForm } from '#proto/nat64.ts';
import { type GuardrailLimits, guardrailLimits } from '#proto/policy.ts';

/** Adds the addresses by which a host behind NAT64 knows the IPv4 networks. */
export const withTranslated = (networks: readonly Cidr[]): readonly Cidr[] => [
  ...networks,
  ...networks.flatMap((network) => translatedForm(network) ?? []),
];

/** Like `guardrailLimits`, but an IPv4 network is also protected at its translated addresses. */
export const agentLimits = (...given: Parameters<typeof guardrailLimits>): GuardrailLimits => {
  const limits = guardrailLimits(...given);
  return { ...limits, neverBlock: withTranslated(limits.neverBlock) };
};
