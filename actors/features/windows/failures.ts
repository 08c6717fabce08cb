/** Counts the failed attempts of a host, which no scan can avoid. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM, TCP, UDP, USER_PORT_FROM } from '#proto/ip.ts';
import { isLocalAt } from '#proto/private-networks.ts';
import { DHCP_SERVER, WEB_PORTS } from '#proto/service-ports.ts';
import { type Acquaintances, acquaint, areAcquainted, isOneHouse } from './acquaintances.ts';
import { E, STATE } from './conversation.ts';
import { isMutualAttempt } from './counterparts.ts';
import { noteFailedPort, restoreFailedPort } from './failed-ports.ts';
import { type Host, markFailure, unmarkFailure } from './host.ts';
import { find } from './host-table.ts';
import { isCalledByName } from './named-places.ts';
import { isHalfOfOrdinary, isUnheard } from './one-way.ts';
import { addFresh } from './round-trips.ts';
import { isToSearcher } from './searches.ts';
import { hashOfPort, type Segment } from './segment.ts';
import { mix, pair } from './sketch.ts';
import { isWeb, type Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** NetBIOS hosts broadcast their names from this port, in 68 bytes. The name table that amplifies is larger (RFC 1002, 4.2). */
const NETBIOS = { port: 137, requestBytesMax: 68 } as const;

/** Whether the current datagram, if unsolicited, looks like the response of an amplifying service. */
export const isReflection = (windows: Windows): boolean => {
  const { protocol, sourcePort, payloadBytes } = windows.segment;
  if (sourcePort === NETBIOS.port && payloadBytes <= NETBIOS.requestBytesMax) return false;
  const large = payloadBytes >= windows.settings.reflectedPayloadBytesMin;
  return protocol === UDP && large && windows.reflectorPorts.has(sourcePort);
};

/** A reflected response is not an attempt by the reflector. With equal ports, however, it is a request between peers. */
const isAnswerToAnother = (windows: Windows): boolean =>
  windows.segment.sourcePort !== windows.segment.destinationPort && isReflection(windows);

const DHCP_CLIENT = 68;
/** A DHCP server sends to hosts that have no address yet, and many of them never answer (RFC 2131, 4.1). */
const isLease = ({ segment }: Windows): boolean =>
  segment.sourcePort === DHCP_SERVER && segment.destinationPort === DHCP_CLIENT;

/** A TFTP server answers from a new port (RFC 1350, 4), so it appears to be the initiator. */
export const TFTP = 69;
const ASKED_FOR_FILE = mix(2 ** 19);

/** Remembers the current datagram if it may be a TFTP request. */
export const noteFileWish = ({ services, segment }: Windows): void => {
  const { sourceHash, destinationHash, destinationPort, second } = segment;
  if (destinationPort !== TFTP) return;
  acquaint(services, pair(destinationHash, sourceHash), ASKED_FOR_FILE, second);
};

const isWished = ({ services, segment }: Windows): boolean => {
  const { sourceHash, destinationHash, second, protocol } = segment;
  if (protocol !== UDP) return false;
  return areAcquainted(services, pair(sourceHash, destinationHash), ASKED_FOR_FILE, second);
};

/** Whether `services` or `own` has the entry. `services` has those between sites, and whatever an earlier version saved. */
export const isKept = (
  { services, segment }: Windows,
  own: Acquaintances,
  ends: number,
  what: number,
): boolean =>
  areAcquainted(services, ends, what, segment.second) ||
  areAcquainted(own, ends, what, segment.second);

/** Adds an entry to `services`, and also to `own` if the hosts of the current packet or flow are at one site. */
const keep = (
  windows: Windows,
  own: Acquaintances,
  view: DataView,
  ends: number,
  what: number,
): void => {
  const { second } = windows.segment;
  acquaint(windows.services, ends, what, second);
  if (isOneHouse(windows.segment, view)) acquaint(own, ends, what, second);
};

/** Whether the current datagram comes from a service that has answered its receiver before, so the sensor missed the request. */
const isAnswerAgain = (windows: Windows): boolean => {
  const { sourceHash, destinationHash, sourcePort, protocol } = windows.segment;
  if (protocol !== UDP) return false;
  return isKept(windows, windows.ownServices, pair(destinationHash, sourceHash), mix(sourcePort));
};

/**
 * Whether a service sends a FIN or a keep-alive to one of its clients, or gets a reset for that. The sensor has then forgotten their
 * connection. Only the reset for a segment with an ACK has none itself (RFC 9293, 3.5.2).
 */
const isToOwnClient = (windows: Windows, turn: Turn, peerHash: number, port: number): boolean => {
  const p = windows.segment;
  if (windows.isOfFlows || p.protocol !== TCP) return false;
  const flags = turn.refused ? TCP_FLAG.rst : TCP_FLAG.ack;
  if ((p.tcpFlags & ~TCP_FLAG.fin) !== flags || port < USER_PORT_FROM) return false;
  const server = turn.fromInitiator ? p.sourceHash : p.destinationHash;
  const service = turn.fromInitiator ? p.sourcePort : p.destinationPort;
  // An unknown client may have connected before the sensor started. A scanner finds no service with such a segment.
  const isOfWeb = port >= CLIENT_PORT_FROM && WEB_PORTS.has(service);
  if (isOfWeb && !hasCalled(windows, peerHash, server)) return true;
  return isKept(windows, windows.ownServices, pair(peerHash, server), hashOfPort(TCP, service));
};

const TRACE_PORT = 33_434;

/** Whether traceroute uses this port. It counts up with each probe. */
export const isTraced = (protocol: number, port: number): boolean =>
  protocol === UDP && port >= TRACE_PORT && port < TRACE_PORT + 256;

/** The TTLs of simultaneous traceroutes do not rise in order. Their ports count as one, so that a sweep at one of them still shows. */
const hashOfTried = (protocol: number, port: number): number =>
  hashOfPort(protocol, isTraced(protocol, port) ? TRACE_PORT : port);

const HOPS_MAX = 31;
const HOP_FIRST_MAX = 3;
const PROBES_PER_HOP_MAX = 8;
/** The TTL may rise by more than one, because the sensor may have missed probes. */
const HOP_STEP_MAX = 3;

/**
 * Traceroute probes are meant to expire in transit, one hop further each time. Only a rising TTL is exempt, from the first value seen,
 * and a new trace is exempt only after the previous one has risen. A scanner whose packets all expire at its victim has no rising TTL.
 */
const isHopProbe = (host: Host, ttl: number): boolean => {
  const isNext = ttl > host.hop.ttl && ttl <= host.hop.ttl + HOP_STEP_MAX;
  const isSame = ttl === host.hop.ttl && host.hop.probes < PROBES_PER_HOP_MAX;
  const isFirst = host.hop.ttl === 0 || (ttl <= HOP_FIRST_MAX && host.hop.ttl > HOP_FIRST_MAX);
  if (ttl === 0 || ttl > HOPS_MAX || !(isNext || isSame || isFirst)) return false;
  host.hop.probes = ttl === host.hop.ttl ? host.hop.probes + 1 : 1;
  host.hop.ttl = ttl;
  return true;
};

const isExcused = (windows: Windows, view: DataView, host: Host): boolean =>
  isLease(windows) ||
  isToSearcher(windows, view) ||
  isWished(windows) ||
  isAnswerAgain(windows) ||
  isAnswerToAnother(windows) ||
  isHopProbe(host, windows.segment.ttl);

const endsOf = ({ segment }: Windows, turn: Turn, peerHash: number): number =>
  pair(turn.fromInitiator ? segment.sourceHash : segment.destinationHash, peerHash);

/** Whether the service has answered this client within the last hour. */
export const isServed = (windows: Windows, turn: Turn, peerHash: number, port: number): boolean =>
  isKept(
    windows,
    windows.ownServices,
    endsOf(windows, turn, peerHash),
    hashOfPort(windows.segment.protocol, port),
  );

/** Replaces the hash of a port to mean any port. */
const ANY_PORT = mix(2 ** 16);

/** Remembers that a client has completed a connection to this server. */
export const noteCall = (windows: Windows, view: DataView, client: number, server: number): void =>
  keep(windows, windows.ownCalls, view, pair(client, server), ANY_PORT);

/**
 * Remembers a connection whose client sent the current packet. If its start was not seen (`isBegun` is false), the sender counts as
 * the initiator only if it uses an ephemeral port.
 */
export const noteConnection = (windows: Windows, view: DataView, isBegun: boolean): void => {
  const { sourceHash, destinationHash, sourcePort, second } = windows.segment;
  acquaint(windows.acquaintances, sourceHash, destinationHash, second);
  if (isBegun || sourcePort >= CLIENT_PORT_FROM)
    noteCall(windows, view, sourceHash, destinationHash);
};

/**
 * If the sensor missed part of a handshake, a SYN and the first payload of either side show that the client connected. They do not
 * prove the client's address, but an attacker who can spoof its SYN here could spoof a whole connection.
 */
export const noteUnprovenCall = (windows: Windows, view: DataView, turn: Turn): void => {
  const { sourceHash, destinationHash, payloadBytes, protocol } = windows.segment;
  const saidBytes = turn.fromInitiator ? turn.initiatorBytes : turn.answerBytes;
  if (protocol !== TCP || payloadBytes === 0 || saidBytes !== payloadBytes) return;
  const state = windows.connections.words[turn.at + E.state];
  if (state !== STATE.unheard && state !== STATE.answered) return;
  if (turn.fromInitiator) noteCall(windows, view, sourceHash, destinationHash);
  else noteCall(windows, view, destinationHash, sourceHash);
};

/** Whether the client has connected to the server within the last hour. */
export const hasCalled = (windows: Windows, client: number, server: number): boolean =>
  isKept(windows, windows.ownCalls, pair(client, server), ANY_PORT);

/**
 * Whether the hosts of the current packet or flow have had a connection within the last hour. Browsing soon replaces all of
 * `acquaintances` in a large network, but not the calls within a site.
 */
export const areKnownPeers = ({ acquaintances, ownCalls, segment }: Windows): boolean => {
  const { sourceHash, destinationHash, second } = segment;
  return (
    areAcquainted(acquaintances, sourceHash, destinationHash, second) ||
    areAcquainted(ownCalls, pair(sourceHash, destinationHash), ANY_PORT, second) ||
    areAcquainted(ownCalls, pair(destinationHash, sourceHash), ANY_PORT, second)
  );
};

/** Replaces the hash of a server to mean any server. */
const ANY_SERVER = mix(2 ** 17);
/** The same for any server outside the site. */
const ANY_OUTSIDE = mix(2 ** 17 + 4);
/** A page is larger than an error response or a banner. */
const PAGE_BYTES_MIN = 1_024;
/** If a client makes real use of a port, only one in this many of its failed attempts at that port counts. */
const OF_USE_KEPT = 4;

/** An open connection is looked at only up to this size, so that a download does not pay for it with every packet. */
const EARLY_BYTES_MAX = 16_384;

/** A browser closes its connections only after minutes, so open ones count too. */
const isPage = (turn: Turn): boolean =>
  (turn.closed || (turn.isProven && turn.answerBytes <= EARLY_BYTES_MAX)) &&
  turn.answerBytes >= PAGE_BYTES_MIN &&
  isWeb(turn);

const isServerLocal = (p: Segment, view: DataView, { fromInitiator }: Turn): boolean =>
  isLocalAt(p.home, view, fromInitiator ? p.destinationAt : p.sourceAt);

/**
 * Whether the client has received pages from any server on this port within the last hour. Behind a firewall that blocks trackers, a
 * tenth to a half of a page's servers are silent. Nearly all of a scanner's targets are silent or return no page.
 */
const isOfUse = (
  { services, segment }: Windows,
  view: DataView,
  turn: Turn,
  client: number,
  port: number,
): boolean =>
  areAcquainted(services, pair(client, ANY_SERVER), mix(port), segment.second) ||
  (!isServerLocal(segment, view, turn) &&
    areAcquainted(services, pair(client, ANY_OUTSIDE), mix(port), segment.second));

/** These replace the hash of a server to mean any local, or any other, peer that shares files or updates. */
const SHARER_INSIDE = mix(2 ** 17 + 2);
const SHARER_OUTSIDE = mix(2 ** 17 + 3);

const sharerAt = ({ home }: Segment, view: DataView, addressAt: number): number =>
  isLocalAt(home, view, addressAt) ? SHARER_INSIDE : SHARER_OUTSIDE;

/** Remembers that a client got a response in a peer-to-peer protocol for files or updates. */
export const noteSharer = ({ services, segment }: Windows, view: DataView, turn: Turn): void => {
  const { isShared, sourceAt, sourcePort, destinationHash, second } = segment;
  if (!isShared || turn.fromInitiator || sourcePort < USER_PORT_FROM) return;
  acquaint(
    services,
    pair(destinationHash, sharerAt(segment, view, sourceAt)),
    mix(sourcePort),
    second,
  );
};

/**
 * Whether the client uses a peer-to-peer network on this port. It gets lists of peers, half of which are offline. A response from a
 * peer elsewhere does not exempt attempts on local addresses.
 */
const isAmongSharers = (
  { services, segment }: Windows,
  view: DataView,
  { fromInitiator }: Turn,
  client: number,
  port: number,
): boolean => {
  const sharer = sharerAt(segment, view, fromInitiator ? segment.destinationAt : segment.sourceAt);
  return areAcquainted(services, pair(client, sharer), mix(port), segment.second);
};

const isSuccess = (turn: Turn, protocol: number): boolean =>
  turn.completed ||
  turn.settled ||
  turn.isOvertaken ||
  (turn.answered && (protocol !== TCP || turn.fromInitiator));

/** A health check needs no more than the server's SYN-ACK. */
export const isPassedCheck = (turn: Turn): boolean => turn.withdrawn && turn.isRoutine;

/** Whether an external client contacts an internal server. Such a client has no reason to know all servers of the network. */
const isVisitor = ({ segment }: Windows, view: DataView, turn: Turn): boolean => {
  const { home, sourceAt, destinationAt } = segment;
  const [client, server] = turn.fromInitiator
    ? [sourceAt, destinationAt]
    : [destinationAt, sourceAt];
  return isLocalAt(home, view, server) && !isLocalAt(home, view, client);
};

/** Remembers the service for this client if it has just answered. */
export const noteService = (
  windows: Windows,
  view: DataView,
  turn: Turn,
  peerHash: number,
  port: number,
): void => {
  const { second, protocol, sourceHash, destinationHash } = windows.segment;
  if (isPage(turn) && !isVisitor(windows, view, turn)) {
    const client = turn.fromInitiator ? sourceHash : destinationHash;
    // An implant gets responses from the Internet too, which must not excuse a sweep of the site.
    const servers = turn.closed && isOneHouse(windows.segment, view) ? ANY_SERVER : ANY_OUTSIDE;
    acquaint(windows.services, pair(client, servers), mix(port), second);
  }
  if (!isSuccess(turn, protocol)) return;
  keep(
    windows,
    windows.ownServices,
    view,
    endsOf(windows, turn, peerHash),
    hashOfPort(protocol, port),
  );
};

/**
 * Like `noteService`, for a connection that continues after a pause. It may be hours old, or older than the sensor, and when its
 * server restarts, all such clients reconnect at once. While it lasts, its hosts stay known peers as if it had just been opened.
 */
export const noteLongService = (windows: Windows, view: DataView, turn: Turn): void => {
  const state = windows.connections.words[turn.at + E.state];
  // Once a second is enough, except that a short connection whose handshake was missed never reaches its next second.
  const isDue = turn.idleSeconds > 0 || (state === STATE.midstream && turn.seconds === 0);
  const goesOn = turn.settled ? !turn.again : isDue && turn.answerBytes > 0;
  if (!goesOn) return;
  const { sourceHash, destinationHash, sourcePort, destinationPort, second } = windows.segment;
  // In a connection that is first seen in midstream, the lower port is the service's.
  const isOfClient = turn.settled ? sourcePort > destinationPort : turn.fromInitiator;
  const ends = isOfClient ? pair(sourceHash, destinationHash) : pair(destinationHash, sourceHash);
  keep(windows, windows.ownServices, view, ends, mix(isOfClient ? destinationPort : sourcePort));
  // An attacker can pose as the server of a connection whose start was not seen, so only the client's packets count.
  if (isOfClient) noteConnection(windows, view, state === STATE.complete);
  else if (turn.settled) {
    acquaint(windows.acquaintances, sourceHash, destinationHash, second);
    // The server is responding to the only segment seen so far, which came from its client.
    const isCalled = !turn.fromInitiator && destinationPort >= CLIENT_PORT_FROM;
    if (isCalled && state === STATE.midstream) noteCall(windows, view, destinationHash, sourceHash);
  }
};

/** Collectors and tunnel endpoints never answer. A container host sends such datagrams to all other hosts of its site. */
const expectsNoAnswer = ({ collectorPorts, segment: p }: Windows, view: DataView): boolean =>
  p.protocol === UDP && collectorPorts.has(p.destinationPort) && isOneHouse(p, view);

/** If responses are not captured, a client that continues must have received one. */
const goesOnUnheard = ({ border, segment }: Windows, view: DataView, turn: Turn): boolean =>
  turn.engaged && isUnheard(border, segment, view);

/** Withdraws the failure of the host that has received the current datagram, which has made the same attempt in return. */
export const withdrawAttempt = ({ sources, segment: p }: Windows, view: DataView): void => {
  // Opening the host could evict the sender, which the caller still holds.
  const host = find(sources, p.destinationHash, view, p.destinationAt);
  if (host === undefined) return;
  unmarkFailure(host, p.sourceHash, hashOfTried(UDP, p.destinationPort), false);
};

/**
 * An attempt counts as failed until it succeeds. If the same attempt has succeeded within the last hour, the failure is an outage: a
 * monitor keeps polling all its hosts when a switch fails. The same applies while the Internet uplink is down (`isCut`), but
 * traceroutes are still tracked during that time.
 */
export const countFailure = (
  windows: Windows,
  view: DataView,
  host: Host,
  turn: Turn,
  peerHash: number,
  port: number,
  isCut: boolean,
): void => {
  const { second, protocol } = windows.segment;
  if (turn.attempt && (isExcused(windows, view, host) || expectsNoAnswer(windows, view))) return;
  if (isMutualAttempt(windows, turn)) return;
  if (turn.attempt) noteFailedPort(windows, view, host);
  if (turn.attempt || turn.refused) {
    if (isCut || turn.isRoutine || isServed(windows, turn, peerHash, port)) return;
    if (isCalledByName(windows, view, turn) || isToOwnClient(windows, turn, peerHash, port)) return;
    if (isHalfOfOrdinary(windows.border, windows.segment, view)) return;
    if ((peerHash >>> 0) % OF_USE_KEPT !== 0) {
      if (protocol === TCP && isOfUse(windows, view, turn, host.hash, port)) return;
      if (isAmongSharers(windows, view, turn, host.hash, port)) return;
    }
    markFailure(host, peerHash, hashOfTried(protocol, port), protocol === TCP, second);
    // A flow is reported after it has ended, so no answer is still pending.
    if (!windows.isOfFlows) addFresh(host, windows.moment.timeUs, turn.refused ? -1 : 1);
  } else if (
    isSuccess(turn, protocol) ||
    isPassedCheck(turn) ||
    goesOnUnheard(windows, view, turn)
  ) {
    unmarkFailure(host, peerHash, hashOfTried(protocol, port), protocol === TCP);
    if (protocol === TCP) restoreFailedPort(host, port);
  }
};
