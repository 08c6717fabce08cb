/**
 * IPv4 and IPv6 addresses and networks share one 128-bit space. IPv4 addresses are mapped to ::ffff:a.b.c.d (RFC 4291, 2.5.5.2), so
 * both spellings give the same address and neither can bypass a guardrail.
 */

export const ADDRESS_BYTES = 16;
const MAPPED_PREFIX = 96;
const ADDRESS_BITS = 128;

/** 16 bytes, network order. */
export type Address = Uint8Array;

export type Cidr = {
  /** The host bits are 0. */
  readonly address: Address;
  /** 0..128 in the common space: an IPv4 /24 is 120. */
  readonly bits: number;
};

/** The address family and the prefix length within that family, as operators write them. */
export type CidrFamily = { readonly family: 4 | 6; readonly prefix: number };

/** Dotted quad without leading zeros (which some read as octal), or RFC 4291 text without a zone.
 * undefined for everything else. */
export const parseIp = (text: string): Address | undefined => {
  const quad = parseQuad(text);
  if (quad !== undefined) return mapped(quad);
  return parseV6(text);
};

/** Removes the brackets that an IPv6 address has in a URL. Sockets would take it for a name with them. */
export const unbracketed = (host: string): string => host.replace(/^\[(.*:.*)\]$/, '$1');

/** Parses `address/prefix` and clears the host bits. An address without a prefix is rejected. */
export const parseCidr = (text: string): Cidr | undefined => {
  const slash = text.indexOf('/');
  if (slash < 0) return undefined;
  const address = parseIp(text.slice(0, slash));
  const prefixText = text.slice(slash + 1);
  if (address === undefined || !/^(?:0|[1-9]\d{0,2})$/.test(prefixText)) return undefined;
  const dotted = !text.includes(':');
  const bits = Number(prefixText) + (dotted ? MAPPED_PREFIX : 0);
  return bits > ADDRESS_BITS ? undefined : { address: masked(address, bits), bits };
};

/** The network of exactly one address. */
export const hostCidr = (address: Address): Cidr => ({ address, bits: ADDRESS_BITS });

/** Parses a network, or an address as the network that holds only it. */
export const parseNetwork = (text: string): Cidr | undefined => {
  const address = parseIp(text);
  return address === undefined ? parseCidr(text) : hostCidr(address);
};

/** Two networks share an address exactly when one holds the other. */
export const overlaps = (a: Cidr, b: Cidr): boolean => {
  const bits = Math.min(a.bits, b.bits);
  return samePrefix(a.address, b.address, bits);
};

export const contains = (network: Cidr, address: Address): boolean =>
  samePrefix(network.address, address, network.bits);

/** Whether every address of `inner` is in `outer`. */
export const encloses = (outer: Cidr, inner: Cidr): boolean =>
  outer.bits <= inner.bits && overlaps(outer, inner);

export const isV4 = (address: Address): boolean => {
  for (let i = 0; i < 10; i += 1) if (address[i] !== 0) return false;
  return address[10] === 0xff && address[11] === 0xff;
};

/** Whether the 16 bytes at `at` are an IPv4 address. It runs for each packet, so it reads only three of them. */
export const isV4At = (view: DataView, at: number): boolean =>
  view.getUint8(at) === 0 && view.getUint16(at + 10) === 0xffff;

/** A network is IPv4 if it contains only mapped addresses. Any other is IPv6, even if it includes the mapped range. */
export const familyOf = ({ address, bits }: Cidr): CidrFamily =>
  bits >= MAPPED_PREFIX && isV4(address)
    ? { family: 4, prefix: bits - MAPPED_PREFIX }
    : { family: 6, prefix: bits };

/** Whether an IPv6 network contains the whole IPv4-mapped range. */
export const holdsAllV4 = (cidr: Cidr): boolean =>
  cidr.bits < MAPPED_PREFIX && contains(cidr, mapped([0, 0, 0, 0]));

/** Returns the canonical form: a dotted quad for IPv4 (including mapped addresses), and RFC 5952 for IPv6. */
export const formatIp = (address: Address): string =>
  isV4(address) ? `${address[12]}.${address[13]}.${address[14]}.${address[15]}` : formatV6(address);

export const formatCidr = (cidr: Cidr): string =>
  `${formatIp(cidr.address)}/${familyOf(cidr).prefix}`;

/** Returns an address or a network in its canonical form, and any other text as it is. */
export const canonicalText = (text: string): string => {
  const address = parseIp(text);
  if (address !== undefined) return formatIp(address);
  const network = parseCidr(text);
  return network === undefined ? text : formatCidr(network);
};

const [ZERO, DOT] = [0x30, 0x2e];

/** Parses without allocating substrings, because every line of a log has two addresses. */
const parseQuad = (text: string): number[] | undefined => {
  const octets: number[] = [];
  let octet = -1;
  for (let at = 0; at <= text.length; at += 1) {
    const code = at < text.length ? text.charCodeAt(at) : DOT;
    if (code === DOT) {
      if (octet < 0 || octets.push(octet) > 4) return undefined;
      octet = -1;
    } else {
      if (code < ZERO || code > ZERO + 9 || octet === 0) return undefined;
      octet = 10 * Math.max(0, octet) + code - ZERO;
      if (octet > 255) return undefined;
    }
  }
  return octets.length === 4 ? octets : undefined;
};

/** The IPv4 address with these four bytes. */
export const mapped = (quad: ArrayLike<number>): Address => {
  const address = new Uint8Array(ADDRESS_BYTES);
  address[10] = 0xff;
  address[11] = 0xff;
  for (let i = 0; i < 4; i += 1) address[12 + i] = quad[i]!;
  return address;
};

const parseV6 = (text: string): Address | undefined => {
  const halves = text.split('::');
  if (halves.length > 2) return undefined;
  const open = halves.length === 2;
  const head = groupsOf(halves[0]!, !open);
  const tail = groupsOf(halves[1] ?? '', true);
  if (head === undefined || tail === undefined) return undefined;
  const missing = 8 - head.length - tail.length;
  if (open ? missing < 1 : missing !== 0) return undefined;
  const groups = [...head, ...new Array<number>(missing).fill(0), ...tail];
  const address = new Uint8Array(ADDRESS_BYTES);
  for (const [i, group] of groups.entries()) {
    address[i * 2] = group >>> 8;
    address[i * 2 + 1] = group & 0xff;
  }
  return address;
};

/** Parses colon-separated 16-bit groups. If `last` is set, a dotted quad may replace the last two. */
const groupsOf = (text: string, last: boolean): number[] | undefined => {
  if (text === '') return [];
  const parts = text.split(':');
  const groups: number[] = [];
  for (const [i, part] of parts.entries()) {
    const quad = last && i === parts.length - 1 ? parseQuad(part) : undefined;
    if (quad !== undefined) {
      groups.push(quad[0]! * 256 + quad[1]!, quad[2]! * 256 + quad[3]!);
    } else if (/^[0-9a-f]{1,4}$/i.test(part)) {
      groups.push(Number.parseInt(part, 16));
    } else {
      return undefined;
    }
  }
  return groups;
};

const formatV6 = (address: Address): string => {
  const groups = Array.from({ length: 8 }, (_, i) => address[i * 2]! * 256 + address[i * 2 + 1]!);
  const gap = longestZeros(groups);
  const text = (from: number, to: number): string =>
    groups
      .slice(from, to)
      .map((group) => group.toString(16))
      .join(':');
  if (gap.length < 2) return text(0, 8);
  return `${text(0, gap.start)}::${text(gap.start + gap.length, 8)}`;
};

/** The first of the longest runs of zero groups (RFC 5952, 4.2.3). */
const longestZeros = (groups: readonly number[]): { start: number; length: number } => {
  let best = { start: 0, length: 0 };
  let length = 0;
  for (const [i, group] of groups.entries()) {
    length = group === 0 ? length + 1 : 0;
    if (length > best.length) best = { start: i - length + 1, length };
  }
  return best;
};

const maskOf = (bits: number): number => (0xff00 >> bits) & 0xff;

/** A copy of the address with all but its first `bits` cleared. */
export const masked = (address: Address, bits: number): Address =>
  address.map((byte, i) => byte & maskOf(Math.min(8, Math.max(0, bits - i * 8))));

const samePrefix = (a: Address, b: Address, bits: number): boolean => {
  const whole = bits >>> 3;
  for (let i = 0; i < whole; i += 1) if (a[i] !== b[i]) return false;
  if (whole === ADDRESS_BYTES) return true;
  return ((a[whole]! ^ b[whole]!) & maskOf(bits & 7)) === 0;
};

export const PORT_MAX = 65_535;

/** The start of the ephemeral port range. */
export const CLIENT_PORT_FROM = 32_768;
/** Lower ports belong to well-known services (RFC 6335, 6). NAT gateways and old systems give clients any port from here up. */
export const USER_PORT_FROM = 1_024;

/** How often TCP sends a segment before giving up. More segments with ACK indicate one direction of a working stream. */
export const SEGMENT_REPEATS_MAX = 6;

/** Whether an IP protocol number is that of ICMP or ICMPv6. */
export const isIcmp = (protocol: number): boolean => protocol === 1 || protocol === 58;

/** `type` is the ICMP or ICMPv6 type, and is ignored for other protocols. */
export const isEchoRequest = (protocol: number, type: number): boolean =>
  protocol === 1 ? type === 8 : protocol === 58 && type === 128;

/** The protocol number of packet records that represent ARP messages. No IP protocol has it (RFC 3692, 2.1). */
export const ARP_PROTOCOL = 255;

export const TCP = 6;
export const UDP = 17;
