/** Warns of networks that exempt more than they seem to. */
import { encloses, parseCidr, parseNetwork } from '#proto/ip.ts';
import { actorsOf, type CheckMessage, type TopologyView } from './view.ts';

const ALL_IPV4 = '0.0.0.0/0';

const coversIpv4 = (text: string): boolean => {
  const network = parseNetwork(text);
  return network !== undefined && encloses(network, parseCidr(ALL_IPV4)!);
};

/** IPv4 addresses are mapped into the IPv6 space, so whoever exempts `::/0` to spare IPv6 turns off all blocking. */
export const exemptionWarnings = (
  topology: TopologyView,
  actor: string,
  setting: string,
): CheckMessage[] =>
  actorsOf(topology, actor).flatMap(({ path, config }) => {
    const networks: readonly string[] = Object(config)[setting];
    const wide = networks.includes(ALL_IPV4) ? undefined : networks.find(coversIpv4);
    if (wide === undefined) return [];
    const message = `${wide} includes every IPv4 address, so none is ever blocked: for IPv6 alone, write 2000::/3 and fc00::/7`;
    return [{ path: `${path}.config.${setting}`, message }];
  });
