/**
 * What travels in shared memory between telemetry, features, the engines and the ensemble: packets,
 * flows (vector + columns) and windows. All times are capture time. Addresses are 16 bytes (IPv4 as
 * ::ffff:a.b.c.d). Every record is little-endian; see record-layout.ts.
 *
 *   const view = recordsOf(message.columns);
 *   FLOW.get.packets(view, row); FLOW.address.source(view, row); flowFirstMs(view, row)
 *   vectorAt(floatsOf(message.vectors), row)[F.syn_flag_cnt]
 */

import type { CopyBytes } from './buffer-pool.ts';
import { FEATURE_COUNT } from './features.ts';
import { bytesOf, layoutOf } from './record-layout.ts';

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

/** Maximum number of packets or flows in one batch. */
export const BATCH_MAX = 1_000;
/** Maximum number of windows in one batch, which must fit into the 512 KiB of a shared field. */
export const WINDOWS_MAX = 1_720;

/** One packet, telemetry -> features. */
export const PACKET = layoutOf({
  /** Capture time, whole microseconds since 1970. */
  timeUs: 'f64',
  /** 1-based number of the packet in its file, as capture viewers count. Synthetic packets are numbered within their run. */
  number: 'f64',
  source: 'address',
  destination: 'address',
  /** Index of the file in the source's sorted list of files. */
  fileIndex: 'u32',
  /** Length of the IP datagram from its own header (not the captured length, no Ethernet padding). */
  ipBytes: 'u32',
  /** IP length - IP headers - L4 header. Of a non-first fragment: all that follows the IP headers. */
  payloadBytes: 'u32',
  /**
   * For a DHCP request, a hash of the client's hardware address, because it has no IP address yet. For an HTTP request, a hash of
   * its user name and password. For an HTTP response, 1 if it would mean a refused login. 0 = none.
   */
  clientHash: 'u32',
  /**
   * TCP sequence and acknowledgement numbers. For a DNS response over UDP, they hold the networks of its first two addresses
   * (`networkAt`); over TCP, `domainTail` and `nameHash` do. For RTP and tunnels, the first holds the packet's
   * sequence number (`streamNumberAt`). 0 = none.
   */
  tcpSequence: 'u32',
  tcpAcknowledgement: 'u32',
  /**
   * For DNS, the registered domain of the query (DOMAIN_LETTERS). For an HTTP request, the head is a hash of its path. For GET and
   * HEAD, the tail is a hash of its URL and range. For a redirect, it is that of the request that follows it. For a client's
   * short message in another TCP protocol, the head is its hash, and so is the tail if it only names a user.
   */
  domainHead: 'u32',
  domainTail: 'u32',
  /**
   * For DNS, a hash of the subdomain. For a ping, a hash of the end of its payload. For an HTTP request, a hash of its first line,
   * or of its text up to an intrusion sign. For a redirect, a hash of the request line that would post a form to its target.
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
  /** Bits of QUESTION. Without `asked`, they describe the server of the conversation. 0 = unknown or truncated. */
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
  /** The kind of intrusion sign in the packet (intrusions.ts); 0 = none. */
  intrusion: 'u8',
  /** One of UNFINISHED. */
  unfinished: 'u8',
});

/** Where a web request stops that begins in a packet and is not seen to end. */
export const UNFINISHED = { no: 0, midway: 1, beforeBody: 2 } as const;

/** In `domainTail`, it replaces the hash of a redirect's target that was cut off. */
export const UNSEEN_REDIRECT = 2;

/**
 * The first twelve characters of a domain are stored as two six-digit numbers in base 39, most significant digit first. A digit is
 * the 1-based index of its character in this string, and 0 ends the text.
 */
export const DOMAIN_LETTERS = 'abcdefghijklmnopqrstuvwxyz0123456789-.';

/** Classifies the start of a TCP payload. It is `unseen` if there is no payload. */
export const SPEECH = {
  unseen: 0,
  other: 1,
  /** A server refuses a login. */
  refusal: 2,
  ssh: 3,
  webRequest: 4,
  webAnswer: 5,
  /** TLS, or a protocol with similar framing. */
  secret: 6,
  /** A web server reports that the resource was not found. */
  webError: 7,
  /** A remote desktop: RDP or VNC. */
  desktop: 8,
  /** An LDAP or mail server accepts a login. */
  welcome: 9,
  /** A server reports a failed login in plain text, in a protocol whose refusal codes are not known. */
  denial: 10,
  /** Peers exchange parts of an update (Windows Delivery Optimization). */
  updates: 11,
  /** A server rejects a command without mentioning a login. This is a refused login only if the command carried a password. */
  error: 12,
  /** The capture has kept none of the payload. */
  cut: 13,
} as const;

/** Replaces the sequence number of a datagram in a video stream that has no sequence numbers. */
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
  /** The capture or datagram ends inside the L4 header, so the missing fields are 0. A later fragment continues such a header. */
  headerCut: 0x08,
  /** An HTTP request for the home page, whatever else it contains. */
  homePage: 0x10,
  /** An HTTP response with the status 429. Only requests have the other meaning of this bit. */
  throttled: 0x10,
  /** An HTTP response with an HTML page. */
  page: 0x20,
  /** An HTTP request that opens a WebSocket. Only responses have the other meaning of this bit. */
  webSocket: 0x20,
  /** An HTTP request asks for dozens of ranges, is full of junk or is sent header by header; or a later fragment is invalid. */
  parts: 0x40,
  /** An HTTP request that a proxy has forwarded. */
  passedOn: 0x80,
  /** An HTTP response that reports a failure of the server. Only requests have the other meaning of this bit. */
  failure: 0x80,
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
   * For DNS: the most queried domain, a hash of the latest name, and the total length of the names that were not immediate repeats.
   * If `questions` is 0, `domainHead` is a hash of the last HTTP path. For pings, `nameBytes` counts the payload of those that
   * differed from the previous ping.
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
  /** The number of pauses of over five seconds that the responder ended by sending data. */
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
  /** TCP payload that the vector counts more than once, up to RESENT_BYTES_MAX. Only packets show it; 0 for other sources. */
  forwardResentBytes: 'u16',
  backwardResentBytes: 'u16',
  /** For a sampled flow, its rate up to 65,535 and the TCP flags of its samples. All are 0 for other flows, and from older sensors. */
  sampling: 'u16',
  sampledForwardFlags: 'u8',
  sampledBackwardFlags: 'u8',
});

/** Sizes are compared only among sessions smaller than this. The limit keeps an upload from hiding behind one sequence number. */
export const RESENT_BYTES_MAX = 0xffff;

export const FLOW_MARK = {
  ipv6: 0x01,
  /** At least one fragment among the packets. */
  fragments: 0x02,
  /** A row without addresses: source and destination are ::. */
  addressUnknown: 0x04,
  /** A row without a timestamp: firstUs is derived from the row number, or is the time of the exporter's report. */
  timeUnknown: 0x08,
  /** The flow comes from an exporter (NetFlow, IPFIX). Features that it does not measure are NaN in the vector. */
  exported: 0x10,
  /** Only one direction was reported. It is unknown whether there was any traffic in the other. */
  oneWay: 0x20,
  /** A single DNS query, HTTP request or login from a log. The flow that contained it may have its own row. */
  excerpt: 0x40,
  /** The flow was built from sampled packets. Its handshake is `syn` if all of them were SYNs, and otherwise `none`. */
  sampled: 0x80,
} as const;

type Rows<B extends ArrayBufferLike> = {
  readonly count: number;
  readonly vectors: Float32Array<B>;
  readonly columns: Uint8Array<B>;
};

/** A copy of the first `count` flows. */
export const copyRows = (
  { count, vectors, columns }: Rows<ArrayBufferLike>,
  copy: CopyBytes,
): Rows<ArrayBuffer> => {
  const { buffer, byteOffset } = copy(bytesOf(vectors.subarray(0, count * FEATURE_COUNT)));
  return {
    count,
    vectors: new Float32Array(buffer, byteOffset, count * FEATURE_COUNT),
    columns: copy(columns.subarray(0, count * FLOW.size)),
  };
};

export const flowFirstMs = (view: DataView, row: number): number =>
  FLOW.get.firstUs(view, row) / 1000;
export const flowLastMs = (view: DataView, row: number): number =>
  FLOW.get.lastUs(view, row) / 1000;
export const flowHandshake = (view: DataView, row: number): Handshake =>
  HANDSHAKES[FLOW.get.handshake(view, row)] ?? 'none';
export const flowCloseReason = (view: DataView, row: number): CloseReason =>
  CLOSE_REASONS[FLOW.get.closeReason(view, row)] ?? 'flush';
