/**
 * Which nftables set an address, network or port goes into: hosts and single ports into hash sets, networks and port
 * ranges into interval sets.
 *
 * Each protocol has interval sets of its own. Where the protocol is a part of their elements, nft 1.0.6 asks the kernel to swap
 * the bytes of that one byte, and newer kernels refuse the rule.
 */
import { PORT_MAX } from '#proto/ip.ts';
import { addressText, type Family, type FirewallRule } from '../firewall-rules.ts';
import type { Layout, SetMember, SetSpec } from '../set-elements.ts';
import { kindOf } from './table.ts';

type Shape = 'host' | 'net' | 'proto' | 'protos' | 'port' | 'ports';

const shapeOf = ({ low, high, protocol, ports, effect }: FirewallRule): Shape => {
  // Exempt hosts and networks share one set, so that a limit needs one rule for them.
  const isHost = low === high && effect.action !== 'allow';
  if (protocol === undefined) return isHost ? 'host' : 'net';
  if (ports === undefined) return isHost ? 'proto' : 'protos';
  return isHost && ports.from === ports.to ? 'port' : 'ports';
};

const setOf = (claim: FirewallRule): SetSpec => {
  const { family, direction, effect, protocol } = claim;
  const shape = shapeOf(claim);
  const ranged = shape === 'net' || shape === 'protos' || shape === 'ports';
  const kind = { family, direction, effect, shape, ranged };
  return ranged && protocol !== undefined
    ? { ...kind, name: `${kindOf(kind)}${protocol}`, protocol }
    : { ...kind, name: kindOf(kind) };
};

const rangeText = (family: Family, low: bigint, high: bigint): string =>
  low === high
    ? addressText(family, low)
    : `${addressText(family, low)}-${addressText(family, high)}`;

const place = (claim: FirewallRule): readonly SetMember[] => {
  const set = setOf(claim);
  const { family, low, high, protocol, ports } = claim;
  const { from, to } = ports ?? { from: 0, to: PORT_MAX };
  if (set.ranged) return [{ set, box: { low, high, from, to } }];
  const address = addressText(family, low);
  if (protocol === undefined) return [{ set, key: address }];
  const key =
    ports === undefined ? `${address} . ${protocol}` : `${address} . ${protocol} . ${from}`;
  return [{ set, key }];
};

export const nftLayout: Layout = {
  membersOf: place,
  pieceText: ({ family, shape }, { low, high, from, to }) => {
    const addresses = rangeText(family, low, high);
    if (shape !== 'ports') return addresses;
    return `${addresses} . ${from === to ? from : `${from}-${to}`}`;
  },
};
