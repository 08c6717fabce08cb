/** The networks that an agent never blocks. Pure. */

import { translatedForm } from '#proto/nat64.ts';
import { type GuardrailLimits, guardrailLimits } from '#proto/policy.ts';

/** Like `guardrailLimits`, but an IPv4 network is also protected at the addresses by which a host behind NAT64 reaches it. */
export const agentLimits = (...given: Parameters<typeof guardrailLimits>): GuardrailLimits => {
  const limits = guardrailLimits(...given);
  const translated = limits.neverBlock.flatMap((network) => translatedForm(network) ?? []);
  return { ...limits, neverBlock: [...limits.neverBlock, ...translated] };
};
