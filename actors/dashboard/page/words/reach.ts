/** Which packets of an attack a policy applies to, by its addresses, direction, ports and protocols. */
import { type Address, contains, parseNetwork } from '#proto/ip.ts';
import { isDenial } from '#proto/threats.ts';

export type Aimed = {
  readonly action: string;
  /** The id of the report that it was derived from, or ''. */
  readonly anomaly: string;
  readonly targets: readonly string[];
  /** Null for both. */
  readonly direction: 'ingress' | 'egress' | null;
  readonly ports: readonly string[];
  readonly protocols: readonly string[];
};

/** An end is undefined if the attack has many addresses there. */
type Ends = {
  readonly type: string;
  readonly source: Address | undefined;
  readonly destination: Address | undefined;
};

/** narrow: only some ports or protocols. The list of reports names neither, so they may or may not be those of the attack. */
export type Reach = (ends: Ends) => 'whole' | 'narrow' | 'allowed' | 'none';

const EVERY_PROTOCOL = /^(?:all|any|\*)$/i;

/** Parses the targets once, because each policy is compared with hundreds of attacks. */
export const reachOf = (policy: Aimed): Reach => {
  const { action, anomaly, targets, direction, ports, protocols } = policy;
  const networks = targets.flatMap((text) => parseNetwork(text) ?? []);
  const names = (address: Address | undefined): boolean =>
    address !== undefined && networks.some((one) => contains(one, address));
  // An allowed source passes the limit on its victim, which stays in force for others.
  if (action === 'allow') {
    return ({ type, source }) => (isDenial(type) && names(source) ? 'allowed' : 'none');
  }
  const hasAllProtocols =
    protocols.length === 0 || protocols.some((one) => EVERY_PROTOCOL.test(one));
  const width = ports.length === 0 && hasAllProtocols ? 'whole' : 'narrow';
  return ({ type, source, destination }) => {
    // A limit on a victim shields it from floods. A derived one has the ports of the flood, and other ports get their own.
    const isShield = action === 'rate_limit' && isDenial(type) && names(destination);
    if (isShield) return anomaly === '' ? width : 'whole';
    const isFrom = direction !== 'egress' && names(source);
    const isTo = direction !== 'ingress' && names(destination);
    return isFrom || isTo ? width : 'none';
  };
};
