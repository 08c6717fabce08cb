/** The record of a window, as features hands it to the engines (flow-batch.ts). */
import { layoutOf } from './record-layout.ts';

export const WINDOW_SIDES = ['source', 'destination'] as const;
export type WindowSide = (typeof WINDOW_SIDES)[number];
/**
 * 1 s for floods, 10 s for what lasts, 60 s for what is slow (password guessing, careful scans).
 */
export const WINDOW_SPANS_MS = [1_000, 10_000, 60_000] as const;

/** A window counts repeated requests by the hundred. */
export const REPEATS_UNIT = 100;
/** It has one byte for them. */
export const REPEATS_MAX = 255;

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
  /** The peer with the most packets (heavy hitter). All zeros where a destination got most of its many requests or connections from others. */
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
  /** Of synOnly, those of clients that the service has answered within the hour, and does not now; of a destination also those of its usual visitors. */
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
  /** Of LOGIN_DOUBT: why authSessions may be no guesses. */
  presumedLogins: 'u8',
  /** 1 where handshakes may be known by the sizes of flows alone: then they prove nobody's address. */
  presumedFlags: 'u8',
  /** Of the requests of a source, those that were alike and got answers of one size, in REPEATS_UNIT. Of a destination with several peers, the requests of public clients that send such, while they surge (bots.ts). */
  repeats: 'u8',
  /** What the address did to break into others, or does for whoever broke into it: counts by kind (intrusions.ts). */
  intrusions: 'u32',
  /** 1 where a source got web answers of many different sizes within one second of the span: it fetches different files. */
  variedAnswers: 'u8',
  /** 1 where several clients are behind the address of the source, which for a destination is its topPeer. */
  sharedSource: 'u8',
  /** 1 where that source has requests or logins outside a completed connection, which another machine can make up. */
  forgeableSource: 'u8',
  /** Of a destination: the part of synOnly that came within about the last round trip, in percent. */
  freshSynPercent: 'u8',
  /** Of a destination: requests of clients that ask for hardly anything but pages. A few of each client count in a second. */
  botPages: 'u16',
  /** The same of connections, from clients that send nothing in theirs. */
  botConnections: 'u16',
});

export const windowSide = (view: DataView, row: number): WindowSide =>
  WINDOW_SIDES[WINDOW.get.side(view, row)] ?? 'source';

export const repeatedRequests = (view: DataView, row: number): number =>
  REPEATS_UNIT * WINDOW.get.repeats(view, row);

/** So many hosts that answer a source are somebody's ordinary business beside an attack. */
const SERVED_BY_MIN = 10;

/** Whether the source of this window has completed connections with many hosts, as a NAT gateway or a proxy does. */
export const isServedByMany = (view: DataView, row: number): boolean => {
  const { get } = WINDOW;
  if (get.handshakes(view, row) < SERVED_BY_MIN) return false;
  return get.distinctPeers(view, row) - get.failedPeers(view, row) >= SERVED_BY_MIN;
};

export const LOGIN_DOUBT = {
  none: 0,
  /** They are known by the sizes of flows, or by a log: nobody has heard the refusals. */
  inferred: 1,
  /** Each was at a service that has let its client in within the hour, so its password may have been changed. */
  outdated: 2,
} as const;
