/** The statistics that a rule may name: of a window (counts, ratios) and of a flow (its features). */
import { hasWaited } from '#proto/context.ts';
import {
  FEATURE_COUNT,
  FEATURE_NAMES,
  FLOW,
  flowHandshake,
  HANDSHAKES,
  REPEATS_MAX,
  repeatedRequests,
  WINDOW,
} from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { INTRUSIONS, type Intrusion, intrusionsOf } from '#proto/intrusions.ts';
import { isV4, isV4At } from '#proto/ip.ts';
import { GREETING_PORTS, LINE_PORTS, WEB_PORTS } from '#proto/service-ports.ts';
import {
  asked,
  atLeastOne,
  completed,
  halfOpen,
  isFlood,
  isSweep,
  loadOf,
  PACKETS_PER_PROBE_MAX,
  retries,
  unasked,
} from '#proto/unsolicited.ts';
import {
  copes,
  isInternal,
  isPeerInternal,
  serversOf,
  type WindowStatistic,
} from '#proto/window.ts';

/** What a rule may ask of a window. `home` has the named networks of the site. */
export type RuleStatistic = (view: DataView, row: number, home: HomeNetworks) => number;

/** `vectors` holds the feature vectors of the whole batch. */
export type FlowStatistic = (view: DataView, row: number, vectors: Float32Array) => number;

const get = WINDOW.get;

/**
 * An empty connection has a SYN, an ACK, a FIN and a last ACK. Packets are counted because flow records do not always give the payload
 * size. If the server sends a greeting, the client also acknowledges that, in packets of minimal size.
 */
const SILENT_PACKETS_MAX = 4;
const GREETED_PACKETS_MAX = 6;
/** The header of IPv6 is 20 bytes longer. */
const emptyBytesMax: WindowStatistic = (view, row) =>
  isV4At(view, row * WINDOW.size + WINDOW.offset.address) ? 64 : 84;
/** An FTP client that downloads files sends more than this per connection. */
const SILENT_BYTES_MAX = 4;

/**
 * The number of completed connections, if the clients send almost no data. Such connections only occupy slots. Without the server's
 * direction, forged pairs of a SYN and an ACK look the same.
 */
const silentConnections: WindowStatistic = (view, row) => {
  const made = completed(view, row);
  const packets = get.tcpPackets(view, row);
  const isShort =
    packets <= SILENT_PACKETS_MAX * made ||
    (packets <= GREETED_PACKETS_MAX * made &&
      get.bytes(view, row) <= emptyBytesMax(view, row) * packets);
  return isShort && get.payloadBytes(view, row) <= SILENT_BYTES_MAX * made ? made : 0;
};

const LOOP_SHARE_MIN = 0.9;

/** 1 where one internal program opens the connections and closes each again: it waits for the service, or reconnects in a loop. */
const isLoop: RuleStatistic = (view, row, home) =>
  Number(
    get.fin(view, row) >= LOOP_SHARE_MIN * get.handshakes(view, row) &&
      get.topPeerShare(view, row) >= LOOP_SHARE_MIN &&
      isPeerInternal(view, row, home),
  );

/** A SYN, the last ACK of the handshake, and the ACK of a greeting. */
const HELD_PACKETS_MAX = 3.2;

/** If the server works, at least this share of the connections acknowledges a greeting. */
const GREETED_SHARE_MIN = 0.25;

/** Whether the clients are waiting for the greeting of a server that hangs. */
const awaitGreeting = (view: DataView, row: number): boolean => {
  if (!GREETING_PORTS.has(get.topPort(view, row))) return false;
  const made = get.handshakes(view, row);
  const others = get.tcpPackets(view, row) - get.synOnly(view, row) - get.fin(view, row) - made;
  return others < GREETED_SHARE_MIN * made;
};

/** Connections that are held open without data. A health check would close or reset them. */
const heldConnections: WindowStatistic = (view, row) => {
  if (get.tcpPackets(view, row) > HELD_PACKETS_MAX * get.handshakes(view, row)) return 0;
  if (awaitGreeting(view, row)) return 0;
  const ended = get.fin(view, row) + get.probes(view, row);
  return Math.max(0, silentConnections(view, row) - ended);
};

/** Attempts without success among all conversations that the address began. */
const failedShare: WindowStatistic = (view, row) =>
  Math.min(1, get.failedPairs(view, row) / atLeastOne(get.flows(view, row)));

/** The larger of `failedShare` and the share of failed ports. A scanner's retries from new source ports inflate the flow count. */
const vainShare: WindowStatistic = (view, row) =>
  Math.max(
    failedShare(view, row),
    Math.min(1, get.failedPorts(view, row) / atLeastOne(get.distinctPorts(view, row))),
  );

const OPEN_SHARE_MANY = 0.8;
const TRIES_MANY = 8;
/** At a port that its client makes use of, only one failure in four is counted (failures.ts). */
const PEERS_PER_FAILURE_MAX = 4;
/** Browsers behind a filter and most P2P clients find fewer silent peers for each that answers. */
const SILENT_PER_OPEN_MIN = 6;

/** The targets of the half-open connections. If nearly all peers are silent, this includes those whose failures were excused. */
const triedTargets: WindowStatistic = (view, row) => {
  const failed = get.failedPairs(view, row);
  const open = get.synAck(view, row);
  const silent = Math.min(PEERS_PER_FAILURE_MAX * failed, get.distinctPeers(view, row) - open);
  return silent >= SILENT_PER_OPEN_MIN * open ? Math.max(failed, silent) : failed;
};

/**
 * Hosts probed without success, per port. A monitor of many servers finds most of them open, or keeps retrying the closed ones. A
 * scanner does neither.
 */
const soughtPeersPerPort: WindowStatistic = (view, row) => {
  const open = get.synAck(view, row) / atLeastOne(get.synOnly(view, row));
  const tries = halfOpen(view, row) / atLeastOne(triedTargets(view, row));
  if (open > OPEN_SHARE_MANY || tries > TRIES_MANY) return 0;
  const failed = get.failedTcpPairs(view, row) / atLeastOne(get.failedTcpPorts(view, row));
  return open > 0.5 ? failed / 2 : failed;
};

/** A peer of a P2P network has one UDP port, or two. */
const SWEPT_PORTS_MIN = 2.5;

/** Hosts probed without success, per port other than TCP, if each was probed at several. */
const sweptPeersPerPort: WindowStatistic = (view, row) => {
  const pairs = get.failedPairs(view, row) - get.failedTcpPairs(view, row);
  const peers = get.failedPeers(view, row);
  if (pairs < SWEPT_PORTS_MIN * peers) return 0;
  const ports = get.failedPorts(view, row) - get.failedTcpPorts(view, row);
  // The counts are estimates, and their differences can be far off when one host is probed at thousands of ports.
  return Math.min(peers, pairs / atLeastOne(ports));
};

/** The slowest floods that are reported have a few more unsolicited packets, requests or connections in ten seconds. */
const FLOOD_MIN = 500;

/** Hosts probed without success, per port, if such probes are nearly all that the source sends beside a flood of its busiest peer. */
const soughtPeersAside: WindowStatistic = (view, row) => {
  const share = get.topPeerShare(view, row);
  const failed = get.failedPeers(view, row);
  if (share < 0.5 || failed < get.distinctPeers(view, row) / 2) return 0;
  // The busiest peer of a NAT router is its resolver or a tunnel, and those answer.
  if (loadOf(view, row) - failed < FLOOD_MIN) return 0;
  // The share may still come from a transfer that ended before the window.
  const packets = Math.max(get.packets(view, row), get.topPeerPackets(view, row) / share);
  if ((1 - share) * packets > PACKETS_PER_PROBE_MAX * failed) return 0;
  // A half-open health check resets each connection that is accepted.
  const checks = Math.min(get.synAck(view, row) - get.handshakes(view, row), get.rst(view, row));
  return checks > failed / 2 ? 0 : failed / atLeastOne(get.failedPorts(view, row));
};

const isBroadcast: WindowStatistic = (view, row) => {
  const bytes = WINDOW.address.address(view, row);
  for (let i = 10; i < 16; i += 1) if (bytes[i] !== 0xff) return 0;
  return Number(isV4(bytes));
};

/** The broadcast address has a window for ICMP, for DHCP, and for the messages of an ARP storm. */
const arpMessages: WindowStatistic = (view, row) => {
  const ofIp = get.udpPackets(view, row) + get.icmpPackets(view, row);
  return isBroadcast(view, row) === 1 ? get.packets(view, row) - ofIp : 0;
};

/** 1 for an internal address, which belongs to a user, a proxy or a NAT. */
const isInside: RuleStatistic = (view, row, home) => Number(isInternal(view, row, home));

/** Requests that can only be exploit attempts. */
const EXPLOITS = ['lookups', 'commands', 'traversals', 'queries', 'scripts', 'programs'] as const;

const count =
  (...kinds: readonly Intrusion[]): WindowStatistic =>
  (view, row) => {
    const counts = get.intrusions(view, row);
    return counts === 0 ? 0 : kinds.reduce((sum, kind) => sum + intrusionsOf(counts, kind), 0);
  };

/** Statistics of payload matches. One matching packet is as conclusive as a thousand. */
const intruded: { readonly [name: string]: WindowStatistic } = {
  ...Object.fromEntries(INTRUSIONS.map((kind) => [kind, count(kind)])),
  exploits: count(...EXPLOITS),
  exploitSigns: count(...EXPLOITS, 'oddities', 'callouts'),
};

const PROBES_MIN = 7;

/** 1 if the source needs more requests to count as a flood: its address is internal or shared, or it is probing for exploits. */
const mayAskMore: RuleStatistic = (view, row, home) => {
  const isOfMany = isInside(view, row, home) === 1 || get.clientKinds(view, row) > 1;
  return isOfMany || intruded.exploitSigns!(view, row) >= PROBES_MIN ? 1 : 0;
};

/** Conversations with a web service that went beyond a SYN. */
const webConnections: WindowStatistic = (view, row) => {
  if (!WEB_PORTS.has(get.topPort(view, row))) return 0;
  const begun = Math.max(get.handshakes(view, row), get.flows(view, row) - get.synOnly(view, row));
  return begun * get.topPortShare(view, row);
};

/**
 * The average of a count over the servers of an external client that uses several, and otherwise 0. Internal and shared addresses are
 * left out, because a load balancer divides its traffic in the same way.
 */
const split =
  (total: WindowStatistic): RuleStatistic =>
  (view, row, home) => {
    const servers = serversOf(view, row);
    const each = servers > 1 ? Math.floor(total(view, row) / servers) : 0;
    return each > 0 && mayAskMore(view, row, home) === 0 ? each : 0;
  };

/** Crafted packets do not occur by accident, so a few of them are conclusive too. */
const CRAFTED: ReadonlySet<string> = new Set(['oddFlags', 'fatalPackets']);

export const isSaid = (statistic: string): boolean =>
  Object.hasOwn(intruded, statistic) || CRAFTED.has(statistic);

const derived: { readonly [name: string]: RuleStatistic } = {
  halfOpen,
  failedShare,
  vainShare,
  isBroadcast,
  arpMessages,
  isInside,
  mayAskMore,
  /** SYNs per port: high in a flood, and about 1 in a scan. */
  synPerPort: (view, row) =>
    isSweep(view, row) === 1 ? 1 : asked(view, row) / atLeastOne(get.distinctPorts(view, row)),
  packetsPerPort: (view, row) => get.packets(view, row) / atLeastOne(get.distinctPorts(view, row)),
  /** The share of SYNs that were refused. */
  closedShare: (view, row) => get.rst(view, row) / atLeastOne(get.synOnly(view, row)),
  /** Real clients retransmit a SYN until they give up. That is ignored if stalled connections have exhausted the server. */
  synPerFlow: (view, row) =>
    get.stalls(view, row) > 0 ? 1 : get.synOnly(view, row) / atLeastOne(get.flows(view, row)),
  /** The share of SYNs from known clients that are waiting for a service to come back. */
  retryShare: (view, row) => retries(view, row) / atLeastOne(get.synOnly(view, row)),
  synPerHandshake: (view, row) => asked(view, row) / atLeastOne(completed(view, row)),
  /** The share of incomplete connections that got a SYN-ACK. */
  openShare: (view, row) => {
    const made = get.handshakes(view, row);
    return Math.max(0, get.synAck(view, row) - made) / atLeastOne(get.synOnly(view, row) - made);
  },
  failedPortsPerPeer: (view, row) =>
    get.failedPairs(view, row) / atLeastOne(get.failedPeers(view, row)),
  webConnections,
  packetsPerSlowRequest: (view, row) =>
    get.packets(view, row) / atLeastOne(get.slowRequests(view, row)),
  abandonedShare: (view, row) => get.abandoned(view, row) / atLeastOne(get.handshakes(view, row)),
  /** The share of web requests that are for the home page. */
  homeShare: (view, row) => get.homeRequests(view, row) / atLeastOne(get.requests(view, row)),
  homeRequestsPerPeer: (view, row) =>
    get.homeRequests(view, row) / atLeastOne(get.distinctPeers(view, row)),
  /** The share of web requests that returned an HTML page. Browsers also request a page's resources. */
  pageShare: (view, row) => get.pages(view, row) / atLeastOne(get.requests(view, row)),
  pagesPerPeer: (view, row) => get.pages(view, row) / atLeastOne(get.distinctPeers(view, row)),
  repeatedRequests,
  /** A saturated counter is taken to cover all requests. */
  repeatedShare: (view, row) =>
    get.repeats(view, row) === REPEATS_MAX
      ? 1
      : repeatedRequests(view, row) / atLeastOne(get.requests(view, row)),
  requestsPerPeer: (view, row) =>
    get.requests(view, row) / atLeastOne(get.distinctPeers(view, row)),
  requestsPerConnection: (view, row) =>
    get.requests(view, row) / atLeastOne(get.handshakes(view, row)),
  silentConnections,
  isLoop,
  heldConnections,
  splitRequests: split(get.requests),
  splitWebConnections: split(webConnections),
  /** Only web ports count, because the client of a database cluster fills a pool for each node. */
  splitHeldConnections: split((view, row) =>
    WEB_PORTS.has(get.topPort(view, row)) ? heldConnections(view, row) : 0,
  ),
  splitQuestions: split(get.questions),
  splitStalls: split(get.stalls),
  /** New hosts that begin to send traffic, per host that requests an address (DHCP). */
  settledShare: (view, row) => get.engaged(view, row) / atLeastOne(get.distinctPeers(view, row)),
  /** The share of DNS queries to this address that are for nonexistent names. */
  lostNameShare: (view, row) => get.lostNames(view, row) / atLeastOne(get.questions(view, row)),
  /** The share of connections or requests with a failed login. */
  refusedLoginShare: (view, row) =>
    get.authSessions(view, row) /
    atLeastOne(Math.max(get.handshakes(view, row), get.requests(view, row))),
  /** The share of web requests that got an error response. A repeated request counts once. */
  refusedRequestShare: (view, row) =>
    Math.min(1, get.refusedRequests(view, row) / atLeastOne(get.requests(view, row))),
  /** Hosts probed without success, per port. This is low for a P2P node, whose peers each use a different port. */
  failedPeersPerPort: (view, row) =>
    get.failedPairs(view, row) / atLeastOne(get.failedPorts(view, row)),
  failedTcpPeersPerPort: (view, row) =>
    get.failedTcpPairs(view, row) / atLeastOne(get.failedTcpPorts(view, row)),
  soughtPeersPerPort,
  soughtPeersAside,
  sweptPeersPerPort,
  /** The share of contacted hosts that did not respond. */
  failedPeerShare: (view, row) =>
    Math.min(1, get.failedPeers(view, row) / atLeastOne(get.distinctPeers(view, row))),
  /** Failed attempts on the port that has recently been the busiest. */
  failedPeersOfTopPort: (view, row) => get.failedPairs(view, row) * get.topPortShare(view, row),
  /** Like `failedPeersOfTopPort`, but without TCP, because the peers of some P2P networks share one TCP port. */
  failedDatagramPeersOfTopPort: (view, row) =>
    Math.max(0, get.failedPairs(view, row) - get.failedTcpPairs(view, row)) *
    get.topPortShare(view, row),
  unasked,
  isFlood,
  isSweep,
  ...intruded,
  /** The record's byte has another meaning for a destination. */
  variedAnswers: (view, row) => (copes(view, row) ? 0 : get.variedAnswers(view, row)),
  /** An alias of `strays`. */
  tcpStrays: get.strays,
};

/** Every numeric field of a window record, and the statistics derived from them. */
export const WINDOW_STATISTICS: ReadonlyMap<string, RuleStatistic> = new Map([
  ...Object.entries(get),
  ...Object.entries(derived),
]);

const flowDerived: { readonly [name: string]: FlowStatistic } = {
  /** 1 where the handshake was completed. */
  handshake: (view, row) => (flowHandshake(view, row) === HANDSHAKES[2] ? 1 : 0),
  /** 1 if the flow goes to the port of a line-based log or metrics collector. */
  isToCollector: (view, row) => Number(LINE_PORTS.has(FLOW.get.destinationPort(view, row))),
  /** 1 where the client sent whole requests, and the server responded late or never. */
  waited: (view, row) => Number(hasWaited(view, row)),
  packets: (view, row) => FLOW.get.packets(view, row),
  bytes: (view, row) => FLOW.get.bytes(view, row),
};

/** Every feature of the vector, and a few columns. */
export const FLOW_STATISTICS: ReadonlyMap<string, FlowStatistic> = new Map([
  ...FEATURE_NAMES.map((name, feature): [string, FlowStatistic] => [
    name,
    (_view, row, vectors) => vectors[row * FEATURE_COUNT + feature] ?? 0,
  ]),
  ...Object.entries(flowDerived),
]);
