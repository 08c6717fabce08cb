/** Whether an order to block the source of an incident would be refused. */
import { contains, parseIp, parseNetwork } from '#proto/ip.ts';
import { isDenial } from '#proto/threats.ts';
import type { Known } from './known.ts';

const covers = (networks: readonly string[] | undefined, text: string): boolean => {
  const address = parseIp(text);
  if (address === undefined || networks === undefined) return false;
  return networks.some((one) => {
    const network = parseNetwork(one);
    return network !== undefined && contains(network, address);
  });
};

/** The codes with which the chain or an agent refused the incident's policy, if that named the source (policy-derivation.ts). */
const refusalsOf = ({ anomaly, policy }: Known): readonly string[] => {
  if (policy !== undefined) {
    const isOfSource = policy.targets.includes(anomaly?.srcIp ?? '');
    return isOfSource ? (policy.acks ?? []).map(({ code }) => code) : [];
  }
  const { type, chain } = anomaly ?? {};
  const isLimited = isDenial(type) && chain?.payload?.spoofable === true;
  return type === 'malware_c2' || isLimited ? [] : [chain?.suppressed ?? ''];
};

/** Says why the source cannot be blocked; undefined if nothing is known against it. */
export const protectionOf = (known: Known): string | undefined => {
  const source = known.anomaly?.srcIp ?? '';
  if (source === '') return undefined;
  const refusals = refusalsOf(known);
  const refused = `${source} cannot be blocked by hand`;
  if (refusals.includes('never-block') || covers(known.neverBlock, source)) {
    return `${refused}: it is in a network that must never be blocked.`;
  }
  // An allowance ends, so an earlier refusal counts only if the current allowances are unknown.
  const isAllowed =
    known.allowed === undefined ? refusals.includes('allowed') : covers(known.allowed, source);
  return isAllowed ? `${refused}: an operator has allowed it.` : undefined;
};
