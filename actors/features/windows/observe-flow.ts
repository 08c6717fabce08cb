/**
 * Adds a finished flow to the windows, for sources without packets. A row of a table counts at the time of its first packet. An
 * exported flow counts at the time of its last one, because exporters send flows in that order.
 */
import { hasPresumedFlags, isOfLog } from '#proto/context.ts';
import { FLOW, type WindowSide } from '#proto/flow-batch.ts';
import { isIcmp, TCP, UDP } from '#proto/ip.ts';
import { delayOf, LATE_MAX_S } from '#proto/late-flows.ts';
import { acquaint, areAcquainted, RETRY_WEIGHT } from './acquaintances.ts';
import { countAmplified } from './amplified-flows.ts';
import { countBot } from './bots.ts';
import { C, FINE_BUCKETS, plus, settle } from './counters.ts';
import { countDealing, countPorts, weighFlood } from './dealings.ts';
import { countEarlierPackets, hasEarlierPackets } from './earlier-packets.ts';
import {
  areKnownPeers,
  countFailure,
  isReflection,
  isServed,
  isTraced,
  noteConnection,
  noteFileWish,
  noteService,
} from './failures.ts';
import { type Facts, factsOf, readFlow } from './flow-facts.ts';
import { noteTransfer } from './ftp-transfers.ts';
import { type Host, LENGTH_CLASSES, notePeer } from './host.ts';
import { failedSessions } from './logins.ts';
import { weighLonePackets } from './lone-packets.ts';
import { isGroup } from './observe.ts';
import { silenceWeight, watchLoggedBorder } from './one-way.ts';
import { countPartial, creditSender, presumedReflection } from './partial-flows.ts';
import { pingsIn } from './pings.ts';
import {
  countPresumedRepeats,
  countPresumedRequests,
  presumedRequestsOf,
} from './presumed-requests.ts';
import { expectReports, unexpectedOf } from './reports.ts';
import { followRoutine } from './routines.ts';
import { isSought, noteSearch } from './searches.ts';
import type { Segment } from './segment.ts';
import { noteUnanswered } from './shared-address.ts';
import { HISTOGRAM_BINS, mix, pairOfEquals, weigh } from './sketch.ts';
import { followStun } from './stun-servers.ts';
import type { Turn } from './turn.ts';
import { weighFlow } from './unanswered-flows.ts';
import { isCutOff } from './uplink.ts';
import { advance, burst, open, setBack, type Windows } from './windows.ts';

const DNS = 53;

const MINUTE_US = 60e6;

/** A ping and its own reply are hardly ever both sampled, so each request accounts for others, with a margin for chance. */
const REPLIES_PER_PING = 2;

/** The assessment of the current flow, given the earlier traffic between its hosts. */
type Verdict = {
  /** Unsolicited packets per second. */
  readonly unasked: number;
  /** The weight of the flow as reflected traffic, 0..1. */
  readonly reflected: number;
  /** The client is retrying a service that has answered it before. */
  readonly isRetry: boolean;
  readonly failedLogins: number;
  readonly requests: number;
};

const unaskedOf = (protocol: number): number =>
  protocol === UDP ? C.unansweredUdp : isIcmp(protocol) ? C.icmpPackets : C.strays;

const count = (windows: Windows, host: Host, facts: Facts, verdict: Verdict): void => {
  const { protocol, sourcePort, destinationPort, second } = windows.segment;
  const { packets, novelty } = facts;
  const isNew = !facts.isRest || verdict.unasked > 0 || windows.connections.turn.attempt;
  const hasSynAck = facts.synAck && facts.isExported;
  if (isNew) plus(host, C.flows, novelty);
  plus(host, C.packets, packets);
  plus(host, C.bytes, facts.bytes);
  plus(host, C.payloadBytes, facts.payloadBytes);
  if (protocol === TCP) {
    plus(host, C.tcpPackets, packets);
    plus(host, C.synOnly, facts.syn);
    if (hasSynAck) plus(host, C.synAck, novelty);
    plus(host, C.rst, facts.rst);
  } else if (protocol === UDP) {
    plus(host, C.udpPackets, packets);
    plus(host, C.udpBytes, facts.bytes);
    if (destinationPort === DNS) plus(host, C.questions, facts.perSecond);
  } else if (!isIcmp(protocol)) plus(host, C.otherPackets, packets);
  if (windows.connections.turn.completed) plus(host, C.handshakes, novelty);
  if (facts.engaged > 0 && facts.syn > 0 && !hasSynAck)
    plus(host, C.engaged, facts.engaged * novelty);
  if (verdict.isRetry) plus(host, C.retries, facts.syn * (1 - RETRY_WEIGHT));
  if (verdict.unasked > 0) plus(host, unaskedOf(protocol), verdict.unasked);
  if (verdict.reflected > 0) {
    plus(host, C.reflectedPackets, verdict.reflected * facts.perSecond);
    plus(host, C.reflectedBytes, verdict.reflected * facts.bytes);
  }
  if (verdict.failedLogins > 0) {
    plus(host, C.authSessions, verdict.failedLogins);
    host.authPort = destinationPort;
  }
  // A table's single requests are not counted, so a server would seem to get too few for its connections.
  const hasRequests = verdict.requests > 0 && (facts.isExported || host.side === 'source');
  if (hasRequests) countPresumedRequests(windows, host, verdict.requests, facts);
  // Shares are fractions, so their floating-point sum depends on the order of addition.
  if (facts.isExported || hasRequests || facts.engaged % 1 !== 0) settle(host);
  const length = packets > 0 ? (facts.bytes / packets) >>> 6 : 0;
  weigh(host.numbers, host.at, LENGTH_CLASSES, Math.min(HISTOGRAM_BINS - 1, length));
  countPorts(host, sourcePort, destinationPort, protocol, second);
};

/**
 * A flow with fewer queries or requests may be its host's ordinary work. If it were weighed, a scan or a password attack by that host
 * would be reported with the port and the address of its resolver or web server.
 */
const FLOOD_ASKED_MIN = 1_000;

/** The DNS queries or web requests that the flow adds to the windows in which floods of them are counted, or 0 if it is no flood. */
const askedIn = (p: Segment, { perSecond, seconds }: Facts, requests: number): number => {
  const isDns = p.protocol === UDP && p.destinationPort === DNS;
  const asked = isDns ? perSecond : requests * Math.min(1, FINE_BUCKETS / seconds);
  return asked >= FLOOD_ASKED_MIN ? asked : 0;
};

/** The peer's address is at `peerAt`. */
export const countPeer = (
  host: Host,
  columns: DataView,
  peerAt: number,
  peerHash: number,
  second: number,
): void => {
  const place = countDealing(host, peerHash, second);
  if (place >= 0) notePeer(host, place, columns, peerAt);
};

/** Replaces the hash of a port to mean that a table has a TCP row of these hosts, whose last segments may follow as further rows. */
const IN_TABLE = mix(2 ** 23);

const hostsOf = (p: Segment): number => pairOfEquals(p.sourceHash, p.destinationHash);

const mayBePiece = ({ gaps, services, segment, second }: Windows): boolean =>
  gaps.isOutOfOrder || areAcquainted(services, hostsOf(segment), IN_TABLE, second);

/** Records the relations between the flow's hosts. */
const noteEnds = (windows: Windows, columns: DataView, turn: Turn, facts: Facts): void => {
  const { destinationHash, destinationPort, protocol } = windows.segment;
  noteService(windows, columns, turn, destinationHash, destinationPort);
  if (protocol === UDP) noteFileWish(windows);
  if (facts.mayGoOn && !facts.isConnection)
    acquaint(windows.services, hostsOf(windows.segment), IN_TABLE, windows.second);
  if (!facts.isConnection) return;
  noteTransfer(windows, turn);
  noteConnection(windows, columns, turn.completed);
};

/** Returns the unsolicited packets per second. Clears `turn.attempt` if the flow belongs to another conversation. */
const unaskedIn = (windows: Windows, columns: DataView, turn: Turn, facts: Facts): number => {
  const { protocol, isReport, echoAnswer } = windows.segment;
  if (isReport || (echoAnswer && facts.isSampled))
    return unexpectedOf(windows, columns, facts.perSecond);
  if (isIcmp(protocol)) return pingsIn(windows.segment, columns, turn, facts);
  if (protocol !== TCP) return weighFlow(windows, columns, turn, facts);
  if (facts.strays === 0) return 0;
  if (!facts.isExported && mayBePiece(windows)) return 0;
  // The last segments of a connection often arrive after the exporter has reported the rest.
  if (areKnownPeers(windows)) {
    turn.attempt = false;
    return 0;
  }
  const weight = facts.mayBeHalf ? silenceWeight(windows.border, windows.segment, columns) : 1;
  return facts.strays * weight;
};

const verdictOf = (
  windows: Windows,
  columns: DataView,
  turn: Turn,
  facts: Facts,
  requests: number,
  lone: number,
): Verdict => {
  const { destinationHash, destinationPort } = windows.segment;
  const isWaiting = facts.syn > 0 && facts.failed && !facts.synAck;
  const unasked = Math.max(lone, unaskedIn(windows, columns, turn, facts));
  const isReflected = unasked > 0 && isReflection(windows) && !isSought(windows, columns);
  return {
    unasked,
    reflected: isReflected
      ? silenceWeight(windows.border, windows.segment, columns)
      : presumedReflection(windows, columns, facts),
    isRetry: isWaiting && isServed(windows, turn, destinationHash, destinationPort),
    failedLogins: failedSessions(windows, columns, turn),
    requests,
  };
};

/** An address is tracked after it has appeared a few times, or at once if the row alone is enough for a window. */
export const hostOf = (
  windows: Windows,
  side: WindowSide,
  columns: DataView,
  isEnough: boolean,
): Host | undefined => {
  const p = windows.segment;
  const hash = side === 'source' ? p.sourceHash : p.destinationHash;
  const at = side === 'source' ? p.sourceAt : p.destinationAt;
  let host = open(windows, side, hash, columns, at);
  while (host === undefined && isEnough) host = open(windows, side, hash, columns, at);
  return host;
};

/** A flow that two routers report ends a little later than its position suggests. The flows after it must not count as late. */
const DISORDER_S = 5;

/**
 * Moves the clock to a row of an exporter or a log, as `advance` does. If all rows of a log are late for longer than any flow can be,
 * its clock has been set back. The windows then follow it, or they would stay ahead of the flows for good.
 */
export const advanceToTold = (windows: Windows, columns: DataView, row: number): boolean => {
  const lastUs = FLOW.get.lastUs(columns, row);
  const second = Math.floor(lastUs / 1e6);
  const delayS = delayOf(second, windows.second - DISORDER_S);
  if (delayS === 0) windows.delayedSecond = 0;
  else if (delayS !== undefined && isOfLog(columns, row)) {
    windows.delayedSecond ||= windows.second;
    if (windows.second - windows.delayedSecond > LATE_MAX_S) {
      setBack(windows, second, true);
      return advance(windows, lastUs);
    }
  }
  if (delayS === undefined) return advance(windows, lastUs);
  // The setting may allow less disorder than these flows have.
  const oldestUs = (windows.second - windows.settings.lateMaxS) * 1e6;
  return advance(windows, Math.max(oldestUs, lastUs + delayS * 1e6));
};

/** CICFlowMeter writes a flow when it ends or times out, which is minutes after the time of its row. */
const ROW_DELAY_MAX_S = 300;

/**
 * Moves the clock to a row of a table, as `advance` does. The late rows of a pipe are its long connections. They are not counted, but
 * they still show who is whose client. Otherwise only a host's short, failed flows would be known.
 */
const advanceToRow = (
  windows: Windows,
  columns: DataView,
  row: number,
  vectors: Float32Array,
  facts: Facts,
): boolean => {
  const firstUs = FLOW.get.firstUs(columns, row);
  const isRecent = firstUs > 0 && windows.second - firstUs / 1e6 <= ROW_DELAY_MAX_S;
  const { second } = windows;
  const isInTime = advance(windows, firstUs, isRecent);
  if (windows.second < second) windows.gaps.isOutOfOrder = true;
  if (isInTime || !isRecent) return isInTime;
  const { segment, connections } = windows;
  segment.second = second;
  readFlow(segment, connections.turn, columns, row, vectors, facts);
  noteEnds(windows, columns, connections.turn, facts);
  return false;
};

/** Adds row `row` of `columns` (FLOW records) and its vector. */
export const observeFlow = (
  windows: Windows,
  columns: DataView,
  row: number,
  vectors: Float32Array,
): void => {
  const facts = factsOf(columns, row, vectors);
  const timeUs = facts.isExported ? FLOW.get.lastUs(columns, row) : FLOW.get.firstUs(columns, row);
  windows.isOfFlows = true;
  if (windows.isInMinutes && timeUs % MINUTE_US !== 0) windows.isInMinutes = false;
  const isInTime = facts.isExported
    ? advanceToTold(windows, columns, row)
    : advanceToRow(windows, columns, row, vectors, facts);
  if (!isInTime) return;
  const { segment: p, moment } = windows;
  const { turn } = windows.connections;
  p.second = moment.second;
  if (facts.synAck && hasPresumedFlags(columns, row)) windows.presumedSecond = windows.second;
  readFlow(p, turn, columns, row, vectors, facts);
  if (facts.isLogged) watchLoggedBorder(windows.border, p, turn, columns);
  const requests = presumedRequestsOf(windows, turn, facts, vectors, row);
  const lone = weighLonePackets(windows, columns, row, vectors, facts);
  const verdict = verdictOf(windows, columns, turn, facts, requests, lone);
  const isCut = (turn.attempt || turn.answered) && isCutOff(windows.uplinks, p, turn, columns);
  noteEnds(windows, columns, turn, facts);
  turn.isRoutine = followRoutine(windows, columns, turn);
  if (turn.attempt && p.protocol === UDP) turn.isRoutine ||= followStun(windows, columns);
  const group = isGroup(columns, p.destinationAt);
  if (group && p.protocol === UDP) noteSearch(windows);
  const isHeavy = facts.isExported && facts.perSecond >= windows.settings.floorPackets;
  const beginner = hostOf(windows, 'source', columns, isHeavy);
  if (beginner !== undefined) {
    count(windows, beginner, facts, verdict);
    if (facts.isExported) weighFlood(beginner, p, askedIn(p, facts, requests));
    countPeer(beginner, columns, p.destinationAt, p.destinationHash, p.second);
    if (facts.isExported && turn.completed && !facts.isAccepted) noteUnanswered(beginner, p.second);
    if (turn.attempt) expectReports(beginner, facts.perSecond);
    else if (facts.isSampled && p.echoRequest)
      expectReports(beginner, REPLIES_PER_PING * facts.perSecond);
    // Flows have no TTL, so only its ports show a traceroute.
    if (!group && !isTraced(p.protocol, p.destinationPort)) {
      countFailure(windows, columns, beginner, turn, p.destinationHash, p.destinationPort, isCut);
    }
    burst(windows, beginner);
  }
  // A multicast stream is not a flood, but an excess of multicast ICMP is.
  if (group && !isIcmp(p.protocol)) return;
  creditSender(windows, columns, row);
  countAmplified(windows, columns, row, vectors, facts);
  const hasEarlier =
    beginner !== undefined && hasEarlierPackets(p, columns, beginner, facts, verdict.unasked);
  const target = hostOf(windows, 'destination', columns, isHeavy || hasEarlier);
  if (target === undefined) return;
  countPartial(windows, columns, row, target, facts);
  if (hasEarlier) countEarlierPackets(windows, target, facts);
  countPresumedRepeats(windows, columns, beginner, target, facts, requests);
  count(windows, target, facts, verdict);
  if (beginner !== undefined) countBot(windows, columns, beginner, target, turn);
  const unasked = facts.isOneWay && verdict.reflected > 0 ? facts.perSecond : verdict.unasked;
  if (facts.isExported) weighFlood(target, p, Math.max(unasked, facts.syn));
  countPeer(target, columns, p.sourceAt, p.sourceHash, p.second);
  burst(windows, target);
};
