/**
 * Unanswered datagrams are either a flood or addressed to a service that is down. Each counts only until it is answered, because a
 * busy DNS server has hundreds of queries outstanding at any moment.
 */
import { UNNUMBERED_STREAM } from '#proto/flow-batch.ts';
import { isV4At, UDP } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import {
  ACQUAINTED_WEIGHT,
  CALLED_WEIGHT,
  collectedWeight,
  isOneHouse,
  RETRY_WEIGHT,
} from './acquaintances.ts';
import { CALL_WEIGHT, followCall, followUnheardCall } from './calls.ts';
import { E } from './conversation.ts';
import { isMutual, noteCounterpart } from './counterparts.ts';
import { C, plus } from './counters.ts';
import { areKnownPeers, hasCalled, isServed, TFTP } from './failures.ts';
import type { Host } from './host.ts';
import { silenceWeight } from './one-way.ts';
import { isSought, isToSearcher, noteSearch } from './searches.ts';
import type { Segment } from './segment.ts';
import type { WindowSettings } from './settings.ts';
import { followStandIn } from './stand-ins.ts';
import { followsSetup } from './stream-setups.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** A stream that is running when the sensor starts is seen within this time. */
const UNDER_WAY_S = 1;
/** The largest step in sequence numbers that packet loss in a stream explains. */
const LOST_MAX = 64;

/** Whether the current datagram continues an audio, video or tunnel stream. Floods neither number their packets nor frame them as video. */
const continuesStream = ({ connections: { words }, segment }: Windows, { at }: Turn): boolean => {
  const ahead = segment.sequence - words[at + E.expected]!;
  words[at + E.expected] = segment.sequence;
  // Random bytes may look like video framing once, but hardly twice in a row.
  if (segment.sequence === UNNUMBERED_STREAM) return ahead === 0;
  return ahead > 0 && ahead <= LOST_MAX;
};

/**
 * Whether the stream began before the sensor started, so that its setup was not seen. The same holds after a gap, but only within the
 * site, because an attacker can feign a gap on an idle link.
 */
export const isStreamUnderWay = (
  { connections, segment, firstSecond, gaps }: Windows,
  view: DataView,
  { at }: Turn,
): boolean => {
  const { words } = connections;
  const beganSecond = words[at + E.firstSecond]!;
  const isAfterGap =
    Math.abs(beganSecond - gaps.endSecond) <= UNDER_WAY_S && isOneHouse(segment, view);
  return beganSecond - firstSecond <= UNDER_WAY_S || isAfterGap;
};

/**
 * Whether the current datagram or flow seems to go to the broadcast address of a subnet at the sender's site. Netmasks are unknown,
 * and in a subnet larger than a /24 that address may be a host's, so such datagrams must still count.
 */
const isToSubnet = (p: Segment, view: DataView): boolean =>
  view.getUint8(p.destinationAt + 15) === 255 &&
  isV4At(view, p.destinationAt) &&
  p.protocol === UDP &&
  isOneHouse(p, view);

/** Unanswered datagrams to a collector, a subnet, a known peer, a searcher or a service that has answered before are rarely attacks. */
export const weightOfEnds = (windows: Windows, view: DataView, turn: Turn): number => {
  const { sourceHash, destinationHash, destinationPort } = windows.segment;
  if (windows.collectorPorts.has(destinationPort)) {
    return collectedWeight(windows.segment, view);
  }
  if (isServed(windows, turn, destinationHash, destinationPort)) return RETRY_WEIGHT;
  if (hasCalled(windows, destinationHash, sourceHash)) return CALLED_WEIGHT;
  // A TFTP server responds from another port, and a room of machines boots at once.
  if (destinationPort === TFTP && isOneHouse(windows.segment, view)) return ACQUAINTED_WEIGHT;
  const known =
    areKnownPeers(windows) || isToSearcher(windows, view) || isToSubnet(windows.segment, view);
  return known ? ACQUAINTED_WEIGHT : silenceWeight(windows.border, windows.segment, view);
};

const HTTP3 = 443;
/** A browser has fallen back to TCP and retransmitted its QUIC handshake within this time. */
const FALLBACK_S = 3;
/** It has sent no more datagrams before that. Withdrawing more would let one sender cancel the flood of another. */
const BEFORE_FALLBACK_MAX = 8;

/** Whether the sender has been served since its first datagrams, as a browser is over TCP if its QUIC is blocked. */
const hasFallenBack = (
  { connections, segment: p }: Windows,
  { at }: Turn,
  weight: number,
): boolean =>
  p.destinationPort === HTTP3 &&
  // QUIC is never fragmented, and each later fragment would repeat the withdrawal.
  !p.isFragment &&
  weight === RETRY_WEIGHT &&
  connections.weights[at + E.lightest] === 1 &&
  connections.weights[at + E.unheard]! <= BEFORE_FALLBACK_MAX &&
  p.second - connections.words[at + E.firstSecond]! <= FALLBACK_S;

/** The amount that the current datagram adds to the count of unanswered datagrams at both endpoints. */
export const weighDatagram = (windows: Windows, view: DataView, turn: Turn): number => {
  const { weights } = windows.connections;
  const at = turn.at + E.unheard;
  const before = weights[at]!;
  if (turn.answered) {
    weights[at] = 0;
    return -before;
  }
  if (!turn.unanswered) return 0;
  const ofWalk = followStandIn(windows, view);
  if (ofWalk === 0) return 0;
  noteCounterpart(windows);
  if (isToSubnet(windows.segment, view)) noteSearch(windows, true);
  const isStream = continuesStream(windows, turn);
  const ofCall = isStream && followCall(windows, view, turn) ? CALL_WEIGHT : 1;
  const isWanted =
    (isStream && isStreamUnderWay(windows, view, turn)) ||
    isMutual(windows) ||
    followsSetup(windows);
  // A stream keeps its lowest weight, because it may last for days and the reason for that weight expires after an hour.
  const lightest = isWanted ? CALLED_WEIGHT : weights[turn.at + E.lightest] || 1;
  const ofEnds = weightOfEnds(windows, view, turn);
  const weight = Math.min(ofEnds, lightest, ofCall);
  const withdrawn = hasFallenBack(windows, turn, ofEnds) ? before * (1 - weight) : 0;
  const added = Math.min(weight, ofWalk) - withdrawn;
  weights[turn.at + E.lightest] = weight;
  weights[at] = before + added;
  followUnheardCall(windows, view, turn);
  return added;
};

/**
 * Services that are not used over the Internet, or whose legitimate responses there are no larger than the requests: QOTD, chargen,
 * portmapper, NTP, CLDAP, device discovery, remote desktop and memcached. Others, such as DNS and SNMP, send large responses to
 * legitimate clients too.
 */
const AMPLIFIERS: ReadonlySet<number> = new Set([
  17, 19, 111, 123, 389, 1900, 3283, 3702, 10001, 11211,
]);
const GROWN_TIMES = 2;

/** Whether such a service has responded with much more than it was asked. */
export const isGrown = (
  { reflectedPayloadBytesMin }: WindowSettings,
  port: number,
  askedBytes: number,
  answerBytes: number,
): boolean =>
  AMPLIFIERS.has(port) &&
  answerBytes >= Math.max(reflectedPayloadBytesMin, GROWN_TIMES * askedBytes);

/** A DNS response counts only if it has a rarely used type and is large enough to be fragmented (RFC 8482). */
const DNS = 53;
const PACKED_BYTES_MIN = 1_400;
const PACKED_TIMES = 10;

const isPacked = (answerBytes: number, askedBytes: number): boolean =>
  answerBytes >= PACKED_BYTES_MIN && answerBytes >= PACKED_TIMES * askedBytes;

/**
 * Whether the current datagram is at least twice as large as its request and goes to an external host. Such a request is presumed to
 * have had a spoofed source.
 */
export const isAmplified = (
  windows: Windows,
  view: DataView,
  turn: Turn,
  isUnusual: boolean,
): boolean => {
  const { home, sourcePort, payloadBytes, sourceAt, destinationAt } = windows.segment;
  if (turn.fromInitiator) return false;
  const asked = windows.connections.words[turn.at + E.bytes]!;
  if (sourcePort === DNS) {
    return (
      isUnusual &&
      isPacked(payloadBytes, asked) &&
      !isInternalAt(home, view, destinationAt, sourceAt)
    );
  }
  if (!isGrown(windows.settings, sourcePort, asked, payloadBytes)) return false;
  return !isInternalAt(home, view, destinationAt, sourceAt);
};

/** The clients of NTP and IKE send from the port of the service, so only the answer shows that a datagram was a request. */
const PEER_PORTS: ReadonlySet<number> = new Set([123, 500, 4_500]);
/** A victim of reflection may reply too, but only with a short error. */
const PEER_ANSWER_BYTES_MIN = 64;

/** Whether the reply `p` shows that the datagram before it was the request of a peer. */
export const isBetweenPeers = (p: Segment): boolean =>
  p.protocol === UDP &&
  p.sourcePort === p.destinationPort &&
  PEER_PORTS.has(p.sourcePort) &&
  p.payloadBytes >= PEER_ANSWER_BYTES_MIN;

/**
 * Withdraws a DNS response that counted as reflected because the sensor saw it before its query, which is the current datagram. A
 * resolver answers from its cache within a fraction of a millisecond, so a small delay of one direction is enough for that. A request
 * between peers is withdrawn likewise when it is answered.
 */
export const takeBackReflection = (
  windows: Windows,
  view: DataView,
  turn: Turn,
  isUnusual: boolean,
  hosts: readonly (Host | undefined)[],
): void => {
  const { connections, segment, settings, reflectorPorts, border } = windows;
  const answerBytes = connections.words[turn.at + E.bytes]!;
  if (turn.idleSeconds > 1 || !reflectorPorts.has(segment.destinationPort)) return;
  if (answerBytes < settings.reflectedPayloadBytesMin || isSought(windows, view, true)) return;
  // In the usual order, `isAmplified` would have counted this response.
  const isLarge = isUnusual && isPacked(answerBytes, segment.payloadBytes);
  if (isLarge && !isInternalAt(segment.home, view, segment.sourceAt, segment.destinationAt)) return;
  const weight = silenceWeight(border, segment, view);
  const ipBytes = answerBytes + segment.ipBytes - segment.payloadBytes;
  for (const host of hosts) {
    if (host === undefined) continue;
    plus(host, C.reflectedPackets, -weight);
    plus(host, C.reflectedBytes, -weight * ipBytes);
  }
};
