/**
 * Detects tunnels in DNS over HTTPS (RFC 8484), whose queries are encrypted. People send a few queries before each page and none
 * while they read. A tunnel must keep polling to get any data back, so its longest pause is always the same.
 */
import { type Address, type Cidr, contains, parseCidr } from '#proto/ip.ts';
import { endsInV4 } from '#proto/nat64.ts';
import type { Contact } from './contact.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** By client and resolver, the client's longest pause in each of the newest flows, s. */
export type Tunnels = { readonly pauses: Kept<number[]> };
export const newTunnels = (pairsMax: number): Tunnels => ({ pauses: newKept(pairsMax) });

/** The /24 networks of public DoH and DoT resolvers. */
const RESOLVERS: ReadonlySet<number> = new Set(
  [
    ...['1.1.1', '1.0.0', '104.16.248', '104.16.249', '8.8.8', '8.8.4', '9.9.9', '149.112.112'],
    ...['94.140.14', '94.140.15', '208.67.220', '208.67.222', '146.112.41', '45.90.28', '45.90.30'],
    ...['185.222.222', '45.11.45', '185.228.168', '185.228.169', '76.76.2', '76.76.10', '223.5.5'],
  ].map((network) => network.split('.').reduce((number, part) => 256 * number + Number(part), 0)),
);
const RESOLVERS_V6: readonly Cidr[] = [
  ...['2606:4700:4700::/48', '2606:4700::6810:f800/119', '2001:4860:4860::/48', '2620:fe::/48'],
  ...['2a10:50c0::/48', '2620:119:35::/48', '2620:119:53::/48', '2620:119:fc::/48'],
  ...['2a07:a8c0::/48', '2a07:a8c1::/48', '2a09::/48', '2a11::/48', '2a0d:2a00:1::/48'],
  ...['2a0d:2a00:2::/48', '2606:1a40::/47', '2400:3200::/48'],
].map((text) => parseCidr(text)!);

const isResolver = (address: Address): boolean =>
  endsInV4(address)
    ? RESOLVERS.has((address[12]! << 16) | (address[13]! << 8) | address[14]!)
    : RESOLVERS_V6.some((network) => contains(network, address));

const TLS_PORTS: ReadonlySet<number> = new Set([443, 853]);
/** The minimum per flow, which lasts two minutes at most. */
const QUESTIONS_MIN = 60;
const PARTS_KEPT = 6;
export const STEADY_PARTS = 5;
/** The tolerance is narrow, because the longest pauses in a site's normal queries are sometimes similar by chance. */
const PAUSE_SPREAD_MAX = 0.03;

/** Returns the number of flows with the same longest pause, if it reaches the limit. */
export const hearTunnel = ({ pauses }: Tunnels, contact: Contact): number | undefined => {
  const { toPort, upSegments, pauseMaxS, source, target } = contact;
  if (!TLS_PORTS.has(toPort) || upSegments < QUESTIONS_MIN || !(pauseMaxS > 0)) return undefined;
  if (!isResolver(contact.to)) return undefined;
  const key = `${source}${target}`;
  const known = keptAt(pauses, key, () => []);
  settleAt(pauses, key);
  known.push(pauseMaxS);
  if (known.length > PARTS_KEPT) known.shift();
  const middle = known.toSorted((a, b) => a - b)[known.length >> 1]!;
  const steady = known.filter((pause) => Math.abs(pause - middle) <= PAUSE_SPREAD_MAX * middle);
  return steady.length >= STEADY_PARTS ? steady.length : undefined;
};
