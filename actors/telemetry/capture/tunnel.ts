/**
 * Decapsulates mirrored traffic and overlay networks. The inner traffic is analysed, as in Zeek and Suricata, because the outer
 * packets only show which sensor it was sent to.
 *
 * Anyone on the Internet can forge a tunnel packet, and its inner addresses would become evidence against innocent hosts. A tunnel is
 * therefore decapsulated only if its sender's address is not globally routable or is listed in the configuration.
 */

import { type Cidr, contains, parseCidr, parseIp } from '#proto/ip.ts';
import { LINUX_VXLAN_PORT } from '#proto/service-ports.ts';
import type { Frame } from './framing.ts';
import { ethernet, ethertype, NONE, ppp } from './link.ts';

/** Returned instead of an offset for an ordinary datagram. */
export const NO_TUNNEL = -10;

const PROTOCOL = { ipv4: 4, udp: 17, ipv6: 41, gre: 47 } as const;
/** The ports that IANA has assigned, and the one that MikroTik uses for TZSP. */
const PORT = { gtp: 2152, vxlan: 4789, geneve: 6081, tzsp: 37_008 } as const;
const ETHERNET_INSIDE = 0x6558;
/** The size of the smallest UDP tunnel header. */
const HEADER_BYTES = 8;
/** Smaller values are lengths, not EtherTypes. */
const ETHERTYPE_MIN = 0x0600;
const ERSPAN = { two: 0x88be, three: 0x22eb } as const;
const PPP_INSIDE = 0x880b;

type Opener = (frame: Frame, at: number, end: number) => number;

/** RFC 7348: byte 0 has the flag for a valid network identifier, and the last byte is reserved. */
const vxlan: Opener = (frame, at, end) => {
  if (at + 8 > end) return NONE.cut;
  const { view } = frame;
  const isVxlan = (view.getUint8(at) & 0x08) !== 0 && view.getUint8(at + 7) === 0;
  return isVxlan ? ethernet(frame, at + 8, end) : NO_TUNNEL;
};

/** RFC 8926. */
const geneve: Opener = (frame, at, end) => {
  if (at + 8 > end) return NONE.cut;
  const first = frame.view.getUint8(at);
  if (first >> 6 !== 0) return NO_TUNNEL;
  const next = at + 8 + (first & 0x3f) * 4;
  const type = frame.view.getUint16(at + 2, false);
  if (type < ETHERTYPE_MIN) return NO_TUNNEL;
  return type === ETHERNET_INSIDE ? ethernet(frame, next, end) : ethertype(frame, type, next, end);
};

/** 3GPP TS 29.281, 5.1: the messages that carry a subscriber's datagram. */
const gtp: Opener = (frame, at, end) => {
  if (at + 8 > end) return NONE.cut;
  const { view } = frame;
  const flags = view.getUint8(at);
  if ((flags & 0xf0) !== 0x30 || view.getUint8(at + 1) !== 0xff) return NO_TUNNEL;
  // Any of three flags adds four bytes. The last of them names an extension only if the flag for extensions is set.
  let next = at + ((flags & 0x07) === 0 ? 8 : 12);
  if ((flags & 0x04) !== 0) {
    while (next <= end && view.getUint8(next - 1) !== 0) {
      const bytes = next < end ? view.getUint8(next) * 4 : 0;
      if (bytes === 0) return NONE.cut;
      next += bytes;
    }
  }
  return next < end ? next : NONE.cut;
};

/** TaZmen Sniffer Protocol: version, type, inner protocol (1 is Ethernet), and tags up to the end tag. */
const tzsp: Opener = (frame, at, end) => {
  if (at + 5 > end) return NONE.cut;
  const { view } = frame;
  if (view.getUint8(at) !== 1 || view.getUint16(at + 2, false) !== 1) return NO_TUNNEL;
  let next = at + 4;
  while (next < end) {
    const tag = view.getUint8(next);
    if (tag === 1) return ethernet(frame, next + 1, end);
    // 0 is padding; every other tag has a length.
    next += tag === 0 || next + 1 >= end ? 1 : 2 + view.getUint8(next + 1);
  }
  return NONE.cut;
};

/** RFC 2784 and 2890; version 1 (RFC 2637) carries PPP. ERSPAN is GRE with a header of its own before the frame. */
const gre: Opener = (frame, at, end) => {
  if (at + 4 > end) return NONE.cut;
  const flags = frame.view.getUint16(at, false);
  const type = frame.view.getUint16(at + 2, false);
  const has = (bit: number): number => ((flags & bit) === 0 ? 0 : 4);
  const next = at + 4 + Math.max(has(0x8000), has(0x4000)) + has(0x2000) + has(0x1000);
  if (type === PPP_INSIDE) {
    // Encrypted or compressed PPP counts as an ordinary GRE packet.
    const inside = ppp(frame, next + has(0x80), end);
    return inside < 0 ? NO_TUNNEL : inside;
  }
  if (type === ETHERNET_INSIDE) return ethernet(frame, next, end);
  // Without a sequence number this is ERSPAN type I, which has no header.
  if (type === ERSPAN.two) return ethernet(frame, next + has(0x1000) * 2, end);
  if (type === ERSPAN.three) {
    if (next + 12 > end) return NONE.cut;
    const hasMore = (frame.view.getUint8(next + 11) & 1) === 1;
    return ethernet(frame, next + (hasMore ? 20 : 12), end);
  }
  // An unknown payload counts as an ordinary GRE packet. Otherwise a flood of such packets would go unnoticed.
  const inside = ethertype(frame, type, next, end);
  return inside < 0 && inside !== NONE.cut ? NO_TUNNEL : inside;
};

const openerOf = (port: number): Opener | undefined => {
  switch (port) {
    case PORT.vxlan:
    case LINUX_VXLAN_PORT:
      return vxlan;
    case PORT.geneve:
      return geneve;
    case PORT.gtp:
      return gtp;
    case PORT.tzsp:
      return tzsp;
    default:
      return undefined;
  }
};

/** Returns the offset of the inner datagram, one of NONE, or NO_TUNNEL. `at` is the offset of the layer above IP. */
export const insideOf = (frame: Frame, protocol: number, at: number, end: number): number => {
  if (protocol === PROTOCOL.udp) {
    if (at + 8 > end) return NO_TUNNEL;
    // Scanners probe these ports too, usually with an empty payload.
    const bytes = frame.view.getUint16(at + 4, false);
    if (bytes > 0 && bytes < 8 + HEADER_BYTES) return NO_TUNNEL;
    const opener = openerOf(frame.view.getUint16(at + 2, false));
    return opener === undefined ? NO_TUNNEL : opener(frame, at + 8, end);
  }
  if (protocol === PROTOCOL.gre) return gre(frame, at, end);
  if (protocol === PROTOCOL.ipv4 || protocol === PROTOCOL.ipv6) return at < end ? at : NONE.cut;
  return NO_TUNNEL;
};

/** Addresses that are not globally reachable (the registries of IANA, RFC 6890). */
const UNROUTED = [
  ...['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '169.254.0.0/16'],
  ...['127.0.0.0/8', '192.0.0.0/24', '192.0.2.0/24', '198.18.0.0/15', '198.51.100.0/24'],
  ...['203.0.113.0/24', '240.0.0.0/4', '::1/128', '2001:db8::/32', 'fc00::/7', 'fe80::/10'],
];

const networkOf = (text: string): Cidr => {
  const address = parseIp(text);
  const network = address === undefined ? parseCidr(text) : { address, bits: 128 };
  if (network === undefined) throw new Error(`not a network: ${text}`);
  return network;
};

/** Whether this sender's tunnels are decapsulated. The last result is cached, because senders mostly come in long runs. */
export type Trust = (sender: Uint8Array) => boolean;

export const trustIn = (named: readonly string[]): Trust => {
  const networks = [...UNROUTED, ...named].map(networkOf);
  const last = new Uint8Array(16);
  let verdict = false;
  return (sender) => {
    if (last.every((byte, index) => byte === sender[index])) return verdict;
    last.set(sender);
    verdict = networks.some((network) => contains(network, sender));
    return verdict;
  };
};
