/** What an operator allows so that an incident which is meant to be leads to no policy again. */
import { isGroup } from './group-address.ts';
import { formatIp, parseIp } from './ip.ts';

type Reported = { readonly type: string; readonly srcIp: string; readonly dstIp: string };

export type Allowance = {
  /** What comes of it, in words. */
  readonly purpose: string;
  readonly command: string;
};

/** Stands where nobody has said which topology the node runs. */
export const NO_TOPOLOGY = '<topology>';

/** A detector may have written anything; an address in its own form needs no quotes. */
const hostsIn = (text: string): readonly string[] => {
  const address = parseIp(text);
  return address === undefined || isGroup(address) ? [] : [formatIp(address)];
};

/**
 * An allowance lifts only policies that name its address, so it takes the side that they name (policy-derivation.ts): of
 * command and control the server, and of a flood both ends, since its target is limited until its source is proven.
 * `site`: the topology and its settings, as words of a shell. Undefined where no address is known.
 */
export const allowanceFor = (
  { type, srcIp, dstIp }: Reported,
  site: string,
): Allowance | undefined => {
  const [source, target] = [hostsIn(srcIp), hostsIn(dstIp)];
  const isFlood = type === 'dos' || type === 'ddos';
  const isServer = type === 'malware_c2' && target.length > 0;
  const addresses = isFlood ? [...source, ...target] : isServer ? target : source;
  if (addresses.length === 0) return undefined;
  const cost = isFlood && target.length > 0 ? `; no flood against ${target} is limited then` : '';
  return {
    purpose: `let ${addresses.join(' and ')} through for a week, whatever is detected${cost}`,
    command: `node runtime decisions allow ${site} --for 7d ${addresses.join(' ')}`,
  };
};
