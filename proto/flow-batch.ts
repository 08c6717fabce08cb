/**
 * What travels in shared memory between telemetry, features, the engines and the ensemble: packets,
 * flows (vector + columns) and windows. All times are capture time. Addresses are 16 bytes (IPv4 as
 * ::ffff:a.b.c.d). Every record is little-endian; see record-layout.ts.
 *
 *   const view = recordsOf(message.columns);
 *   FLOW.get.packets(view, row); FLOW.address.source(view, row); flowFirstMs(view, row)
 *   vectorAt(floatsOf(message.vectors), row)[F.syn_flag_cnt]
 */

import { layoutOf } from './record-layout.ts';

export {
  areFinite,
  F,
  FEATURE_COUNT,
  FEATURE_NAMES,
  type FeatureName,
  isVector,
  vectorAt,
} from './features.ts';
export { QUESTION } from './questions.ts';
export { bytesOf, floatsOf, recordsOf } from './record-layout.ts';
export {
  isServedByMany,
  LOGIN_DOUBT,
  REPEATS_MAX,
  REPEATS_UNIT,
  repeatedRequests,
  WINDOW,
  WINDOW_SIDES,
  WINDOW_SPANS_MS,
  type WindowSide,
  windowSide,
} from './window.ts';

/** Most packets or flows in one batch. */
export const BATCH_MAX = 1_000;
/** Most windows in one batch: what fits the 512 KiB of a shared field. */
export const WINDOWS_MAX = 1_720;

/** One packet, telemetry -> features. */
export const PACKET = layoutOf({
  /** Capture time, whole microseconds since 1970. */
  timeUs: 'f64',
  /**
   * 1-based number of the packet in its file, as a reader of captures counts; synthetic: in the
   * run.
   */
  number: 'f64',
  source: 'address',
  destination: 'address',
  /** Place of the file in the sorted list of the source. */
  fileIndex: 'u32',
  /** Length of the IP datagram from its own header (not the captured length, no Ethernet padding). */
  ipBytes: 'u32',
  /** IP length - IP headers - L4 header. Of a non-first fragment: all that follows the IP headers. */
  payloadBytes: 'u32',
  /**
   * Of a DHCP request, its client's hardware address, hashed: whoever asks for an address has none yet. Of a web request, the
   * name and password in it, hashed; of a web answer, 1 where it would refuse them. 0 = none.
   */
  clientHash: 'u32',
  /**
   * TCP sequence and acknowledgement numbers. Of a DNS answer over UDP, the networks of the first two addresses in it
   * (`networkAt`). Of RTP and WireGuard, the first is its number in its stream (`streamNumberAt`). 0 = none.
   */
  tcpSequence: 'u32',
  tcpAcknowledgement: 'u32',
  /** Of a DNS message: the registered domain that it is about (DOMAIN_LETTERS). Of a web request: a hash of its path. */
  domainHead: 'u32',
  domainTail: 'u32',
  /**
   * A hash of the name below that domain; of a ping one of its end; of a web request one of its first line, or of what it has up to
   * the sign of an intrusion; of a web answer that sends the browser elsewhere, one of the line that would bring a form to there.
   */
  nameHash: 'u32',
  /** Bits of CLUE and DOUBT (clues.ts, doubts.ts). */
  clues: 'u32',
  doubts: 'u32',
  /** 0 where there are none or a fragment hides them. */
  sourcePort: 'u16',
  destinationPort: 'u16',
  /** TCP data offset x 4, UDP 8, ICMP 0 (as CICFlowMeter counts it), others 0. */
  headerBytes: 'u16',
  /** TCP window field, unscaled. */
  windowBytes: 'u16',
  /**
   * Label of a generated or labelled packet (an index the source keeps). FOR EVALUATION ONLY: no
   * engine reads it.
   */
  labelIndex: 'u16',
  /** Bits of QUESTION; without `asked` they are about the server of the conversation. 0 = nothing is known, or it was cut off. */
  question: 'u16',
  /** IANA: 6 TCP, 17 UDP, 1 ICMP, 58 ICMPv6 ... */
  protocol: 'u8',
  /** Bits of TCP_FLAG. */
  tcpFlags: 'u8',
  /** Bits of PACKET_MARK. */
  marks: 'u8',
  icmpType: 'u8',
  icmpCode: 'u8',
  /** IPv4 TTL or IPv6 hop limit. */
  ttl: 'u8',
  /** One of SPEECH. */
  speech: 'u8',
  /** Length of the name below the registered domain. */
  nameBytes: 'u8',
  /** What it shows of somebody who breaks in (intrusions.ts); 0 = nothing. */
  intrusion: 'u8',
  /** 1 where a web request begins here and is not seen to end. */
  unfinished: 'u8',
});

/**
 * The first twelve letters of a domain are two numbers of six digits to the base of 39, the most significant first: a digit
 * is the place of its letter here, from 1; 0 ends the text.
 */
export const DOMAIN_LETTERS = 'abcdefghijklmnopqrstuvwxyz0123456789-.';

/** What the payload of a TCP segment begins with; `unseen` also where it has none, or the capture left it out. */
export const SPEECH = {
  unseen: 0,
  other: 1,
  /** A server refuses a login. */
  refusal: 2,
  ssh: 3,
  webRequest: 4,
  webAnswer: 5,
  /** TLS, or something packed like it. */
  secret: 6,
  /** A web server does not have what it was asked for. */
  webError: 7,
  /** A remote desktop: RDP or VNC. */
  desktop: 8,
  /** A directory (LDAP) lets somebody in. */
  welcome: 9,
  /** A server says in words that a login has failed, in no protocol that is known by its refusals. */
  denial: 10,
  /** Machines hand each other parts of an update (Delivery Optimization of Windows). */
  updates: 11,
  /** A server turns down a command, in words that speak of no login: a refusal only where that brought a password. */
  error: 12,
} as const;

/** In place of the number of a datagram in its stream: it is video that has no such numbers. */
export const UNNUMBERED_STREAM = 1;

export const TCP_FLAG = {
  fin: 0x01,
  syn: 0x02,
  rst: 0x04,
  psh: 0x08,
  ack: 0x10,
  urg: 0x20,
  ece: 0x40,
  cwr: 0x80,
} as const;

export const PACKET_MARK = {
  ipv6: 0x01,
  /** Part of a fragmented datagram, the first part included. */
  fragment: 0x02,
  /** A later part: ports, flags and headers are unknown. */
  laterFragment: 0x04,
  /** Capture or datagram ends inside the L4 header: what that hides is 0. On a later fragment: it continues such a header. */
  headerCut: 0x08,
  /** It asks a web server for its home page, whatever it says besides. */
  homePage: 0x10,
  /** A web server answers with a page for people. */
  page: 0x20,
  /** A web request is for hundreds of parts, full of nonsense, or sent header by header; or a later fragment fits no honest datagram. */
  parts: 0x40,
  /** A proxy passes on what somebody else has asked a web server. */
  passedOn: 0x80,
} as const;

/**
 * How far the initiator (`source`) proved that it receives what it asked for. `syn`: its SYN was
 * seen. `complete`: it acknowledged a sequence number that only a receiver of the responder's
 * packets knows, so its address is not spoofed. `none`: neither (not TCP, or begun before the
 * capture).
 */
export const HANDSHAKES = ['none', 'syn', 'complete'] as const;
export type Handshake = (typeof HANDSHAKES)[number];

/**
 * Why a flow ended. `active` = 120 s flow timeout; `evicted` = least recently used of a full table;
 * `flush` = the source ended; `row` = it came as a finished flow.
 */
export const CLOSE_REASONS = ['fin', 'rst', 'active', 'evicted', 'flush', 'row', 'idle'] as const;
export type CloseReason = (typeof CLOSE_REASONS)[number];

/**
 * Side columns of one finished flow, beside its vector: row i of `columns` belongs to row i of
 * `vectors`.
 */
export const FLOW = layoutOf({
  /** Capture time of the first and last packet, whole microseconds since 1970 (see flowFirstMs). */
  firstUs: 'f64',
  lastUs: 'f64',
  /** Origin: number of the first packet (or row), 1-based, in file `fileIndex`. */
  originNumber: 'f64',
  /** Both directions, IP headers included (rows of a flow file: L4 header + payload). */
  bytes: 'f64',
  payloadBytes: 'f64',
  /** The initiator: sender of the first packet. */
  source: 'address',
  destination: 'address',
  /** Both directions. */
  packets: 'u32',
  forwardPackets: 'u32',
  fileIndex: 'u32',
  /**
   * DNS: the domain below which most was asked, the newest name, and the length of all that were not asked right before. Where
   * `questions` is 0, the first is a hash of the path that was asked of a web server last. Of pings, `nameBytes` is the payload of
   * those that did not say the same as the one before.
   */
  domainHead: 'u32',
  domainTail: 'u32',
  nameHash: 'u32',
  nameBytes: 'u32',
  questions: 'u32',
  unusualQuestions: 'u32',
  noSuchNames: 'u32',
  /** Bits of CLUE and DOUBT (clues.ts, doubts.ts). */
  clues: 'u32',
  doubts: 'u32',
  /** Pauses that the responder ended, by saying something. */
  wakes: 'u32',
  sourcePort: 'u16',
  destinationPort: 'u16',
  /**
   * Index in the label table of the source. FOR EVALUATION ONLY: no engine reads it. 0 = no label.
   */
  labelIndex: 'u16',
  /** Bits of CONTEXT (context.ts). */
  context: 'u16',
  protocol: 'u8',
  /** Index in HANDSHAKES. */
  handshake: 'u8',
  /** Index in CLOSE_REASONS. */
  closeReason: 'u8',
  /** Bits of FLOW_MARK. */
  marks: 'u8',
  icmpType: 'u8',
  icmpCode: 'u8',
  /** Bits of EXCHANGE (exchange.ts), and a hash of the password that was tried; 0 = none. */
  exchange: 'u16',
  loginHash: 'u32',
});

export const FLOW_MARK = {
  ipv6: 0x01,
  /** At least one fragment among the packets. */
  fragments: 0x02,
  /** A row without addresses: source and destination are ::. */
  addressUnknown: 0x04,
  /** A row without a timestamp: firstUs is made up from the row number, or is when an exporter told of it. */
  timeUnknown: 0x08,
  /** From an exporter (NetFlow, IPFIX), which measures less: what it cannot say is NaN in the vector. */
  exported: 0x10,
  /** One direction was told; of the other one nothing is known, not even whether there was one. */
  oneWay: 0x20,
  /** One question (DNS), web request or login that a log tells: the flow in which it stood may have a row of its own. */
  excerpt: 0x40,
  /** Of a sample of the packets. Its handshake is `syn` where all of them asked for a connection, and else `none`. */
  sampled: 0x80,
} as const;

export const flowFirstMs = (view: DataView, row: number): number =>
  FLOW.get.firstUs(view, row) / 1000;
export const flowLastMs = (view: DataView, row: number): number =>
  FLOW.get.lastUs(view, row) / 1000;
export const flowHandshake = (view: DataView, row: number): Handshake =>
  HANDSHAKES[FLOW.get.handshake(view, row)] ?? 'none';
export const flowCloseReason = (view: DataView, row: number): CloseReason =>
  CLOSE_REASONS[FLOW.get.closeReason(view, row)] ?? 'flush';
