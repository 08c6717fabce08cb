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
import { INTRUSIONS, type Intrusion, intrusionsOf } from '#proto/intrusions.ts';
import { isPrivate } from '#proto/private-networks.ts';
import { GREETING_PORTS, LINE_PORTS, WEB_PORTS } from '#proto/service-ports.ts';

export type WindowStatistic = (view: DataView, row: number) => number;
/** `vectors`: of the whole batch. */
export type FlowStatistic = (view: DataView, row: number, vectors: Float32Array) => number;

const get = WINDOW.get;

const atLeastOne = (value: number): number => Math.max(1, value);

/**
 * SYN, but for those of clients that wait for a service they know. Where connections are held open that lead nowhere, it is
 * no restart: slow requests have taken all places of the server.
 */
const retries: WindowStatistic = (view, row) =>
  get.stalls(view, row) > 0 ? 0 : get.retries(view, row);
const asked: WindowStatistic = (view, row) => get.synOnly(view, row) - retries(view, row);

/** Connections that were completed. Where the answers take another way, those that go on after their SYN. */
const completed: WindowStatistic = (view, row) =>
  Math.max(get.handshakes(view, row), get.synAck(view, row) === 0 ? get.engaged(view, row) : 0);

/** For each handshake that is completed, so many may be on their way. A flood completes none. */
const UNDER_WAY_PER_HANDSHAKE_MAX = 10;
/** Real clients lose packets, and give up one of two attempts when the other is faster (RFC 8305). */
const LOST_PER_HANDSHAKE = 0.05;

/** SYN without a handshake that the visitors of a busy server account for. */
const ofVisitors = (view: DataView, row: number, made: number): number => {
  const fresh = (get.freshSynPercent(view, row) / 100) * get.synOnly(view, row);
  const underWay = Math.min(fresh, UNDER_WAY_PER_HANDSHAKE_MAX * made);
  return Math.round(underWay + LOST_PER_HANDSHAKE * made);
};

/**
 * Connections that were begun and not completed; SYN sent again count again, as they do in a backlog. While a service starts, it refuses clients who get in a second
 * later: as many as it lets in are none that flood it.
 */
const halfOpen: WindowStatistic = (view, row) => {
  const made = completed(view, row);
  const refused = Math.min(get.rst(view, row), made);
  return Math.max(0, asked(view, row) - refused - made - ofVisitors(view, row, made));
};

/** Packets that the address has no use for, whatever their protocol. */
const unasked: WindowStatistic = (view, row) =>
  halfOpen(view, row) +
  get.strays(view, row) +
  get.unansweredUdp(view, row) +
  get.icmpPackets(view, row) +
  get.fragments(view, row);

const SOURCES_MANY = 10;
/** A scanner asks each port once, and now and then again; whoever floods a port does not stop. */
const ASKED_PER_PORT_MAX = 4;

/** A window counts ports up to about 3,200, and roughly from here on. A scan of so many may be one of all ports. */
const PORTS_COUNTED_MAX = 2_000;
const PORTS_ALL = 65_535;
/** Forged senders are different in nearly every packet. */
const PROBES_PER_PEER_MIN = 20;
/** On average: nmap sends 40 bytes to half of all UDP ports, and none to most others. */
const PROBE_PAYLOAD_BYTES_MAX = 28;
const TOP_PORT_SHARE_MAX = 0.05;

/** `nmap -D RND:10` sends each probe from eleven addresses. */
const DECOYS_MAX = 16;
const DECOY_PORTS_MIN = 4;
/** Each of them asks each port, and once more where no answer comes. Counts of ports and peers are estimates. */
const DECOY_ROUNDS = { min: 0.7, max: 2.5 } as const;

type Judged = (view: DataView, row: number, probes: number) => boolean;

const isOfOneScanner: Judged = (view, row, probes) => {
  const counted = get.distinctPorts(view, row);
  return (
    get.topPortShare(view, row) < TOP_PORT_SHARE_MAX &&
    get.distinctPeers(view, row) * PROBES_PER_PEER_MIN <= probes &&
    probes < ASKED_PER_PORT_MAX * (counted < PORTS_COUNTED_MAX ? counted : PORTS_ALL) &&
    get.topPeerShare(view, row) * get.packets(view, row) >= 0.9 * probes
  );
};

/** Decoys all ask the same ports. Hosts that flood ports at random do not, but that shows only while ports can be counted. */
const isOfDecoys: Judged = (view, row, probes) => {
  const peers = get.distinctPeers(view, row);
  const ports = get.distinctPorts(view, row);
  if (peers < 2 || peers > DECOYS_MAX) return false;
  if (ports < DECOY_PORTS_MIN || ports >= PORTS_COUNTED_MAX) return false;
  if (get.topPortShare(view, row) >= Math.max(TOP_PORT_SHARE_MAX, 2 / ports)) return false;
  const rounds = probes / (peers * ports);
  return rounds >= DECOY_ROUNDS.min && rounds <= DECOY_ROUNDS.max;
};

/**
 * Whether a scanner, alone or among decoys, tries port after port with empty packets, however fast: `nmap -p-` needs a second
 * for all of them. Its target needs no limit. A flood beside the scan has other senders, or a port of its own.
 */
const sweeps: Judged = (view, row, probes) => {
  const isEmpty =
    halfOpen(view, row) >= 0.9 * probes ||
    get.payloadBytes(view, row) <= PROBE_PAYLOAD_BYTES_MAX * probes;
  return isEmpty && (isOfOneScanner(view, row, probes) || isOfDecoys(view, row, probes));
};

const isSweep: WindowStatistic = (view, row) => Number(sweeps(view, row, unasked(view, row)));

/** 1 where what was not asked for is more than a scan: it comes from many, or again and again to the same ports. */
const isFlood: WindowStatistic = (view, row) => {
  const probes = unasked(view, row);
  if (sweeps(view, row, probes)) return 0;
  const isOfMany =
    get.distinctPeers(view, row) >= SOURCES_MANY && get.topPeerShare(view, row) < 0.5;
  const perPort = probes / atLeastOne(get.distinctPorts(view, row));
  return isOfMany || perPort >= ASKED_PER_PORT_MAX ? 1 : 0;
};

/**
 * SYN, ACK, FIN and the last ACK. Flow records do not always say how much of a connection was payload, but how many packets. Where the
 * server greets first, its client acknowledges that; and its packets are as short as they can be.
 */
const SILENT_PACKETS_MAX = 4;
const GREETED_PACKETS_MAX = 6;
const EMPTY_BYTES_MAX = 64;
/** A client that loads files by FTP says more than this for each connection. */
const SILENT_BYTES_MAX = 4;

/** Completed connections, where hardly any client says a word: they take the places of others. */
const silentConnections: WindowStatistic = (view, row) => {
  const made = get.handshakes(view, row);
  const packets = get.tcpPackets(view, row);
  const isShort =
    packets <= SILENT_PACKETS_MAX * made ||
    (packets <= GREETED_PACKETS_MAX * made && get.bytes(view, row) <= EMPTY_BYTES_MAX * packets);
  return isShort && get.payloadBytes(view, row) <= SILENT_BYTES_MAX * made ? made : 0;
};

const LOOP_SHARE_MIN = 0.9;

/** 1 where one internal program opens the connections and closes each again: it waits for the service, or reconnects in a loop. */
const isLoop: WindowStatistic = (view, row) =>
  Number(
    get.fin(view, row) >= LOOP_SHARE_MIN * get.handshakes(view, row) &&
      get.topPeerShare(view, row) >= LOOP_SHARE_MIN &&
      isPrivate(WINDOW.address.topPeer(view, row)),
  );

/** SYN, the last ACK of the handshake, and that of a greeting. */
const HELD_PACKETS_MAX = 3.2;

/** Of four connections, one at least has acknowledged a greeting. */
const GREETED_SHARE_MIN = 0.25;

/** Whether the clients wait for a server that speaks first, and hangs. */
const awaitGreeting = (view: DataView, row: number): boolean => {
  if (!GREETING_PORTS.has(get.topPort(view, row))) return false;
  const made = get.handshakes(view, row);
  const others = get.tcpPackets(view, row) - get.synOnly(view, row) - get.fin(view, row) - made;
  return others < GREETED_SHARE_MIN * made;
};

/** Connections that are opened in silence, and kept: whoever looks whether a service is up hangs up again, or resets them. */
const heldConnections: WindowStatistic = (view, row) => {
  if (get.tcpPackets(view, row) > HELD_PACKETS_MAX * get.handshakes(view, row)) return 0;
  if (awaitGreeting(view, row)) return 0;
  const ended = get.fin(view, row) + get.probes(view, row);
  return Math.max(0, silentConnections(view, row) - ended);
};

/** Attempts without success among all conversations that the address began. */
const failedShare: WindowStatistic = (view, row) =>
  Math.min(1, get.failedPairs(view, row) / atLeastOne(get.flows(view, row)));

/** The same of ports, where that is more: a scanner asks again from another port, and each time that is a conversation. */
const vainShare: WindowStatistic = (view, row) =>
  Math.max(
    failedShare(view, row),
    Math.min(1, get.failedPorts(view, row) / atLeastOne(get.distinctPorts(view, row))),
  );

const OPEN_SHARE_MANY = 0.8;
const TRIES_MANY = 8;

/**
 * Hosts asked in vain for each port. Who looks after many servers finds most of them open, or asks those that are closed again and
 * again; a scanner does neither.
 */
const soughtPeersPerPort: WindowStatistic = (view, row) => {
  const open = get.synAck(view, row) / atLeastOne(get.synOnly(view, row));
  const tries = halfOpen(view, row) / atLeastOne(get.failedPairs(view, row));
  if (open > OPEN_SHARE_MANY || tries > TRIES_MANY) return 0;
  const failed = get.failedTcpPairs(view, row) / atLeastOne(get.failedTcpPorts(view, row));
  return open > 0.5 ? failed / 2 : failed;
};

const isBroadcast: WindowStatistic = (view, row) => {
  const bytes = WINDOW.address.address(view, row);
  for (let i = 10; i < 16; i += 1) if (bytes[i] !== 0xff) return 0;
  return 1;
};

/** The broadcast address has a window for ICMP, for DHCP, and for the messages of an ARP storm. */
const arpMessages: WindowStatistic = (view, row) => {
  const ofIp = get.udpPackets(view, row) + get.icmpPackets(view, row);
  return isBroadcast(view, row) === 1 ? get.packets(view, row) - ofIp : 0;
};

/** 1 for a private address: of a colleague, of a proxy, or of many behind a NAT. */
const isInside: WindowStatistic = (view, row) =>
  isPrivate(WINDOW.address.address(view, row)) ? 1 : 0;

/** Requests that can be nothing else than an attempt to break in. */
const EXPLOITS = ['lookups', 'commands', 'traversals', 'queries', 'scripts', 'programs'] as const;

const count =
  (...kinds: readonly Intrusion[]): WindowStatistic =>
  (view, row) => {
    const counts = get.intrusions(view, row);
    return counts === 0 ? 0 : kinds.reduce((sum, kind) => sum + intrusionsOf(counts, kind), 0);
  };

/** What was said, not how often something happened: one packet of it is as good as a thousand. */
const intruded: { readonly [name: string]: WindowStatistic } = {
  ...Object.fromEntries(INTRUSIONS.map((kind) => [kind, count(kind)])),
  exploits: count(...EXPLOITS),
  exploitSigns: count(...EXPLOITS, 'oddities', 'callouts'),
};

const PROBES_MIN = 7;

/** 1 for whom many requests are no flood yet: a private address, one that machines share, and whoever is known by exploits. */
const mayAskMore: WindowStatistic = (view, row) => {
  const isOfMany = isInside(view, row) === 1 || get.clientKinds(view, row) > 1;
  return isOfMany || intruded.exploitSigns!(view, row) >= PROBES_MIN ? 1 : 0;
};

/** Packets that are no accident: a few of them say as much. */
const CRAFTED: ReadonlySet<string> = new Set(['oddFlags', 'fatalPackets']);

export const isSaid = (statistic: string): boolean =>
  Object.hasOwn(intruded, statistic) || CRAFTED.has(statistic);

const derived: { readonly [name: string]: WindowStatistic } = {
  halfOpen,
  failedShare,
  vainShare,
  isBroadcast,
  arpMessages,
  isInside,
  mayAskMore,
  /** SYN for each port asked: high at a flood, about 1 at a scan. */
  synPerPort: (view, row) =>
    isSweep(view, row) === 1 ? 1 : asked(view, row) / atLeastOne(get.distinctPorts(view, row)),
  packetsPerPort: (view, row) => get.packets(view, row) / atLeastOne(get.distinctPorts(view, row)),
  /** Of the SYN, those that were refused. */
  closedShare: (view, row) => get.rst(view, row) / atLeastOne(get.synOnly(view, row)),
  /** Systems ask for the same connection again, until they give up; of a server whose places are taken it says nothing. */
  synPerFlow: (view, row) =>
    get.stalls(view, row) > 0 ? 1 : get.synOnly(view, row) / atLeastOne(get.flows(view, row)),
  /** Of the SYN, those of clients that wait for a service they know. */
  retryShare: (view, row) => retries(view, row) / atLeastOne(get.synOnly(view, row)),
  synPerHandshake: (view, row) => asked(view, row) / atLeastOne(completed(view, row)),
  /** Of the connections that were not completed, those that their server accepted. */
  openShare: (view, row) => {
    const made = get.handshakes(view, row);
    return Math.max(0, get.synAck(view, row) - made) / atLeastOne(get.synOnly(view, row) - made);
  },
  failedPortsPerPeer: (view, row) =>
    get.failedPairs(view, row) / atLeastOne(get.failedPeers(view, row)),
  /** Conversations with a web service that went beyond a SYN. */
  webConnections: (view, row) => {
    if (!WEB_PORTS.has(get.topPort(view, row))) return 0;
    const begun = Math.max(
      get.handshakes(view, row),
      get.flows(view, row) - get.synOnly(view, row),
    );
    return begun * get.topPortShare(view, row);
  },
  packetsPerSlowRequest: (view, row) =>
    get.packets(view, row) / atLeastOne(get.slowRequests(view, row)),
  abandonedShare: (view, row) => get.abandoned(view, row) / atLeastOne(get.handshakes(view, row)),
  /** Of the web requests, those for the home page. */
  homeShare: (view, row) => get.homeRequests(view, row) / atLeastOne(get.requests(view, row)),
  homeRequestsPerPeer: (view, row) =>
    get.homeRequests(view, row) / atLeastOne(get.distinctPeers(view, row)),
  /** Of the web requests, those that led to a page for people: browsers ask for what is on it, too. */
  pageShare: (view, row) => get.pages(view, row) / atLeastOne(get.requests(view, row)),
  pagesPerPeer: (view, row) => get.pages(view, row) / atLeastOne(get.distinctPeers(view, row)),
  repeatedRequests,
  /** A count that has reached its end is most of them. */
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
  /** Hosts that begin to talk, for each that asks for an address (DHCP). */
  settledShare: (view, row) => get.engaged(view, row) / atLeastOne(get.distinctPeers(view, row)),
  /** Of the names that the address was asked for, those that do not exist. */
  lostNameShare: (view, row) => get.lostNames(view, row) / atLeastOne(get.questions(view, row)),
  /** Of the connections and requests, those in which a login was refused. */
  refusedLoginShare: (view, row) =>
    get.authSessions(view, row) /
    atLeastOne(Math.max(get.handshakes(view, row), get.requests(view, row))),
  /** Of the web requests, those that led nowhere; a question that is repeated counts once. */
  refusedRequestShare: (view, row) =>
    Math.min(1, get.refusedRequests(view, row) / atLeastOne(get.requests(view, row))),
  /** Hosts asked in vain for each port asked: a node of a P2P net asks each peer at a port of its own. */
  failedPeersPerPort: (view, row) =>
    get.failedPairs(view, row) / atLeastOne(get.failedPorts(view, row)),
  failedTcpPeersPerPort: (view, row) =>
    get.failedTcpPairs(view, row) / atLeastOne(get.failedTcpPorts(view, row)),
  soughtPeersPerPort,
  /** Of the hosts that were asked, those that did not answer. */
  failedPeerShare: (view, row) =>
    Math.min(1, get.failedPeers(view, row) / atLeastOne(get.distinctPeers(view, row))),
  /** Failed attempts at the port asked most of late. */
  failedPeersOfTopPort: (view, row) => get.failedPairs(view, row) * get.topPortShare(view, row),
  /** The same without those of TCP, of which some nets of peers (P2P) have one port in common. */
  failedDatagramPeersOfTopPort: (view, row) =>
    Math.max(0, get.failedPairs(view, row) - get.failedTcpPairs(view, row)) *
    get.topPortShare(view, row),
  unasked,
  isFlood,
  isSweep,
  ...intruded,
  /** Another name of `strays`. */
  tcpStrays: get.strays,
};

/** Every numeric field of a window record, and what is derived of them. */
export const WINDOW_STATISTICS: ReadonlyMap<string, WindowStatistic> = new Map([
  ...Object.entries(get),
  ...Object.entries(derived),
]);

const flowDerived: { readonly [name: string]: FlowStatistic } = {
  /** 1 where the handshake was completed. */
  handshake: (view, row) => (flowHandshake(view, row) === HANDSHAKES[2] ? 1 : 0),
  /** 1 where it goes to a port at which lines of logs or figures are taken. */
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
