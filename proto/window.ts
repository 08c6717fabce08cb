/** The record of a window, as features hands it to the engines (flow-batch.ts). */
import type { HomeNetworks } from './home-networks.ts';
import { type Address, type Cidr, isV4, masked } from './ip.ts';
import { isInternalAt } from './private-networks.ts';
import { layoutOf } from './record-layout.ts';

export const WINDOW_SIDES = ['source', 'destination', 'network'] as const;
/** The two windows that a host has. */
export type WindowSide = 'source' | 'destination';
/** The spans are 1 s for floods, 10 s for sustained attacks, and 60 s for slow ones (password guessing, stealthy scans). */
export const WINDOW_SPANS_MS = [1_000, 10_000, 60_000] as const;

/** The window of a network sums those of its flooded hosts, which count as its peers. It has only this span. */
export const NETWORK_SPAN_MS = 10_000;

/** From this many DNS queries on, a window names its busiest peer only if that has half of them. */
export const ATTRIBUTED_QUESTIONS_MIN = 100;

/** The /24 or /64 whose window includes this address. */
export const networkOf = (address: Address): Cidr => {
  const bits = isV4(address) ? 120 : 64;
  return { address: masked(address, bits), bits };
};

/** From this many connections without data in ten seconds, `math` flags their source. */
export const UNUSED_LIMIT = 100;
/** Likewise for slow requests in a minute. It is slightly below the 150 workers that Apache has on Debian. */
export const WAITING_LIMIT = 140;

/** A window counts repeated requests by the hundred. */
export const REPEATS_UNIT = 100;
/** The count of repeated requests must fit into one byte. */
export const REPEATS_MAX = 255;

/**
 * The traffic that one address sent (side source) or received (side destination) in one span of capture time. Counters are updated
 * per packet for packet sources, and per finished flow for flow sources. "Peer" means the other address. Connection counters cover
 * the connections that the address opened (source) or that were opened to it (destination), including responses: synAck counts those
 * that a source received or a destination sent. All counts are lower bounds, because sketches and bounded tables may lose entries
 * but never invent them.
 */
export const WINDOW = layoutOf({
  /** Start of the span, capture time, Unix ms. */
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
  /** The peer with the most packets. It is all zeros if most of a destination's many requests or connections came from others. */
  topPeer: 'address',
  /** One of WINDOW_SPANS_MS. */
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
  /** Unsolicited UDP packets from the port of a service that is used for reflection (DNS, NTP, IKE ...). */
  reflectedPackets: 'u32',
  /** Refused logins, and short finished sessions with services that require a login. */
  authSessions: 'u32',
  /** The authSessions that people rarely repeat often: distinct credentials, and SSH and remote desktop sessions. */
  guesses: 'u32',
  /** Connections that the initiator reset without sending any data, as scanners do. */
  probes: 'u32',
  /** TCP segments with invalid flag combinations, and packets that are crafted to crash their receiver. */
  oddFlags: 'u32',
  fatalPackets: 'u32',
  /** TCP segments and responses outside any conversation, and packets of portless protocols that the address never answers. */
  strays: 'u32',
  /** The synOnly connections that continued although no response was seen. For DHCP, packets of newly arrived hosts. */
  engaged: 'u32',
  /** Requests that an initiator sent over HTTP or TLS. */
  requests: 'u32',
  /** Requests for the home page of a site. */
  homeRequests: 'u32',
  /** HTML pages that web servers returned, except those that went through a proxy. */
  pages: 'u32',
  /** TLS connections that ended after little more than the handshake. */
  bareKeys: 'u32',
  /** NXDOMAIN responses that the address sent. Each name counts once an hour. */
  lostNames: 'u32',
  /** Connections that the responder closed without any reaction from the initiator. */
  abandoned: 'u32',
  /** Distinct requests that the server refused or answered with "not found". */
  refusedRequests: 'u32',
  /** Unanswered synOnly packets of clients that were served within the hour; for a destination, also those of its usual clients. */
  retries: 'u32',
  /** DNS queries. */
  questions: 'u32',
  /** Echo replies that are larger than their request, which indicates an ICMP tunnel. */
  swollenEchoes: 'u32',
  /** Connections whose initiator keeps the other side waiting: requests that do not end, answers that are not read. */
  stalls: 'u32',
  /** The stalls in which the client adds a few bytes to an unfinished HTTP request. */
  slowRequests: 'u32',
  /** Distinct (peer, port) pairs, peers and ports of connection attempts that were refused or are still unanswered. */
  failedPairs: 'u32',
  failedPeers: 'u32',
  failedPorts: 'u32',
  /** The same counts for TCP only. */
  failedTcpPairs: 'u32',
  failedTcpPorts: 'u32',
  /** Shannon entropy in bits: of peers, of destination ports, of IP lengths (in classes). */
  entropyPeer: 'f32',
  entropyPort: 'f32',
  entropyLength: 'f32',
  /** The shares (0..1) of recent initiator packets that belong to topPeer, go to topPort, and come from topSourcePort. */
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
  /**
   * Distinct hop limits in the address's completed connections, or at least 2 for a proxy or with ordinary browsing. More than 1
   * means that several machines share the address.
   */
  clientKinds: 'u8',
  /** One of LOGIN_DOUBT: why authSessions may not be password guesses. */
  presumedLogins: 'u8',
  /** 1 if handshakes may have been inferred from flow sizes alone, so that they do not rule out spoofing. */
  presumedFlags: 'u8',
  /**
   * For a source, the requests that repeated the same work (repeats.ts), in REPEATS_UNIT, unless its server copes (coping.ts).
   * For a destination with several peers, the requests of public clients whose requests and responses have one size, during a surge
   * (bots.ts).
   */
  repeats: 'u8',
  /** Counts by kind of the signs that the address attacks other hosts or has been compromised (intrusions.ts). */
  intrusions: 'u32',
  /**
   * 1 where a source got web answers of many different sizes within one second of the span: it fetches different files. See also
   * `copes` and `isTurnedAway`, which share the byte because nodes of different versions must agree on the record's size.
   */
  variedAnswers: 'u8',
  /** 1 where several clients are behind the address of the source, which for a destination is its topPeer. */
  sharedSource: 'u8',
  /** 1 if that source has requests or logins outside a completed connection, which another machine could forge. */
  forgeableSource: 'u8',
  /** For a destination, the percentage of synOnly that arrived within about the last round trip. */
  freshSynPercent: 'u8',
  /** For a destination, requests of clients that fetch almost only pages. Only a few per client and second are counted. */
  botPages: 'u16',
  /** Like botPages, for the connections of clients that send no data. */
  botConnections: 'u16',
});

export type WindowStatistic = (view: DataView, row: number) => number;

export const windowSide = (view: DataView, row: number): (typeof WINDOW_SIDES)[number] =>
  WINDOW_SIDES[WINDOW.get.side(view, row)] ?? 'source';

export const repeatedRequests = (view: DataView, row: number): number =>
  REPEATS_UNIT * WINDOW.get.repeats(view, row);

/** Whether the window is that of a server which was seen to answer its web requests promptly, or to get too few for a flood (coping.ts). */
export const copes = (view: DataView, row: number): boolean =>
  windowSide(view, row) === 'destination' && WINDOW.get.variedAnswers(view, row) === 1;

/** Whether this source has sent nothing because its server ends the connections at once. Such a source cannot have varied answers. */
export const isTurnedAway = (view: DataView, row: number): boolean =>
  windowSide(view, row) === 'source' &&
  WINDOW.get.variedAnswers(view, row) === 1 &&
  WINDOW.get.payloadBytes(view, row) === 0;

/** Whether the window's address is private, named, or at the site of its busiest peer. */
export const isInternal = (view: DataView, row: number, home: HomeNetworks): boolean => {
  const at = row * WINDOW.size;
  return isInternalAt(home, view, at + WINDOW.offset.address, at + WINDOW.offset.topPeer);
};

/** The same for that peer. */
export const isPeerInternal = (view: DataView, row: number, home: HomeNetworks): boolean => {
  const at = row * WINDOW.size;
  return isInternalAt(home, view, at + WINDOW.offset.topPeer, at + WINDOW.offset.address);
};

/** A peer with this share of the packets can be named in an incident. */
export const SOLE_SHARE = 0.9;
const ONE_SERVER_SHARE = 0.8;

/**
 * The number of servers over which a source divides its traffic; 1 if most of it goes to one. A window does not count by peer, but some
 * server has got at least the average.
 */
export const serversOf: WindowStatistic = (view, row) =>
  WINDOW.get.topPeerShare(view, row) >= ONE_SERVER_SHARE
    ? 1
    : Math.max(2, WINDOW.get.distinctPeers(view, row));

/** If this many hosts answer a source, it has legitimate traffic besides any attack. */
const SERVED_BY_MIN = 10;

/** Whether the source of this window has completed connections with many hosts, as a NAT gateway or a proxy does. */
export const isServedByMany = (view: DataView, row: number): boolean => {
  const { get } = WINDOW;
  if (get.handshakes(view, row) < SERVED_BY_MIN) return false;
  return get.distinctPeers(view, row) - get.failedPeers(view, row) >= SERVED_BY_MIN;
};

export const LOGIN_DOUBT = {
  none: 0,
  /** The failed logins are inferred from flow sizes, a log, cut-off packets or timeouts, or are Digest logins at a camera. */
  inferred: 1,
  /** Each login failed at a service that accepted the client within the hour, so the password may have been changed. */
  outdated: 2,
  /** Most of the failed logins repeated an earlier one, or had no password. */
  repeated: 3,
} as const;
