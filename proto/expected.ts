/** The allowance that keeps an expected incident from leading to a policy again. */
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
const hostIn = (text: string): string | undefined => {
  const address = parseIp(text);
  return address === undefined || isGroup(address) ? undefined : formatIp(address);
};

/**
 * An allowance lifts policies that name its address (policy-derivation.ts): of command and control that is the server. The source of
 * a flood passes the limit on its target, too, so the target itself is allowed only where its sources are many.
 * `site`: the topology and its settings, as words of a shell. Undefined where no address is known.
 */
export const allowanceFor = (
  { type, srcIp, dstIp }: Reported,
  site: string,
): Allowance | undefined => {
  const [source, target] = [hostIn(srcIp), hostIn(dstIp)];
  const isFlood = type === 'dos' || type === 'ddos';
  const isVictim = isFlood && source === undefined;
  const address = isVictim ? target : type === 'malware_c2' ? (target ?? source) : source;
  if (address === undefined) return undefined;
  const cost = isVictim ? `; no flood against ${address} is limited then` : '';
  return {
    purpose: `let ${address} through for a week, whatever is detected${cost}`,
    command: `node runtime decisions allow ${site} --for 7d ${address}`,
  };
};
