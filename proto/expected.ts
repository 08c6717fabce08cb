/** The allowance that keeps an expected incident from leading to a policy again. */
import { isGroup } from './group-address.ts';
import { formatIp, parseIp } from './ip.ts';
import { isDenial } from './threats.ts';

type Reported = { readonly type: string; readonly srcIp: string; readonly dstIp: string };

export type Allowance = {
  /** A description of the command's effect. */
  readonly purpose: string;
  readonly command: string;
};

/** The placeholder that is shown if the node's topology is unknown. */
export const NO_TOPOLOGY = '<topology>';

/** A detector may have written any text. Only an address in canonical form is returned, which needs no shell quoting. */
const hostIn = (text: string): string | undefined => {
  const address = parseIp(text);
  return address === undefined || isGroup(address) ? undefined : formatIp(address);
};

/**
 * An allowance lifts the policies that name its address (policy-derivation.ts). For command and control, that is the server. An
 * allowed source also bypasses the rate limit on a flood's target, so the target is allowed only if there are many sources. `site`
 * is the topology and its settings as shell arguments. Returns undefined if no address is known.
 */
export const allowanceFor = (
  { type, srcIp, dstIp }: Reported,
  site: string,
): Allowance | undefined => {
  const [source, target] = [hostIn(srcIp), hostIn(dstIp)];
  const isVictim = isDenial(type) && source === undefined;
  const address = isVictim ? target : type === 'malware_c2' ? (target ?? source) : source;
  if (address === undefined) return undefined;
  const cost = isVictim ? `; no flood against ${address} is limited then` : '';
  return {
    purpose: `let ${address} through for a week, whatever is detected${cost}`,
    command: `node runtime decisions allow ${site} --for 7d ${address}`,
  };
};
