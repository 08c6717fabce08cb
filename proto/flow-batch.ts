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

/** Most packets or flows in one batch. */
export const BATCH_MAX = 1_000;
/** Most windows in one batch: what fits the 512 KiB of a shared field. */
export const WINDOWS_MAX = 1_768;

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
   * (`networkAt`). Of RTP, the first is its number in its stream (`streamNumberAt`). 0 = none.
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

export const WINDOW_SIDES = ['source', 'destination'] as const;
export type WindowSide = (typeof WINDOW_SIDES)[number];
/**
 * 1 s for floods, 10 s for what lasts, 60 s for what is slow (password guessing, careful scans).
 */
export const WINDOW_SPANS_MS = [1_000, 10_000, 60_000] as const;

/**
 * What one address sent (side source) or got (side destination) in one span of capture time.
 * Counters follow packets on packet sources, finished flows on flow sources. "Peer" is the other
 * address. Counters of connections are those that the address began (source) or that were begun
 * towards it (destination), answers included: synAck of a source are the answers that it got, of a
 * destination those that it gave. All counts are lower bounds: sketches and bounded tables forget,
 * never invent.
 */
export const WINDOW = layoutOf({
  /** Begin of the span, capture time, Unix ms. */
  startMs: 'f64',
  /** Capture time of the first and last packet counted, Unix ms. */
  firstMs: 'f64',
  lastMs: 'f64',
  /** IP bytes. */
  bytes: 'f64',
  udpBytes: 'f64',
  payloadBytes: 'f64',
  /** IP bytes of the reflected packets and of all later fragments. */
  reflectedBytes: 'f64',
  address: 'address',
  /** The peer with the most packets (heavy hitter). */
  topPeer: 'address',
  /** 1,000 or 10,000. */
  spanMs: 'u32',
  packets: 'u32',
  /** New flows (5-tuples) in the span, estimated where a sketch counts them. */
  flows: 'u32',
  distinctPeers: 'u32',
  /** Distinct destination ports of the counted packets. */
  distinctPorts: 'u32',
  /** TCP packets with SYN and without ACK. */
  synOnly: 'u32',
  /** TCP packets with SYN and ACK. */
  synAck: 'u32',
  rst: 'u32',
  fin: 'u32',
  /**
   * Connections completed in the span (see HANDSHAKES), with this address as their initiator
   * (source) or target.
   */
  handshakes: 'u32',
  tcpPackets: 'u32',
  udpPackets: 'u32',
  icmpPackets: 'u32',
  otherPackets: 'u32',
  /** Packets that are part of a fragmented datagram. */
  fragments: 'u32',
  /** Packets of topPeer, lower bound. */
  topPeerPackets: 'u32',
  /** UDP packets of conversations that the other side never answered. */
  unansweredUdp: 'u32',
  /**
   * UDP packets from the port of a service that reflects (DNS, NTP, IKE ...) that nobody had asked
   * for.
   */
  reflectedPackets: 'u32',
  /** Logins that were refused, and short finished sessions where one logs in. */
  authSessions: 'u32',
  /** Of these, different names and passwords, and sessions of SSH and remote desktops: what people do not do so often. */
  guesses: 'u32',
  /** Connections that their initiator reset without having sent a byte: what scanners leave behind. */
  probes: 'u32',
  /** TCP segments with flags that no system sends, and packets that are made to bring their receiver down. */
  oddFlags: 'u32',
  fatalPackets: 'u32',
  /** TCP segments and answers out of nowhere, and protocols without ports that the address never answers. */
  strays: 'u32',
  /** Of synOnly: connections that went on, though no answer to them was seen. Of DHCP: packets of hosts that have just come. */
  engaged: 'u32',
  /** Times that an initiator asked something of a web server or over TLS. */
  requests: 'u32',
  /** Of them, those for the home page of a site. */
  homeRequests: 'u32',
  /** Pages for people that web servers gave, without those that went through a proxy. */
  pages: 'u32',
  /** Connections over TLS that ended when hardly more than keys had been exchanged. */
  bareKeys: 'u32',
  /** Answers that there is no such name (DNS): those that the address gave, once an hour for each name. */
  lostNames: 'u32',
  /** Connections that the responder has closed, and whose initiator has never taken notice of it. */
  abandoned: 'u32',
  /** Different ones among them that the server did not have, or refused. */
  refusedRequests: 'u32',
  /** Of synOnly, those of clients that the service has answered within the hour, and does not now. */
  retries: 'u32',
  /** Questions for names (DNS). */
  questions: 'u32',
  /** Answers to a ping that are larger than it was: two programs talk by them. */
  swollenEchoes: 'u32',
  /** Connections whose initiator keeps the other side waiting: requests that do not end, answers that are not read. */
  stalls: 'u32',
  /** Of these, web requests that somebody adds a few bytes to. */
  slowRequests: 'u32',
  /** Attempts without an answer so far, or refused: distinct (peer, port), peers and ports. */
  failedPairs: 'u32',
  failedPeers: 'u32',
  failedPorts: 'u32',
  /** The same of TCP alone. */
  failedTcpPairs: 'u32',
  failedTcpPorts: 'u32',
  /** Shannon entropy in bits: of peers, of destination ports, of IP lengths (in classes). */
  entropyPeer: 'f32',
  entropyPort: 'f32',
  entropyLength: 'f32',
  /** Share 0..1 of the newest packets (of initiators) that are topPeer's, go to topPort, come from topSourcePort. */
  topPeerShare: 'f32',
  topPortShare: 'f32',
  topSourcePortShare: 'f32',
  topPort: 'u16',
  topSourcePort: 'u16',
  /** Port of the newest of authSessions, 0 = none. */
  authPort: 'u16',
  /** 1 where some of authSessions were over UDP, whose sender may be forged. */
  datagramLogins: 'u8',
  /** Index in WINDOW_SIDES. */
  side: 'u8',
  /** Different hop limits with which the address completed connections, and two at least of a proxy or of readers: several machines are behind it. */
  clientKinds: 'u8',
  /** 1 where authSessions are known by the sizes of flows, or by a log: nobody has heard the refusals. */
  presumedLogins: 'u8',
  /** 1 where handshakes may be known by the sizes of flows alone: then they prove nobody's address. */
  presumedFlags: 'u8',
  /** What the address did to break into others, or does for whoever broke into it: counts by kind (intrusions.ts). */
  intrusions: 'u32',
});

export const windowSide = (view: DataView, row: number): WindowSide =>
  WINDOW_SIDES[WINDOW.get.side(view, row)] ?? 'source';
