/** The networks of `neverBlock` whose packets bypass a rate limit on another address. Pure. */
import { defaultNeverBlock, type Genesis } from '#proto/genesis.ts';
import { type Cidr, formatCidr } from '#proto/ip.ts';
import { guardrailLimits } from '#proto/policy.ts';
import { withTranslated } from './never-block.ts';

/**
 * Returns the networks that an operator has listed, in the genesis or for this agent. The defaults of every genesis are left out,
 * because an attacker could forge a link-local address against any host without knowing anything about it.
 */
export const exemptNetworks = (
  { parameters, neverBlock }: Pick<Genesis, 'parameters' | 'neverBlock'>,
  ofAgent: readonly string[],
): readonly Cidr[] => {
  const networksOf = (texts: readonly string[]): readonly Cidr[] =>
    guardrailLimits(parameters, texts).neverBlock;
  const usual = new Set(networksOf(defaultNeverBlock).map(formatCidr));
  const added = networksOf(neverBlock).filter((network) => !usual.has(formatCidr(network)));
  return withTranslated([...added, ...networksOf(ofAgent)]);
};
