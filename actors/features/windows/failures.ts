/** Counts the failed attempts of a host, which no scan can avoid. */
import { CLIENT_PORT_FROM } from '#proto/ip.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
import { acquaint, areAcquainted, isOneHouse } from './acquaintances.ts';
import { E, STATE } from './conversation.ts';
import { type Host, markFailure, unmarkFailure } from './host.ts';
import { isCalledByName } from './named-places.ts';
import { isHalfOfOrdinary, isUnheard } from './one-way.ts';
import { addFresh } from './round-trips.ts';
import { hashOfPort } from './segment.ts';
import { mix, pair } from './sketch.ts';
import { isWeb, type Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const TCP = 6;
const UDP = 17;

/** An answer of a service that amplifies, which nobody asked for. */
export const isReflection = (windows: Windows): boolean => {
  const { protocol, sourcePort, payloadBytes } = windows.segment;
  const large = payloadBytes >= windows.settings.reflectedPayloadBytesMin;
  return protocol === UDP && large && windows.reflectorPorts.has(sourcePort);
};

/** What a reflector is made to send is no attempt of its own; but from the port of a service to the same one, equals ask equals. */
const isAnswerToAnother = (windows: Windows): boolean =>
  windows.segment.sourcePort !== windows.segment.destinationPort && isReflection(windows);

const DHCP_SERVER = 67;
const DHCP_CLIENT = 68;
/** Who hands out addresses writes to hosts that have none yet, and many of them never answer him (RFC 2131, 4.1). */
const isLease = ({ segment }: Windows): boolean =>
  segment.sourcePort === DHCP_SERVER && segment.destinationPort === DHCP_CLIENT;

/** A server of files (TFTP) answers from a port of its own (RFC 1350, 4), so that it seems to begin. */
export const TFTP = 69;
const ASKED_FOR_FILE = mix(2 ** 19);

/** Remembers that the datagram in hand may ask for a file. */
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

/** The datagram in hand comes from a service that has answered its receiver before: the sensor has lost the question. */
const isAnswerAgain = ({ services, segment }: Windows): boolean => {
  const { sourceHash, destinationHash, sourcePort, second, protocol } = segment;
  if (protocol !== UDP) return false;
  return areAcquainted(services, pair(destinationHash, sourceHash), mix(sourcePort), second);
};

const HOPS_MAX = 31;
const HOP_FIRST_MAX = 3;
const PROBES_PER_HOP_MAX = 8;
/** The sensor may have lost the steps between. */
const HOP_STEP_MAX = 3;

/**
 * traceroute asks for nothing: its packets are meant to die on their way, one hop further each time. Only such a ladder is
 * excused, from the step at which it is first heard, and the next one when it has climbed: a scanner who lets all his packets end at
 * his victim climbs nowhere.
 */
const isHopProbe = (host: Host, ttl: number): boolean => {
  const isNext = ttl > host.hopTtl && ttl <= host.hopTtl + HOP_STEP_MAX;
  const isSame = ttl === host.hopTtl && host.hopProbes < PROBES_PER_HOP_MAX;
  const isFirst = host.hopTtl === 0 || (ttl <= HOP_FIRST_MAX && host.hopTtl > HOP_FIRST_MAX);
  if (ttl === 0 || ttl > HOPS_MAX || !(isNext || isSame || isFirst)) return false;
  host.hopProbes = ttl === host.hopTtl ? host.hopProbes + 1 : 1;
  host.hopTtl = ttl;
  return true;
};

const isExcused = (windows: Windows, host: Host): boolean =>
  isLease(windows) ||
  isWished(windows) ||
  isAnswerAgain(windows) ||
  isAnswerToAnother(windows) ||
  isHopProbe(host, windows.segment.ttl);

const endsOf = ({ segment }: Windows, turn: Turn, peerHash: number): number =>
  pair(turn.fromInitiator ? segment.sourceHash : segment.destinationHash, peerHash);

/** The service has answered this client within the hour. */
export const isServed = (windows: Windows, turn: Turn, peerHash: number, port: number): boolean =>
  areAcquainted(
    windows.services,
    endsOf(windows, turn, peerHash),
    hashOfPort(windows.segment.protocol, port),
    windows.segment.second,
  );

/** Instead of the hash of a port: any. */
const ANY_PORT = mix(2 ** 16);

/** Remembers that a client has completed a connection to this server. */
export const noteCall = ({ services, segment }: Windows, client: number, server: number): void =>
  acquaint(services, pair(client, server), ANY_PORT, segment.second);

/**
 * Remembers a connection whose client has sent the packet in hand. Where nobody has seen who began it (`isBegun`), only a port
 * that systems give to clients shows that it was a call.
 */
export const noteConnection = (windows: Windows, isBegun: boolean): void => {
  const { sourceHash, destinationHash, sourcePort, second } = windows.segment;
  acquaint(windows.acquaintances, sourceHash, destinationHash, second);
  if (isBegun || sourcePort >= CLIENT_PORT_FROM) noteCall(windows, sourceHash, destinationHash);
};

/**
 * Where the sensor has lost a part of a handshake, a SYN and the first words of either side show a call. They are no proof of the
 * client's address, but whoever could forge its SYN here could forge a whole connection.
 */
export const noteUnprovenCall = (windows: Windows, turn: Turn): void => {
  const { sourceHash, destinationHash, payloadBytes, protocol } = windows.segment;
  const saidBytes = turn.fromInitiator ? turn.initiatorBytes : turn.answerBytes;
  if (protocol !== TCP || payloadBytes === 0 || saidBytes !== payloadBytes) return;
  const state = windows.connections.words[turn.at + E.state];
  if (state !== STATE.unheard && state !== STATE.answered) return;
  if (turn.fromInitiator) noteCall(windows, sourceHash, destinationHash);
  else noteCall(windows, destinationHash, sourceHash);
};

/** The client has called the server within the hour. */
export const hasCalled = (
  { services, segment }: Windows,
  client: number,
  server: number,
): boolean => areAcquainted(services, pair(client, server), ANY_PORT, segment.second);

/** Instead of the hash of a server: any. */
const ANY_SERVER = mix(2 ** 17);
/** More than an error or a greeting. */
const PAGE_BYTES_MIN = 1_024;
/** Of a client that lives by a service, one of so many failed attempts at its port counts. */
const OF_USE_KEPT = 4;

const isPage = (turn: Turn): boolean =>
  turn.closed && turn.answerBytes >= PAGE_BYTES_MIN && isWeb(turn);

/**
 * Whether the client got pages at this port within the hour, from whomever. Where a firewall blocks those who count visitors, a
 * tenth or half of the servers of each page are silent; of those that a scanner asks nearly all are, or have nothing for it.
 */
const isOfUse = ({ services, segment }: Windows, client: number, port: number): boolean =>
  areAcquainted(services, pair(client, ANY_SERVER), mix(port), segment.second);

/** Instead of the hash of a server: any that shares files or updates, of a private network or outside. */
const SHARER_INSIDE = mix(2 ** 17 + 2);
const SHARER_OUTSIDE = mix(2 ** 17 + 3);
/** Below, ports belong to services, and nothing is shared. */
const SHARED_PORT_MIN = 1_024;

const sharerAt = (view: DataView, addressAt: number): number =>
  isPrivateAt(view, addressAt) ? SHARER_INSIDE : SHARER_OUTSIDE;

/** Remembers that somebody has answered a client in the language of a net in which files or updates are shared. */
export const noteSharer = ({ services, segment }: Windows, view: DataView, turn: Turn): void => {
  const { isShared, sourceAt, sourcePort, destinationHash, second } = segment;
  if (!isShared || turn.fromInitiator || sourcePort < SHARED_PORT_MIN) return;
  acquaint(services, pair(destinationHash, sharerAt(view, sourceAt)), mix(sourcePort), second);
};

/**
 * Whether the client takes part in such a net at this port. It gets lists of addresses, of which half are gone. A stranger who
 * speaks like that opens no way to the own network.
 */
const isAmongSharers = (
  { services, segment }: Windows,
  view: DataView,
  { fromInitiator }: Turn,
  client: number,
  port: number,
): boolean => {
  const sharer = sharerAt(view, fromInitiator ? segment.destinationAt : segment.sourceAt);
  return areAcquainted(services, pair(client, sharer), mix(port), segment.second);
};

const isSuccess = (turn: Turn, protocol: number): boolean =>
  turn.completed || turn.settled || (turn.answered && (protocol !== TCP || turn.fromInitiator));

/** A health check needs no more than the server's SYN-ACK. */
export const isPassedCheck = (turn: Turn): boolean => turn.withdrawn && turn.isRoutine;

/** Somebody from outside, who has no reason to know all servers of a network. */
const isVisitor = ({ segment }: Windows, view: DataView, turn: Turn): boolean => {
  const { sourceAt, destinationAt } = segment;
  const [client, server] = turn.fromInitiator
    ? [sourceAt, destinationAt]
    : [destinationAt, sourceAt];
  return isPrivateAt(view, server) && !isPrivateAt(view, client);
};

/** Remembers the service for this client, where it has just been of use. */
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
    acquaint(windows.services, pair(client, ANY_SERVER), mix(port), second);
  }
  if (!isSuccess(turn, protocol)) return;
  acquaint(windows.services, endsOf(windows, turn, peerHash), hashOfPort(protocol, port), second);
};

/**
 * The same of a connection that goes on after a pause. It may have begun before the sensor did, or hours ago: when its server is
 * started anew, all such clients come back at once. And for as long as it lasts, both know each other as if it had just been made.
 */
export const noteLongService = (windows: Windows, turn: Turn): void => {
  const state = windows.connections.words[turn.at + E.state];
  // Once a second is enough; but where the sensor has lost a handshake, a short connection has no next second.
  const isDue = turn.idleSeconds > 0 || (state === STATE.midstream && turn.seconds === 0);
  const goesOn = turn.settled ? !turn.again : isDue && turn.answerBytes > 0;
  if (!goesOn) return;
  const { services, segment } = windows;
  const { sourceHash, destinationHash, sourcePort, destinationPort, second } = segment;
  // Of one that is first seen in its middle, the service has the lower port.
  const isOfClient = turn.settled ? sourcePort > destinationPort : turn.fromInitiator;
  const ends = isOfClient ? pair(sourceHash, destinationHash) : pair(destinationHash, sourceHash);
  acquaint(services, ends, mix(isOfClient ? destinationPort : sourcePort), second);
  // Anybody can play the server of a connection that nobody has seen beginning; only its client's own words count.
  if (isOfClient) noteConnection(windows, state === STATE.complete);
  else if (turn.settled) {
    acquaint(windows.acquaintances, sourceHash, destinationHash, second);
    // The server goes along with the one segment that was heard before, which is its client's.
    const isCalled = !turn.fromInitiator && destinationPort >= CLIENT_PORT_FROM;
    if (isCalled && state === STATE.midstream) noteCall(windows, destinationHash, sourceHash);
  }
};

/** Collectors and the ends of tunnels never answer: a host with containers sends like that to all others of its house. */
const expectsNoAnswer = ({ collectorPorts, segment: p }: Windows, view: DataView): boolean =>
  p.protocol === UDP &&
  collectorPorts.has(p.destinationPort) &&
  isOneHouse(view, p.sourceAt, p.destinationAt);

/** Where no answer can be heard, a client that goes on has had one. */
const goesOnUnheard = ({ border, segment }: Windows, view: DataView, turn: Turn): boolean =>
  turn.engaged && isUnheard(border, segment, view);

/**
 * An attempt counts as failed until it is answered for good. Where the same has worked within the hour, it is an outage:
 * whoever looks after many hosts goes on asking all of them when a switch fails. It is one, too, while the way to the Internet
 * is cut (`isCut`); but a traceroute goes on meanwhile, and is followed.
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
  if (turn.attempt && (isExcused(windows, host) || expectsNoAnswer(windows, view))) return;
  if (turn.attempt || turn.refused) {
    if (isCut || turn.isRoutine || isServed(windows, turn, peerHash, port)) return;
    if (isCalledByName(windows, view, turn)) return;
    if (isHalfOfOrdinary(windows.border, windows.segment, view)) return;
    if ((peerHash >>> 0) % OF_USE_KEPT !== 0) {
      if (protocol === TCP && isOfUse(windows, host.hash, port)) return;
      if (isAmongSharers(windows, view, turn, host.hash, port)) return;
    }
    markFailure(host, peerHash, hashOfPort(protocol, port), protocol === TCP, second);
    // A flow is told when it is over.
    if (!windows.isOfFlows) addFresh(host, windows.moment.timeUs, turn.refused ? -1 : 1);
  } else if (
    isSuccess(turn, protocol) ||
    isPassedCheck(turn) ||
    goesOnUnheard(windows, view, turn)
  ) {
    unmarkFailure(host, peerHash, hashOfPort(protocol, port), protocol === TCP);
  }
};
