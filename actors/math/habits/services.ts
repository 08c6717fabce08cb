/** Ports on which the server speaks first by design, with the services that use them. */
import { type Address, type Cidr, contains, parseCidr } from '#proto/ip.ts';
import { endsInV4 } from '#proto/nat64.ts';

/** Firewalls let these ports through, so messengers use them too. An unknown protocol on them needs more evidence. */
export const WEB: ReadonlySet<number> = new Set([80, 443, 8080, 8443]);

/**
 * File transfer, mail, chat, messaging, VoIP, databases, games, conferencing, speed tests and remote support. Their servers send
 * keep-alives or push updates.
 */
const SERVICES: ReadonlySet<number> = new Set([
  ...[20, 21, 22, 25, 43, 53, 88, 110, 111, 119, 135, 139, 143, 179, 194, 389, 445],
  ...[465, 514, 515, 554, 563, 587, 631, 636, 853, 873, 989, 990, 993, 994, 995, 1080, 1119, 1194],
  ...[1352, 1433, 1521, 1720, 1723, 1863, 1883, 1935, 2049, 2775, 3128, 3268, 3306, 3389, 3478],
  ...[4070, 5060, 5061, 5190, 5222, 5223, 5228, 5229, 5230, 5242, 5269, 5432, 5671, 5672, 5900],
  ...[3724, 4244, 4899, 5405, 5631, 5931, 6129, 6568, 6783, 7070, 8040, 8041, 8801, 8802],
  ...[5201, 5938, 6379, 6697, 7000, 8883, 9092, 9100, 9418, 11211, 25565, 27017],
]);
/**
 * IRC, remote support, a gaming network, file sharing (eDonkey, Gnutella, BitTorrent), and the nodes of Bitcoin, Litecoin, Monero and
 * Ethereum.
 */
const RANGES: readonly (readonly [from: number, to: number])[] = [
  [4_661, 4_672],
  [6_346, 6_347],
  [6_881, 6_889],
  [51_413, 51_413],
  [6_660, 6_669],
  [21_115, 21_119],
  [27_014, 27_050],
  [8_332, 8_333],
  [9_332, 9_333],
  [18_080, 18_081],
  [30_303, 30_305],
];

/** Whether the port belongs to one of these services. Web ports do not, because a web server never speaks first. */
export const isService = (port: number): boolean =>
  SERVICES.has(port) || RANGES.some(([from, to]) => port >= from && port <= to);

/** Ports on which TLS is expected: web, directories, mail, DNS, chat and messaging. */
const TLS_PORTS: ReadonlySet<number> = new Set([
  ...[443, 465, 563, 587, 636, 853, 989, 990, 992, 993, 994, 995, 1194, 2083, 2087, 2096, 3269],
  ...[3389, 4443, 5061, 5223, 5228, 5349, 5671, 6443, 6514, 6697, 8443, 8883, 9443, 10443],
]);

export const isTlsPort = (port: number): boolean => TLS_PORTS.has(port);

/** Ports that programs routinely poll: mail, FTP, monitoring (Zabbix, Nagios) and MQTT over TLS. */
const ASKED_BY_THE_CLOCK: ReadonlySet<number> = new Set([
  21, 25, 110, 143, 465, 587, 993, 995, 5666, 8883, 10_050, 10_051,
]);

export const isAskedByTheClock = (port: number): boolean => ASKED_BY_THE_CLOCK.has(port);

/** Telegram's networks, each a /16 with a range of third octets. Its clients connect by IP address in a proprietary protocol. */
const MESSENGERS: ReadonlyMap<number, readonly [from: number, to: number]> = new Map([
  [(149 << 8) | 154, [160, 175]],
  [(91 << 8) | 108, [4, 59]],
  [(95 << 8) | 161, [64, 79]],
]);

const MESSENGERS_V6: readonly Cidr[] = [
  '2001:67c:4e8::/48',
  '2001:b28:f23c::/47',
  '2001:b28:f23f::/48',
  '2a0a:f280::/32',
].map((text) => parseCidr(text)!);

export const isMessenger = (address: Address): boolean => {
  if (!endsInV4(address)) return MESSENGERS_V6.some((network) => contains(network, address));
  const [from, to] = MESSENGERS.get((address[12]! << 8) | address[13]!) ?? [1, 0];
  return address[14]! >= from && address[14]! <= to;
};
