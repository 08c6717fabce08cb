/**
 * Parses one IP datagram into one PACKET record. Lengths come from the IP headers, never from the captured length, so neither the snap
 * length nor Ethernet padding affects them. A datagram with a valid IP header reaches its destination, so it counts as a packet even
 * if its transport header is broken.
 */
import { PACKET, PACKET_MARK, SPEECH } from '#proto/flow-batch.ts';
import { DHCP_SERVER } from '#proto/service-ports.ts';
import { isNamePort, putClaim } from './claimed-name.ts';
import { putMessage } from './client-message.ts';
import { putClues } from './clues.ts';
import { datagramLoginAt, isLoginPort } from './datagram-login.ts';
import { datagramDoubtsAt, streamNumberAt } from './datagram-words.ts';
import { isDenial } from './denial.ts';
import type { Headers } from './duplicates.ts';
import { continuesHeader, type Firsts, noteFirst } from './fragments.ts';
import type { Frame } from './framing.ts';
import { hashOfLetters, lettersAt, webTextAt } from './letters.ts';
import { NONE } from './link.ts';
import { putNamedAddresses, putTcpAddresses } from './named-address.ts';
import { DNS_PORT, putQuestion } from './question.ts';
import { keptEndOf, speechAt } from './speech.ts';
import { insideOf, NO_TUNNEL, type Trust } from './tunnel.ts';
import { unfinishedOf } from './web-marks.ts';
import { putWords } from './words.ts';

const { offset: P, size: SIZE } = PACKET;

const PROTOCOL = { icmp: 1, tcp: 6, udp: 17, icmpv6: 58, sctp: 132 } as const;
const EXTENSION = { hopByHop: 0, routing: 43, fragment: 44, auth: 51, options: 60 } as const;
const EXTENSIONS_MAX = 16;

export type DatagramOutcome = 'packet' | 'not-ip' | 'malformed';

/** The position and length of the upper layer. `from` is the offset of a later fragment. One object is reused for all packets. */
type Upper = { protocol: number; at: number; bytes: number; marks: number; from: number };
const upper: Upper = { protocol: 0, at: 0, bytes: 0, marks: 0, from: 0 };

const headers = { identification: 0, fragment: 0, at: 0, endAt: 0 };
/** The headers of the datagram that was read last. */
export const lastHeaders: Headers = headers;

const ADDRESS_V4_PREFIX_AT = 10;

const copyAddress4 = (out: DataView, to: number, frame: Frame, from: number): void => {
  out.setFloat64(to, 0, true);
  out.setUint16(to + 8, 0, true);
  out.setUint16(to + ADDRESS_V4_PREFIX_AT, 0xffff, true);
  out.setUint32(to + 12, frame.view.getUint32(from, true), true);
};

const copyAddress6 = (out: DataView, to: number, frame: Frame, from: number): void => {
  for (let i = 0; i < 16; i += 4) {
    out.setUint32(to + i, frame.view.getUint32(from + i, true), true);
  }
};

/** No link has an MTU so small that it fragments below the first limit, and no datagram exceeds the second (RFC 791, 3.1). */
const PART_BYTES_MIN = 200;
const DATAGRAM_BYTES_MAX = 65_535;

const markLaterFragment = (from: number, bytes: number): void => {
  upper.from = from;
  upper.marks |= PACKET_MARK.laterFragment;
  if (from < PART_BYTES_MIN || from + bytes > DATAGRAM_BYTES_MAX) upper.marks |= PACKET_MARK.parts;
};

const ipv4 = (frame: Frame, at: number, end: number, out: DataView, base: number): boolean => {
  if (at + 20 > end) return false;
  const { view } = frame;
  const headerBytes = (view.getUint8(at) & 0x0f) * 4;
  let totalBytes = view.getUint16(at + 2, false);
  // Segmentation offload leaves the length at 0, so the wire length is used instead, as in tcpdump.
  if (totalBytes === 0) totalBytes = frame.originalBytes - (at - frame.at);
  if (headerBytes < 20 || totalBytes < headerBytes || totalBytes > 0xffff_ffff) return false;
  const fragment = view.getUint16(at + 6, false);
  headers.identification = view.getUint16(at + 4, false);
  headers.fragment = fragment;
  upper.marks = 0;
  if ((fragment & 0x3fff) !== 0) upper.marks |= PACKET_MARK.fragment;
  if ((fragment & 0x1fff) !== 0)
    markLaterFragment((fragment & 0x1fff) * 8, totalBytes - headerBytes);
  upper.protocol = view.getUint8(at + 9);
  upper.at = at + headerBytes;
  upper.bytes = totalBytes - headerBytes;
  out.setUint32(base + P.ipBytes, totalBytes, true);
  out.setUint8(base + P.ttl, view.getUint8(at + 8));
  copyAddress4(out, base + P.source, frame, at + 12);
  copyAddress4(out, base + P.destination, frame, at + 16);
  return true;
};

/** Walks the extension headers (RFC 8200, 4); false where the capture or the datagram ends within them. */
const extensions = (frame: Frame, end: number): boolean => {
  const { view } = frame;
  for (let i = 0; i < EXTENSIONS_MAX; i++) {
    const next = upper.protocol;
    const isKnown =
      next === EXTENSION.hopByHop ||
      next === EXTENSION.routing ||
      next === EXTENSION.options ||
      next === EXTENSION.auth ||
      next === EXTENSION.fragment;
    if (!isKnown || (upper.marks & PACKET_MARK.laterFragment) !== 0) return true;
    if (upper.at + 8 > end) return false;
    let bytes = (view.getUint8(upper.at + 1) + 1) * 8;
    if (next === EXTENSION.auth) bytes = (view.getUint8(upper.at + 1) + 2) * 4;
    if (next === EXTENSION.fragment) {
      bytes = 8;
      const field = view.getUint16(upper.at + 2, false);
      if ((field & 0xfff9) !== 0) upper.marks |= PACKET_MARK.fragment;
      headers.identification = view.getInt32(upper.at + 4, false);
      headers.fragment = field;
      if ((field & 0xfff8) !== 0) markLaterFragment(field & 0xfff8, upper.bytes - bytes);
    }
    if (bytes > upper.bytes) return false;
    upper.protocol = view.getUint8(upper.at);
    upper.at += bytes;
    upper.bytes -= bytes;
  }
  return false;
};

const ipv6 = (frame: Frame, at: number, end: number, out: DataView, base: number): boolean => {
  if (at + 40 > end) return false;
  const { view } = frame;
  let payloadBytes = view.getUint16(at + 4, false);
  if (payloadBytes === 0) payloadBytes = Math.max(0, frame.originalBytes - (at - frame.at) - 40);
  headers.identification = 0;
  headers.fragment = 0;
  upper.marks = PACKET_MARK.ipv6;
  upper.protocol = view.getUint8(at + 6);
  upper.at = at + 40;
  upper.bytes = payloadBytes;
  out.setUint32(base + P.ipBytes, 40 + payloadBytes, true);
  out.setUint8(base + P.ttl, view.getUint8(at + 7));
  copyAddress6(out, base + P.source, frame, at + 8);
  copyAddress6(out, base + P.destination, frame, at + 24);
  const isCut = !extensions(frame, end);
  if (isCut && (upper.marks & PACKET_MARK.laterFragment) === 0)
    upper.marks |= PACKET_MARK.headerCut;
  return true;
};

/** If a transport header does not fit its datagram, only the ports are trusted, and the packet has no payload. */
const broken = (frame: Frame, end: number, out: DataView, base: number): void => {
  if (upper.bytes >= 4 && upper.at + 4 <= end) ports(frame, out, base);
  upper.marks |= PACKET_MARK.headerCut;
  upper.bytes = 0;
};

const tcp = (frame: Frame, end: number, out: DataView, base: number): void => {
  const { view } = frame;
  const { at } = upper;
  if (upper.bytes < 20) return broken(frame, end, out, base);
  if (at + 20 > end) {
    upper.marks |= PACKET_MARK.headerCut;
    if (at + 4 <= end) ports(frame, out, base);
    if (at + 14 > end) return;
  } else {
    ports(frame, out, base);
    out.setUint16(base + P.windowBytes, view.getUint16(at + 14, false), true);
  }
  const headerBytes = (view.getUint8(at + 12) >> 4) * 4;
  if (headerBytes < 20 || headerBytes > upper.bytes) return broken(frame, end, out, base);
  out.setUint32(base + P.tcpSequence, view.getUint32(at + 4, false), true);
  out.setUint32(base + P.tcpAcknowledgement, view.getUint32(at + 8, false), true);
  out.setUint8(base + P.tcpFlags, view.getUint8(at + 13));
  out.setUint16(base + P.headerBytes, headerBytes, true);
  upper.bytes -= headerBytes;
  const payloadAt = at + headerBytes;
  if (upper.bytes > 0) {
    const kept = keptEndOf(payloadAt, upper.bytes, end);
    const words = speechAt(view, payloadAt, kept);
    const isDenied =
      words === SPEECH.other && isAnswer(out, base) && isDenial(view, payloadAt, kept);
    const speech = isDenied ? SPEECH.denial : words;
    const text = webTextAt(view, payloadAt, kept, speech);
    upper.marks |= putWords(view, payloadAt, kept, speech, out, base, text);
    putClues(view, payloadAt, kept, speech, out, base, text);
    if (speech === SPEECH.webRequest) {
      out.setUint8(base + P.unfinished, unfinishedOf(text, upper.bytes));
    }
    if (isDns(out, base)) {
      // Over TCP the length of the message comes first (RFC 1035, 4.2.2).
      putQuestion(view, payloadAt + 2, kept, out, base);
      putTcpAddresses(view, payloadAt + 2, kept, out, base);
    } else if (speech === SPEECH.other && !isAnswer(out, base)) {
      putMessage(view, payloadAt, upper.bytes, kept, out, base);
    }
  }
};

const ports = (frame: Frame, out: DataView, base: number): void => {
  out.setUint16(base + P.sourcePort, frame.view.getUint16(upper.at, false), true);
  out.setUint16(base + P.destinationPort, frame.view.getUint16(upper.at + 2, false), true);
};

const isDns = (out: DataView, base: number): boolean =>
  out.getUint16(base + P.destinationPort, true) === DNS_PORT ||
  out.getUint16(base + P.sourcePort, true) === DNS_PORT;

/** The server usually has the lower port. */
const isAnswer = (out: DataView, base: number): boolean =>
  out.getUint16(base + P.sourcePort, true) < out.getUint16(base + P.destinationPort, true);

const lowerPort = (out: DataView, base: number): number =>
  Math.min(out.getUint16(base + P.destinationPort, true), out.getUint16(base + P.sourcePort, true));

const isLogin = (out: DataView, base: number): boolean =>
  isLoginPort(out.getUint16(base + P.destinationPort, true)) ||
  isLoginPort(out.getUint16(base + P.sourcePort, true));

/** The offset of a BOOTP message's hardware address (RFC 2131, figure 1), from the start of the UDP header. */
const HARDWARE_AT = 8 + 28;

const dhcpClient = (view: DataView, at: number, end: number): number => {
  if (at + HARDWARE_AT + 6 > end || view.getUint16(at + 2, false) !== DHCP_SERVER) return 0;
  const low = view.getUint32(at + HARDWARE_AT + 2, false);
  // Knuth's multiplier spreads consecutive addresses. 0 is reserved for packets without a client.
  return Math.imul(low ^ view.getUint16(at + HARDWARE_AT, false), 0x9e3779b1) >>> 0 || 1;
};

const udp = (frame: Frame, end: number, out: DataView, base: number): void => {
  if (upper.bytes < 8) return broken(frame, end, out, base);
  if (upper.at + 4 <= end) ports(frame, out, base);
  else upper.marks |= PACKET_MARK.headerCut;
  out.setUint16(base + P.headerBytes, 8, true);
  upper.bytes -= 8;
  out.setUint32(base + P.clientHash, dhcpClient(frame.view, upper.at, end), true);
  const payloadAt = upper.at + 8;
  const kept = Math.min(end, payloadAt + upper.bytes);
  if (isDns(out, base)) {
    putQuestion(frame.view, payloadAt, kept, out, base);
    putNamedAddresses(frame.view, payloadAt, kept, out, base);
  } else if (isLogin(out, base)) {
    out.setUint32(base + P.clientHash, datagramLoginAt(frame.view, payloadAt, kept), true);
  } else if (isNamePort(out.getUint16(base + P.sourcePort, true))) {
    putClaim(frame.view, payloadAt, kept, out, base);
  } else {
    const doubts = datagramDoubtsAt(frame.view, payloadAt, kept, lowerPort(out, base));
    out.setUint32(base + P.doubts, doubts, true);
    const sourcePort = out.getUint16(base + P.sourcePort, true);
    const number = streamNumberAt(frame.view, payloadAt, kept, upper.bytes, sourcePort);
    out.setUint32(base + P.tcpSequence, number, true);
  }
};

const ECHO_REQUESTS: ReadonlySet<number> = new Set([8, 128]);
/** Ping programs begin the payload with a time, a number and an address. The bytes after those are a fixed pattern. */
const ECHO_FROM = 24;
const ECHO_BYTES = 24;

/** A hash of the ping payload, which was captured up to `end`; 0 if the payload is too short. */
const echoHash = (view: DataView, at: number, end: number): number => {
  const from = at + ECHO_FROM;
  return from + ECHO_BYTES > end ? 0 : hashOfLetters(lettersAt(view, from, end, ECHO_BYTES));
};

const icmp = (frame: Frame, end: number, out: DataView, base: number): void => {
  if (upper.bytes >= 2 && upper.at + 2 <= end) {
    out.setUint8(base + P.icmpType, frame.view.getUint8(upper.at));
    out.setUint8(base + P.icmpCode, frame.view.getUint8(upper.at + 1));
  } else upper.marks |= PACKET_MARK.headerCut;
  upper.bytes = Math.max(0, upper.bytes - 8);
  const isAsked = ECHO_REQUESTS.has(out.getUint8(base + P.icmpType));
  if (isAsked) out.setUint32(base + P.nameHash, echoHash(frame.view, upper.at + 8, end), true);
};

const upperLayer = (frame: Frame, end: number, out: DataView, base: number): void => {
  if ((upper.marks & PACKET_MARK.laterFragment) !== 0) return;
  switch (upper.protocol) {
    case PROTOCOL.tcp:
      return tcp(frame, end, out, base);
    case PROTOCOL.udp:
      return udp(frame, end, out, base);
    case PROTOCOL.icmp:
    case PROTOCOL.icmpv6:
      return icmp(frame, end, out, base);
    case PROTOCOL.sctp:
      // The SCTP header begins with the ports (RFC 9260, 3.1).
      if (upper.at + 4 <= end) ports(frame, out, base);
  }
};

/** Clears the record and reads the IP header at `at` into it. Afterwards `upper` describes the next layer. */
const readHeader = (
  frame: Frame,
  at: number,
  end: number,
  out: DataView,
  base: number,
): DatagramOutcome => {
  for (let i = 0; i < SIZE; i += 8) out.setFloat64(base + i, 0, true);
  if (at >= end) return 'malformed';
  const version = frame.view.getUint8(at) >> 4;
  if (version !== 4 && version !== 6) return 'not-ip';
  const good = version === 4 ? ipv4(frame, at, end, out, base) : ipv6(frame, at, end, out, base);
  return good ? 'packet' : 'malformed';
};

/** The maximum depth of nested tunnels that are decapsulated. */
const TUNNELS_MAX = 4;
const REST = -11;

export type Tunnels = {
  readonly trust: Trust;
  /** First fragments of tunnels, and first fragments that end within a TCP header. */
  readonly opened: Firsts;
  readonly split: Firsts;
  /** Packets of tunnels whose sender is not trusted. */
  closed: number;
};

export const newTunnels = (trust: Trust): Tunnels => ({
  trust,
  opened: new Map(),
  split: new Map(),
  closed: 0,
});

const fragmentKey = (frame: Frame, at: number, out: DataView, base: number): string => {
  const isV4 = (upper.marks & PACKET_MARK.ipv6) === 0;
  // In IPv6, the identification is the last field of the fragment header, which comes right before the upper layer.
  const [idAt, bytes] = isV4 ? [at + 4, 2] : [upper.at - 4, 4];
  const isThere = idAt + bytes <= frame.at + frame.captured;
  const id = !isThere ? 0 : isV4 ? frame.view.getUint16(idAt) : frame.view.getUint32(idAt);
  return `${id} ${out.getUint32(base + P.source + 12)} ${out.getUint32(base + P.destination + 12)}`;
};

/** A TCP header split across fragments counts as one attempt, at its first fragment. `bytes` is the size of this fragment. */
const heedSplitHeader = (split: Firsts, key: string, bytes: number): void => {
  if ((upper.marks & PACKET_MARK.laterFragment) !== 0) {
    if (continuesHeader(split, key, upper.from, bytes)) upper.marks |= PACKET_MARK.headerCut;
  } else if ((upper.marks & PACKET_MARK.headerCut) !== 0) noteFirst(split, key, bytes);
};

/** Returns the offset of the inner datagram, or a negative code that says why there is none. */
const openTunnel = (
  frame: Frame,
  at: number,
  end: number,
  out: DataView,
  base: number,
  tunnels: Tunnels,
): number => {
  const isFragment = (upper.marks & PACKET_MARK.fragment) !== 0;
  const key = isFragment ? fragmentKey(frame, at, out, base) : '';
  const isLater = (upper.marks & PACKET_MARK.laterFragment) !== 0;
  if (isLater) return tunnels.opened.has(key) ? REST : NO_TUNNEL;
  const inside = insideOf(frame, upper.protocol, upper.at, end);
  if (inside === NO_TUNNEL) return NO_TUNNEL;
  if (!tunnels.trust(new Uint8Array(out.buffer, out.byteOffset + base + P.source, 16))) {
    if (inside >= 0) tunnels.closed += 1;
    return NO_TUNNEL;
  }
  if (isFragment) noteFirst(tunnels.opened, key, upper.bytes);
  return inside;
};

const isTunnelled = (protocol: number): boolean =>
  protocol === PROTOCOL.udp || protocol === 4 || protocol === 41 || protocol === 47;

/**
 * Reads the datagram at `at` into record `row` of `out`. For a tunnel, it reads the inner datagram instead. The caller sets the
 * record's time, number and file.
 */
export const readDatagram = (
  frame: Frame,
  at: number,
  out: DataView,
  row: number,
  tunnels: Tunnels,
): DatagramOutcome => {
  const end = frame.at + frame.captured;
  const base = row * SIZE;
  let next = at;
  for (let depth = 0; ; depth++) {
    const outcome = readHeader(frame, next, end, out, base);
    if (outcome !== 'packet') return outcome;
    if (!isTunnelled(upper.protocol) || depth === TUNNELS_MAX) break;
    const inside = openTunnel(frame, next, end, out, base, tunnels);
    if (inside === NO_TUNNEL) break;
    if (inside < 0) return inside === NONE.cut ? 'malformed' : 'not-ip';
    next = inside;
  }
  const { bytes } = upper;
  headers.at = upper.at;
  headers.endAt = upper.at + bytes;
  // Padding, a checksum and the trailer of a tap are no payload.
  upperLayer(frame, Math.min(end, headers.endAt), out, base);
  if (upper.protocol === PROTOCOL.tcp && (upper.marks & PACKET_MARK.fragment) !== 0) {
    heedSplitHeader(tunnels.split, fragmentKey(frame, next, out, base), bytes);
  }
  out.setUint32(base + P.payloadBytes, upper.bytes, true);
  out.setUint8(base + P.protocol, upper.protocol);
  out.setUint8(base + P.marks, upper.marks);
  return 'packet';
};
