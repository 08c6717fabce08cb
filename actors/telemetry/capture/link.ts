/**
 * Link layers: where in a frame the IP datagram begins. Numbers and layouts: draft-ietf-opsawg-pcaplinktype and
 * https://www.tcpdump.org/linktypes.html.
 */
import type { Frame } from './framing.ts';

/** Negative codes that are returned instead of an offset, and say why there is no datagram. */
export const NONE = {
  /** The frame holds something else: ARP, LLDP, spanning tree ... */
  notIp: -1,
  /** The frame ends within its link header. */
  cut: -2,
  unknownLink: -3,
  /** A protected frame of a wireless network. */
  encrypted: -4,
} as const;

type Layer = (frame: Frame, at: number, end: number) => number;

const ETHERTYPE = { ipv4: 0x0800, ipv6: 0x86dd, pppoe: 0x8864 } as const;
/** A smaller number in the place of the EtherType is a length: IEEE 802.3 with LLC. */
const ETHERTYPE_MIN = 0x0600;
const isVlan = (type: number): boolean => type === 0x8100 || type === 0x88a8 || type === 0x9100;
const isMpls = (type: number): boolean => type === 0x8847 || type === 0x8848;
/** The sizes of switch tags, measured from their EtherType to the next EtherType. */
const TAG_BYTES: ReadonlyMap<number, number> = new Map([
  [0x8926, 6], // VN-Tag
  [0x892f, 6], // HSR (IEC 62439-3)
  [0x893f, 8], // E-Tag (IEEE 802.1BR)
  [0x8909, 8], // Cisco MetaData with one option, the group of TrustSec
  [0x88e7, 18], // I-Tag (IEEE 802.1ah), with the addresses of the customer's frame
]);
/** AF_INET is 2 everywhere; AF_INET6 is 10 (Linux), 24, 28 or 30 (BSDs, macOS). */
const isAddressFamily = (family: number): boolean =>
  family === 2 || family === 10 || family === 24 || family === 28 || family === 30;

const isIp = (frame: Frame, at: number): boolean => {
  const version = frame.view.getUint8(at) >> 4;
  return version === 4 || version === 6;
};

/** Takes `at` as the start of the IP header, without checking its content. */
const ip: Layer = (_, at, end) => (at < end ? at : NONE.cut);

/** Finds IP after the EtherType at `at` and any VLAN tags. No other encapsulation is followed, which bounds the recursion. */
const ipBehindTags: Layer = (frame, at, end) => {
  for (let next = at; next + 2 <= end; next += 4) {
    const type = frame.view.getUint16(next, false);
    if (type === ETHERTYPE.ipv4 || type === ETHERTYPE.ipv6) return ip(frame, next + 2, end);
    if (!isVlan(type)) return NONE.notIp;
  }
  return NONE.cut;
};

/** Padding, a checksum and the trailer of a tap add no more than this to a frame. */
const TRAILER_BYTES_MAX = 64;

/** Whether an IP header is at `at`, and its length field agrees with the length of the frame. */
const fillsFrame = (frame: Frame, at: number, end: number): boolean => {
  if (at < 0 || at + 6 > end || !isIp(frame, at)) return false;
  const isV4 = frame.view.getUint8(at) >> 4 === 4;
  const bytes = isV4 ? frame.view.getUint16(at + 2) : 40 + frame.view.getUint16(at + 4);
  const rest = frame.at + frame.originalBytes - at - bytes;
  return rest >= 0 && rest <= TRAILER_BYTES_MAX;
};

/**
 * Nothing names what follows the labels. The first four bits suggest IP or a control word, but a pseudowire without a control word
 * begins with a hardware address, which may have the same bits (RFC 4928). The bits are overruled only by a length that fits, because
 * offloading and mirrors that shorten frames leave none that does.
 */
const behindLabels: Layer = (frame, at, end) => {
  const bare = ipBehindTags(frame, at + 12, end);
  const isBare = fillsFrame(frame, bare, end);
  if (isIp(frame, at)) return isBare && !fillsFrame(frame, at, end) ? bare : at;
  if (frame.view.getUint8(at) >> 4 !== 0) return bare;
  const behindWord = ipBehindTags(frame, at + 16, end);
  return behindWord < 0 && isBare ? bare : behindWord;
};

/** RFC 3032: labels up to the bottom of the stack, followed by IP or by the Ethernet frame of a pseudowire (RFC 4448). */
const mpls: Layer = (frame, at, end) => {
  let next = at;
  for (;;) {
    if (next + 5 > end) return NONE.cut;
    const isLast = (frame.view.getUint8(next + 2) & 1) === 1;
    next += 4;
    if (isLast) break;
  }
  return behindLabels(frame, next, end);
};

/** RFC 1661: optional address and control fields, then the protocol, which has only one byte if that byte is odd. */
export const ppp: Layer = (frame, at, end) => {
  let next = at;
  if (next + 2 > end) return NONE.cut;
  if (frame.view.getUint16(next, false) === 0xff03) next += 2;
  if (next + 2 > end) return NONE.cut;
  const first = frame.view.getUint8(next);
  const isShort = (first & 1) === 1;
  const protocol = isShort ? first : frame.view.getUint16(next, false);
  next += isShort ? 1 : 2;
  if (protocol === 0x0021 || protocol === 0x0057) return ip(frame, next, end);
  if (protocol === 0x0281) return mpls(frame, next, end);
  return NONE.notIp;
};

/** A direction byte in front of the whole header. */
const pppWithDirection: Layer = (frame, at, end) => ppp(frame, at + 1, end);

/** pppd writes the direction in place of the address, and keeps the control field. */
const pppd: Layer = (frame, at, end) => ppp(frame, at + 2, end);

/** RFC 2516: six bytes of session header. */
const pppoe: Layer = (frame, at, end) => ppp(frame, at + 6, end);

/** LLC (IEEE 802.2) with SNAP behind it, or with IP itself (RFC 1042, SAP 6). */
const llc: Layer = (frame, at, end) => {
  if (at + 3 > end) return NONE.cut;
  const saps = frame.view.getUint16(at, false);
  if (saps === 0x0606) return ip(frame, at + 3, end);
  return saps === 0xaaaa ? ipBehindTags(frame, at + 6, end) : NONE.notIp;
};

/** Finds the datagram when the EtherType has already been read. Its payload begins at `at`. */
export const ethertype = (frame: Frame, type: number, at: number, end: number): number => {
  if (type === ETHERTYPE.ipv4 || type === ETHERTYPE.ipv6) return ip(frame, at, end);
  if (isVlan(type)) return afterEtherType(frame, at + 2, end);
  if (isMpls(type)) return mpls(frame, at, end);
  if (type === ETHERTYPE.pppoe) return pppoe(frame, at, end);
  return type < ETHERTYPE_MIN ? llc(frame, at, end) : NONE.notIp;
};

/** The datagram behind an EtherType at `at`, through any number of tags. */
const afterEtherType: Layer = (frame, at, end) => {
  let next = at;
  while (next + 2 <= end) {
    const type = frame.view.getUint16(next, false);
    const bytes = isVlan(type) ? 4 : type === ETHERTYPE.ipv4 ? undefined : TAG_BYTES.get(type);
    if (bytes === undefined) return ethertype(frame, type, next + 2, end);
    next += bytes;
  }
  return NONE.cut;
};

export const ethernet: Layer = (frame, at, end) => afterEtherType(frame, at + 12, end);

/** Linux cooked capture: a protocol below the EtherTypes is one of Linux' own; 4 is LLC. */
const cooked: Layer = (frame, at, end) => {
  if (at + 16 > end) return NONE.cut;
  const protocol = frame.view.getUint16(at + 14, false);
  if (protocol === 4) return llc(frame, at + 16, end);
  return protocol < ETHERTYPE_MIN ? NONE.notIp : afterEtherType(frame, at + 14, end);
};

/** Version 2 has the protocol first and the tags behind 20 bytes. */
const cooked2: Layer = (frame, at, end) => {
  if (at + 20 > end) return NONE.cut;
  const protocol = frame.view.getUint16(at, false);
  if (protocol === 4) return llc(frame, at + 20, end);
  return protocol < ETHERTYPE_MIN ? NONE.notIp : ethertype(frame, protocol, at + 20, end);
};

/** BSD loopback: an address family in the byte order of the machine that captured. */
const loopback: Layer = (frame, at, end) => {
  if (at + 4 > end) return NONE.cut;
  const little = frame.view.getUint32(at, true);
  const family = little > 0xffff ? frame.view.getUint32(at, false) : little;
  return isAddressFamily(family) ? ip(frame, at + 4, end) : NONE.notIp;
};

/** Cisco HDLC: address, control, EtherType. */
const hdlc: Layer = (frame, at, end) => {
  if (at + 2 > end) return NONE.cut;
  const address = frame.view.getUint8(at);
  return address === 0xff ? ppp(frame, at, end) : afterEtherType(frame, at + 2, end);
};

const NFLOG_PAYLOAD = 9;

/** Netfilter's log: family, version, resource; then attributes, the packet itself among them. */
const nflog: Layer = (frame, at, end) => {
  let next = at + 4;
  while (next + 4 <= end) {
    // Attributes are in the byte order of the machine that captured. Their types are below 256, apart from two flags.
    const isLittle = (frame.view.getUint8(next + 3) & 0x3f) === 0;
    const bytes = frame.view.getUint16(next, isLittle);
    if (bytes < 4) return NONE.notIp;
    const type = frame.view.getUint16(next + 2, isLittle) & 0x7fff;
    if (type === NFLOG_PAYLOAD) return ip(frame, next + 4, end);
    next += Math.ceil(bytes / 4) * 4;
  }
  return next > end ? NONE.cut : NONE.notIp;
};

/** OpenBSD's packet filter: the first byte is the length of the header, without the padding to 4. */
const pflog: Layer = (frame, at, end) =>
  at < end ? ip(frame, at + Math.ceil(frame.view.getUint8(at) / 4) * 4, end) : NONE.cut;

const WIFI = { data: 2, qos: 0x08, noData: 0x04, bothWays: 0x03, protected: 0x40, order: 0x80 };
/** The flag of the QoS field for an A-MSDU, and the size of the header of each of its subframes. */
const AGGREGATE = { flag: 0x80, bytes: 14 };

/**
 * IEEE 802.11: data frames carry LLC behind a header whose length its first two bytes tell. Some drivers pad that header to four
 * bytes. A frame yields one packet, so of an aggregate only the first is read.
 */
const wifi = (frame: Frame, at: number, end: number, isPadded = false): number => {
  if (at + 2 > end) return NONE.cut;
  const control = frame.view.getUint8(at);
  const flags = frame.view.getUint8(at + 1);
  const subtype = control >> 4;
  if (((control >> 2) & 3) !== WIFI.data || (subtype & WIFI.noData) !== 0) return NONE.notIp;
  if ((flags & WIFI.protected) !== 0) return NONE.encrypted;
  const qosAt = (flags & WIFI.bothWays) === WIFI.bothWays ? 30 : 24;
  if (at + qosAt >= end) return NONE.cut;
  const hasQos = (subtype & WIFI.qos) !== 0;
  const bytes = qosAt + (hasQos ? ((flags & WIFI.order) === 0 ? 2 : 6) : 0);
  const body = at + (isPadded ? Math.ceil(bytes / 4) * 4 : bytes);
  const isAggregate = hasQos && (frame.view.getUint8(at + qosAt) & AGGREGATE.flag) !== 0;
  return llc(frame, body + (isAggregate ? AGGREGATE.bytes : 0), end);
};

/** The first two fields of radiotap, the bit that announces another word of fields, and the flag for a padded header. */
const RADIOTAP = { time: 0x01, flags: 0x02, more: 0x80, padded: 0x20 };

/** The flags come after the words that list the fields, and after the time, which has eight bytes and is aligned to them. */
const radiotapFlags = ({ view }: Frame, at: number, bytes: number): number => {
  const present = view.getUint8(at + 4);
  let next = 8;
  while (next < bytes && (view.getUint8(at + next - 1) & RADIOTAP.more) !== 0) next += 4;
  if ((present & RADIOTAP.time) !== 0) next = Math.ceil(next / 8) * 8 + 8;
  return (present & RADIOTAP.flags) !== 0 && next < bytes ? view.getUint8(at + next) : 0;
};

/** Radiotap: a header of receiver metadata, with its length in the third and fourth bytes. */
const radiotap: Layer = (frame, at, end) => {
  if (at + 8 > end) return NONE.cut;
  const bytes = frame.view.getUint16(at + 2, true);
  if (at + bytes > end) return NONE.cut;
  return wifi(frame, at + bytes, end, (radiotapFlags(frame, at, bytes) & RADIOTAP.padded) !== 0);
};

const PPI = 192;
const PKTAP = 258;

/** Follows the link type that a PPI or PKTAP header names. Nesting of those two is refused, which bounds the recursion. */
const named = (frame: Frame, link: number, at: number, end: number): number =>
  link === PPI || link === PKTAP ? NONE.notIp : datagramIn(frame, link, at, end);

/** Per-Packet Information, which older wireless capture devices write. */
const ppi: Layer = (frame, at, end) => {
  if (at + 8 > end) return NONE.cut;
  const next = at + frame.view.getUint16(at + 2, true);
  return named(frame, frame.view.getUint32(at + 4, true), next, end);
};

/** The packet tap of macOS. Like PPI, its header gives its own length and the inner link type. */
const pktap: Layer = (frame, at, end) => {
  if (at + 12 > end) return NONE.cut;
  const next = at + frame.view.getUint32(at, true);
  return named(frame, frame.view.getUint32(at + 8, true), next, end);
};

const LAYERS: ReadonlyMap<number, Layer> = new Map([
  [0, loopback],
  [1, ethernet],
  [9, ppp],
  [12, ip],
  [14, ip],
  [50, hdlc],
  [51, pppoe],
  [100, llc],
  [101, ip],
  [104, hdlc],
  [105, wifi],
  [108, loopback],
  [109, (frame, at, end) => ip(frame, at + 12, end)],
  [113, cooked],
  [117, pflog],
  [127, radiotap],
  [166, pppd],
  [PPI, ppi],
  [204, pppWithDirection],
  [228, ip],
  [229, ip],
  [239, nflog],
  [PKTAP, pktap],
  [276, cooked2],
]);

const datagramIn = (frame: Frame, link: number, at: number, end: number): number => {
  const layer = LAYERS.get(link);
  return layer === undefined ? NONE.unknownLink : layer(frame, at, end);
};

/** Index of the first byte of the IP header in frame.view, or one of NONE. */
export const datagramOffset = (frame: Frame): number => {
  const end = frame.at + frame.captured;
  // Nearly every capture is of Ethernet.
  if (frame.link === 1) return afterEtherType(frame, frame.at + 12, end);
  return datagramIn(frame, frame.link, frame.at, end);
};
