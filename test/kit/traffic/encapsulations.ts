/** Wraps an IP datagram in each link layer and tunnel, following their specifications. */
import { ethernet, ip4, ip6, udp } from './packets.ts';

const zeros = (count: number): number[] => Array.from({ length: count }, () => 0);
const isV6 = (datagram: readonly number[]): boolean => (datagram[0] ?? 0) >> 4 === 6;
const etherType = (datagram: readonly number[]): number[] =>
  isV6(datagram) ? [0x86, 0xdd] : [0x08, 0x00];
const pppType = (datagram: readonly number[]): number[] => [0, isV6(datagram) ? 0x57 : 0x21];
const MAC = zeros(12).map(() => 2);

export type Encapsulation = {
  readonly name: string;
  /** Link type of the capture. */
  readonly link: number;
  /** By default, tshark does not decode it. */
  readonly isUnknownToTshark?: true;
  readonly wrap: (datagram: readonly number[]) => readonly number[];
};

const SNAP = [0xaa, 0xaa, 3, 0, 0, 0];
const inSnap = (datagram: readonly number[]): number[] => [
  ...SNAP,
  ...etherType(datagram),
  ...datagram,
];

const nflog = (datagram: readonly number[]): number[] => {
  const little = (value: number): number[] => [value & 0xff, value >> 8];
  const prefix = [...little(7), ...little(10), 0x69, 0x6e, 0, 0];
  const payload = [...little(4 + datagram.length), ...little(9), ...datagram];
  return [isV6(datagram) ? 10 : 2, 0, 0, 5, ...prefix, ...payload];
};

const SWITCH_TAGS = [
  { name: 'VN-Tag', tag: [0x89, 0x26, 0, 0, 0, 1] },
  { name: 'E-Tag', tag: [0x89, 0x3f, 0, 0, 0, 0, 0, 1] },
  { name: 'the tag of TrustSec', tag: [0x89, 0x09, 1, 1, 0, 1, 0, 7] },
  { name: 'I-Tag', tag: [0x88, 0xe7, 0, 0, 0, 1, ...MAC] },
  { name: 'HSR', tag: [0x89, 0x2f, 0, 0x30, 0, 1] },
];

/** Link layers other than Ethernet, and headers that come between Ethernet and IP. */
export const LINKS: readonly Encapsulation[] = [
  { name: 'PPP', link: 9, wrap: (d) => [0xff, 3, ...pppType(d), ...d] },
  { name: 'PPP with short fields', link: 9, wrap: (d) => [isV6(d) ? 0x57 : 0x21, ...d] },
  { name: 'PPP with MPLS', link: 9, wrap: (d) => [0xff, 3, 2, 0x81, 0, 1, 1, 64, ...d] },
  { name: 'PPP with a direction', link: 204, wrap: (d) => [1, 0xff, 3, ...pppType(d), ...d] },
  {
    name: 'the PPP of pppd',
    link: 166,
    isUnknownToTshark: true,
    wrap: (d) => [1, 3, ...pppType(d), ...d],
  },
  {
    name: 'the PPP of pppd, received',
    link: 166,
    isUnknownToTshark: true,
    wrap: (d) => [0, 3, ...pppType(d), ...d],
  },
  { name: 'pflog', link: 117, wrap: (d) => [61, isV6(d) ? 24 : 2, ...zeros(62), ...d] },
  { name: 'enc', link: 109, wrap: (d) => [isV6(d) ? 24 : 2, ...zeros(11), ...d] },
  {
    name: 'cooked LLC',
    link: 113,
    wrap: (d) => [0, 0, 0, 1, 0, 6, ...zeros(8), 0, 4, ...inSnap(d)],
  },
  {
    name: 'cooked LLC, version 2',
    link: 276,
    wrap: (d) => [0, 4, ...zeros(6), 0, 1, 0, 6, ...zeros(8), ...inSnap(d)],
  },
  {
    name: 'a VLAN in a cooked capture, version 2',
    link: 276,
    wrap: (d) => [0x81, 0, ...zeros(6), 0, 1, 0, 6, ...zeros(8), 0, 7, ...etherType(d), ...d],
  },
  { name: 'raw IP, 12', link: 12, wrap: (d) => d },
  { name: 'raw IP, 14', link: 14, wrap: (d) => d },
  { name: 'raw IP, 101', link: 101, wrap: (d) => d },
  { name: 'PPP in HDLC', link: 50, wrap: (d) => [0xff, 3, ...pppType(d), ...d] },
  { name: 'Cisco HDLC', link: 104, wrap: (d) => [0x0f, 0, ...etherType(d), ...d] },
  { name: 'NFLOG', link: 239, wrap: nflog },
  { name: 'ATM with SNAP', link: 100, wrap: inSnap },
  { name: 'PPI', link: 192, wrap: (d) => [0, 0, 8, 0, 1, 0, 0, 0, ...ethernet(d)] },
  ...SWITCH_TAGS.map(({ name, tag }) => ({
    ...{ name, link: 1 },
    wrap: (d: readonly number[]) => [...MAC, ...tag, ...etherType(d), ...d],
  })),
  {
    name: 'IEEE 802.11',
    link: 105,
    wrap: (d) => [0x88, 1, 0, 0, ...MAC, ...zeros(8), 0, 0, ...inSnap(d)],
  },
  {
    name: 'IEEE 802.11 between access points, with HT control',
    link: 105,
    wrap: (d) => [0x88, 0x83, 0, 0, ...MAC, ...zeros(14), 0, 0, ...zeros(4), ...inSnap(d)],
  },
  {
    name: 'IEEE 802.11 with an A-MSDU',
    link: 105,
    wrap: (d) => [
      0x88,
      1,
      0,
      0,
      ...MAC,
      ...zeros(8),
      0x80,
      0,
      ...MAC,
      0,
      8 + d.length,
      ...inSnap(d),
    ],
  },
  {
    name: 'radiotap with padding after the header',
    link: 127,
    wrap: (d) => [0, 0, 9, 0, 2, 0, 0, 0, 0x20, 0x88, 1, 0, 0, ...MAC, ...zeros(12), ...inSnap(d)],
  },
  {
    name: 'radiotap with two words of fields, a time and padding',
    link: 127,
    wrap: (d) => [
      ...[0, 0, 25, 0, 3, 0, 0, 0x80, ...zeros(16), 0x20],
      ...[0x88, 1, 0, 0, ...MAC, ...zeros(12), ...inSnap(d)],
    ],
  },
  {
    name: 'radiotap',
    link: 127,
    wrap: (d) => [0, 0, 8, 0, ...zeros(4), 0x08, 1, 0, 0, ...MAC, ...zeros(8), ...inSnap(d)],
  },
  {
    name: 'two MPLS labels',
    link: 1,
    wrap: (d) => [...MAC, 0x88, 0x47, 0, 1, 0, 64, 0, 2, 1, 64, ...d],
  },
  {
    name: 'an MPLS pseudowire',
    link: 1,
    wrap: (d) => [...MAC, 0x88, 0x47, 0, 1, 1, 64, ...zeros(4), ...ethernet(d)],
  },
  {
    name: 'IEEE 802.3 with SNAP',
    link: 1,
    wrap: (d) => [...MAC, (8 + d.length) >> 8, (8 + d.length) & 0xff, ...inSnap(d)],
  },
  {
    name: 'PPPoE',
    link: 1,
    wrap: (d) => [
      ...[...MAC, 0x88, 0x64, 0x11, 0, 0, 1, (2 + d.length) >> 8, (2 + d.length) & 0xff],
      ...[...pppType(d), ...d],
    ],
  },
];

const SENSOR = ['10.0.1.5', '10.0.9.9'] as const;
const over = (protocol: number, upper: readonly number[]): readonly number[] =>
  ethernet(ip4(...SENSOR, protocol, upper));
const overUdp = (port: number, payload: readonly number[]): readonly number[] =>
  over(17, [...udp(50_000, port, payload.length).slice(0, 8), ...payload]);

export const VXLAN = [0x08, 0, 0, 0, 0, 0, 7, 0];

export const TUNNELS: readonly Encapsulation[] = [
  { name: 'VXLAN', link: 1, wrap: (d) => overUdp(4789, [...VXLAN, ...ethernet(d)]) },
  {
    name: 'VXLAN on the port of Linux',
    isUnknownToTshark: true,
    link: 1,
    wrap: (d) => overUdp(8472, [...VXLAN, ...ethernet(d)]),
  },
  {
    name: 'Geneve with options',
    link: 1,
    wrap: (d) => overUdp(6081, [1, 0, 0x65, 0x58, 0, 0, 7, 0, ...zeros(4), ...ethernet(d)]),
  },
  {
    name: 'GTP-U',
    link: 1,
    wrap: (d) => overUdp(2152, [0x30, 0xff, d.length >> 8, d.length & 0xff, 0, 0, 0, 1, ...d]),
  },
  {
    name: 'GTP-U of 5G, with a session container',
    link: 1,
    wrap: (d) =>
      overUdp(2152, [0x34, 0xff, 0, 8 + d.length, 0, 0, 0, 1, 0, 0, 0, 0x85, 1, 0x10, 9, 0, ...d]),
  },
  {
    // Without the flag for extensions, the byte that would name the first one means nothing.
    name: 'GTP-U with a sequence number',
    link: 1,
    wrap: (d) => overUdp(2152, [0x32, 0xff, 0, 4 + d.length, 0, 0, 0, 1, 0, 9, 0xff, 0xff, ...d]),
  },
  {
    name: 'PPTP',
    link: 1,
    wrap: (d) =>
      over(47, [
        0x30,
        0x81,
        0x88,
        0x0b,
        0,
        4 + d.length,
        0,
        1,
        ...zeros(8),
        0xff,
        3,
        ...pppType(d),
        ...d,
      ]),
  },
  {
    name: 'TZSP',
    link: 1,
    wrap: (d) => overUdp(37_008, [1, 0, 0, 1, 10, 1, 5, 1, ...ethernet(d)]),
  },
  { name: 'IP in IP', link: 1, wrap: (d) => over(isV6(d) ? 41 : 4, d) },
  { name: 'GRE', link: 1, wrap: (d) => over(47, [0, 0, ...etherType(d), ...d]) },
  {
    name: 'GRE with key, checksum and sequence',
    link: 1,
    wrap: (d) => over(47, [0xb0, 0, ...etherType(d), ...zeros(12), ...d]),
  },
  { name: 'GRE with Ethernet', link: 1, wrap: (d) => over(47, [0, 0, 0x65, 0x58, ...ethernet(d)]) },
  { name: 'ERSPAN I', link: 1, wrap: (d) => over(47, [0, 0, 0x88, 0xbe, ...ethernet(d)]) },
  {
    name: 'ERSPAN II',
    link: 1,
    wrap: (d) => over(47, [0x10, 0, 0x88, 0xbe, ...zeros(4), 0x10, ...zeros(7), ...ethernet(d)]),
  },
  {
    name: 'ERSPAN III',
    link: 1,
    wrap: (d) => over(47, [0x10, 0, 0x22, 0xeb, ...zeros(4), 0x20, ...zeros(11), ...ethernet(d)]),
  },
  {
    name: 'GRE in an IPv6 datagram',
    link: 1,
    wrap: (d) =>
      ethernet(ip6('fd00:0:0:0:0:0:0:1', 'fd00:0:0:0:0:0:0:2', 47, [0, 0, ...etherType(d), ...d])),
  },
  {
    name: 'VXLAN in GRE',
    link: 1,
    wrap: (d) => {
      const inner = overUdp(4789, [...VXLAN, ...ethernet(d)]);
      return over(47, [0, 0, 0x65, 0x58, ...inner]);
    },
  },
];
