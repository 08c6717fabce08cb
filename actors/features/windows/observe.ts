/** Adds one packet to the windows: its volume counts for its sender and its receiver, and its connection for the initiator. */
import { PACKET, PACKET_MARK, QUESTION, TCP_FLAG } from '#proto/flow-batch.ts';
import { ARP_PROTOCOL, isIcmp, isV4At, TCP, UDP } from '#proto/ip.ts';
import { DHCP_SERVER } from '#proto/service-ports.ts';
import { noteAnswerSize } from './answer-sizes.ts';
import { handshakeTurns, isBare } from './bare-sessions.ts';
import { countBot } from './bots.ts';
import { noteSignalling } from './calls.ts';
import { follow } from './connections.ts';
import { countService } from './coping.ts';
import { isMutualAttempt } from './counterparts.ts';
import { C, plus } from './counters.ts';
import { countCrafted } from './crafted.ts';
import { isAmplified, isBetweenPeers, takeBackReflection, weighDatagram } from './datagrams.ts';
import { countDealing, countPorts, countSender } from './dealings.ts';
import {
  countFailure,
  isReflection,
  noteConnection,
  noteFileWish,
  noteLongService,
  noteService,
  noteSharer,
  noteUnprovenCall,
  withdrawAttempt,
} from './failures.ts';
import { countFragment, expectFragments } from './fragments.ts';
import { followTransfers } from './ftp-transfers.ts';
import { followHeartbeat } from './heartbeats.ts';
import { type Host, LENGTH_CLASSES, notePeer, TOP_PEERS } from './host.ts';
import { find } from './host-table.ts';
import { heedCallout, heedIntrusion } from './intrusions.ts';
import { noteArrival, openPool } from './leases.ts';
import { countLogins, countPenalty, excuseLogin, noteWork } from './logins.ts';
import { isNewlyLost } from './lost-names.ts';
import { allowForLoss } from './lost-packets.ts';
import { noteNames } from './named-places.ts';
import { silenceWeight, watchBorder } from './one-way.ts';
import { noteVisit } from './outage.ts';
import { isLateRequest, recallSynAck, swapRoles } from './overtaken.ts';
import { weightOfPing } from './pings.ts';
import { followRecursion } from './recursion.ts';
import { countRefusedRequest } from './refused-requests.ts';
import { noteRedirect, noteRepeat, takeFetchBack } from './repeats.ts';
import { allowForReport, countReport, expectReport } from './reports.ts';
import { followRoutine, noteFleet } from './routines.ts';
import { isSought, noteSearch } from './searches.ts';
import { readSegment, type Segment } from './segment.ts';
import { noteClient, noteOvertaken, noteUnproven } from './shared-address.ts';
import { noteFailure, noteSuccess } from './shedding.ts';
import { HISTOGRAM_BINS, pair, weigh, weightAt } from './sketch.ts';
import { noteSetup } from './stream-setups.ts';
import { followStun } from './stun-servers.ts';
import { countSyn } from './syns.ts';
import { isEventful, isRequest, isWeb, type Turn } from './turn.ts';
import { countRefusalUnasked, isRefusalUnasked } from './unasked-refusals.ts';
import { isCutOff } from './uplink.ts';
import { advance, burst, open, type Windows } from './windows.ts';

const isAnswer = (view: DataView, row: number): boolean =>
  (PACKET.get.question(view, row) & QUESTION.answer) !== 0;

const isQuestion = (view: DataView, row: number): boolean =>
  (PACKET.get.question(view, row) & (QUESTION.asked | QUESTION.answer)) === QUESTION.asked;

const isUnusualType = (view: DataView, row: number): boolean =>
  (PACKET.get.question(view, row) & QUESTION.unusual) !== 0;

/** Whether the address is multicast or broadcast (224.0.0.0/3, ff00::/8), and so is not a victim. */
export const isGroup = (view: DataView, offset: number): boolean => {
  if (view.getUint8(offset) === 0xff) return true;
  return isV4At(view, offset) && view.getUint8(offset + 12) >= 224;
};

/** `isQuestion` is true for a DNS query. */
const countVolume = (host: Host, p: Segment, isQuestion: boolean): void => {
  const { protocol, ipBytes } = p;
  plus(host, C.packets);
  plus(host, C.bytes, ipBytes);
  plus(host, C.payloadBytes, p.payloadBytes);
  if (protocol === TCP) {
    plus(host, C.tcpPackets);
    if ((p.tcpFlags & TCP_FLAG.fin) !== 0) plus(host, C.fin);
    if ((p.tcpFlags & (TCP_FLAG.syn | TCP_FLAG.ack)) === TCP_FLAG.syn) plus(host, C.synOnly);
  } else if (protocol === UDP) {
    plus(host, C.udpPackets);
    plus(host, C.udpBytes, ipBytes);
    if (isQuestion) plus(host, C.questions);
  } else if (!isIcmp(protocol)) plus(host, C.otherPackets);
  weigh(host.numbers, host.at, LENGTH_CLASSES, Math.min(HISTOGRAM_BINS - 1, ipBytes >>> 6));
};

const countUnasked = (windows: Windows, host: Host, view: DataView, turn: Turn): void => {
  const { protocol, ipBytes } = windows.segment;
  if (protocol === UDP && turn.unanswered) {
    plus(host, C.unansweredUdp, turn.unheard);
    if (turn.unheard !== 0 && isReflection(windows) && !isSought(windows, view)) {
      const weight = silenceWeight(windows.border, windows.segment, view);
      plus(host, C.reflectedPackets, weight);
      plus(host, C.reflectedBytes, weight * ipBytes);
    }
  } else if (isIcmp(protocol)) {
    // The sender's count must stay whole, because it shows whether the busiest peer is the end of an ICMP tunnel.
    const isSender = host.hash === windows.segment.sourceHash;
    plus(host, C.icmpPackets, isSender ? 1 : weightOfPing(windows, view, turn));
  } else if (turn.stray || turn.unanswered) plus(host, C.strays);
};

/** Counts the peer and the ports of an initiator's packet. The peer's address is at `peerAt`. */
const countPeer = (
  windows: Windows,
  host: Host,
  view: DataView,
  peerAt: number,
  peerHash: number,
): void => {
  const { second, protocol, sourcePort, destinationPort } = windows.segment;
  countPorts(host, sourcePort, destinationPort, protocol, second);
  const place = countDealing(host, peerHash, second);
  // A weight of exactly 1 means that the peer has just entered the heavy hitters.
  if (place >= 0 && weightAt(host.numbers, host.at + TOP_PEERS, place) === 1)
    notePeer(host, place, view, peerAt);
};

/** Whether the packet adds a few bytes to an endless request. A video player reads slowly too, but sends no payload. */
const isSlowRequest = ({ segment }: Windows, turn: Turn): boolean =>
  turn.stalled &&
  !turn.isHttp2 &&
  segment.payloadBytes > 0 &&
  (isWeb(turn) || (segment.webMarks & PACKET_MARK.parts) !== 0);

/** Counts the packet's effect on its conversation. `host` is the initiator or the responder. */
export const countTurn = (windows: Windows, host: Host, turn: Turn, servicePort: number): void => {
  const rst = !turn.fromInitiator && (windows.segment.tcpFlags & TCP_FLAG.rst) !== 0;
  if (turn.began) plus(host, C.flows);
  if (turn.answered && !turn.fromInitiator && windows.segment.protocol === TCP)
    plus(host, C.synAck);
  if (rst && windows.segment.protocol === TCP) plus(host, C.rst);
  // An overtaken handshake counts with its SYN-ACK, because the client may have nothing left to send.
  if (turn.isOvertaken ? turn.answered : turn.completed) plus(host, C.handshakes);
  if (turn.probed) plus(host, C.probes);
  if (turn.engaged) plus(host, C.engaged);
  if (turn.disengaged) plus(host, C.engaged, -1);
  if (turn.isSwollen) plus(host, C.swollenEchoes);
  if (turn.stalled) plus(host, C.stalls);
  if (isSlowRequest(windows, turn)) plus(host, C.slowRequests);
  if (turn.resumed) plus(host, C.stalls, -1);
  if (turn.gaveUp || (turn.resumed && !turn.fromInitiator && isWeb(turn) && !turn.isHttp2))
    plus(host, C.slowRequests, -1);
  if (turn.pages !== 0) plus(host, C.pages, turn.pages);
  if (turn.abandoned !== 0) plus(host, C.abandoned, turn.abandoned);
  if (isBare(turn)) plus(host, C.bareKeys);
  if (isRequest(turn, windows.segment.payloadBytes)) {
    plus(host, C.requests);
    if (windows.segment.asksHome) plus(host, C.homeRequests);
  }
  if (turn.refusedRequest !== 0) countRefusedRequest(host, windows.segment, turn);
  countLogins(windows, host, turn, servicePort);
};

const countParties = (
  windows: Windows,
  view: DataView,
  /** The initiator and the responder of the conversation. */
  beginner: Host | undefined,
  target: Host | undefined,
  turn: Turn,
): void => {
  const p = windows.segment;
  const ahead = turn.fromInitiator;
  const port = ahead ? p.destinationPort : p.sourcePort;
  const peerHash = ahead ? p.destinationHash : p.sourceHash;
  const responderAt = ahead ? p.destinationAt : p.sourceAt;
  const group = isGroup(view, responderAt);
  // Most packets continue a conversation, and skip both of the next two checks.
  const isOpening = turn.attempt || turn.answered || turn.completed;
  const cutOff = isOpening && isCutOff(windows.uplinks, p, turn, view);
  if ((p.tcpFlags & TCP_FLAG.syn) !== 0 || turn.withdrawn) {
    countSyn(windows, beginner, target, turn, peerHash, port);
  }
  noteService(windows, view, turn, peerHash, port);
  if (turn.unheard < 0 && turn.answered) {
    if (beginner !== undefined) plus(beginner, C.unansweredUdp, turn.unheard);
    if (target !== undefined) plus(target, C.unansweredUdp, turn.unheard);
  }
  const hasNews = isEventful(turn) || turn.asked || turn.stalled || turn.engaged;
  if (turn.asked || turn.closed || turn.isLetIn) noteWork(windows, view, beginner, turn, port);
  if (beginner !== undefined) {
    if (p.protocol === TCP) allowForLoss(windows, beginner, turn);
    if (hasNews && ahead) noteClient(beginner, p, turn, view);
    if (turn.isOvertaken && !ahead) noteOvertaken(beginner, p.second);
    if (hasNews && p.protocol === TCP) noteUnproven(beginner, p, turn);
    if (turn.refusedLogins > 0) excuseLogin(windows, view, beginner, turn, port);
    if (hasNews) countTurn(windows, beginner, turn, port);
    if (turn.closed) countPenalty(windows, beginner, turn, port);
    if (isSlowRequest(windows, turn))
      plus(beginner, C.slowRequests, followHeartbeat(windows.connections, p, beginner));
    if (hasNews) countService(beginner, turn, p.payloadBytes);
    if (turn.asked || turn.closed) {
      noteRepeat(beginner.repeats, p, turn, windows.settings.repeatsBySize);
      noteAnswerSize(beginner, turn, p.second);
    }
    if (!group) countFailure(windows, view, beginner, turn, peerHash, port, cutOff);
    if (ahead) {
      // At a server every turn counts, which keeps TLS clients out of the rule for one request a connection.
      const surplus = handshakeTurns(turn, p.payloadBytes);
      if (surplus > 0) plus(beginner, C.requests, -surplus);
      expectReport(beginner, turn);
      countPeer(windows, beginner, view, responderAt, peerHash);
      if (!group) countUnasked(windows, beginner, view, turn);
    }
  }
  if (target === undefined) return;
  if (hasNews) countTurn(windows, target, turn, port);
  if (hasNews) countService(target, turn, p.payloadBytes);
  if (turn.completed) noteVisit(target, port, p.second);
  if (hasNews && beginner !== undefined) countBot(windows, view, beginner, target, turn);
  if (ahead) {
    countPeer(windows, target, view, p.sourceAt, p.sourceHash);
    // A storm of ARP has a rule of its own, whose limit a large network may have to raise.
    if (!group || p.protocol !== ARP_PROTOCOL) countUnasked(windows, target, view, turn);
  }
};

/** An unsolicited response belongs to no conversation, but counts as a stray for its receiver. */
const countUnaskedAnswer = (windows: Windows, host: Host, view: DataView): void => {
  const { sourceAt, sourceHash } = windows.segment;
  plus(host, C.strays);
  countPeer(windows, host, view, sourceAt, sourceHash);
};

/** Opens the current packet's sender in the table of destinations. */
const senderAsTarget = (windows: Windows, view: DataView): Host | undefined => {
  const { sourceAt, sourceHash } = windows.segment;
  return open(windows, 'destination', sourceHash, view, sourceAt);
};

/** Withdraws a stray that proved to be part of a conversation. Either endpoint of the current packet may have received it. */
const takeBack = (
  windows: Windows,
  view: DataView,
  receiver: Host | undefined,
  turn: Turn,
): void => {
  const host = turn.again ? receiver : senderAsTarget(windows, view);
  if (host !== undefined) plus(host, C.strays, -1);
};

/** Follows the status of an HTTP response for its client. Most responses count for nothing else, so the client is not opened. */
const heedStatus = ({ segment: p, sources }: Windows, view: DataView, turn: Turn): void => {
  const client = find(sources, p.destinationHash, view, p.destinationAt);
  if (client === undefined) return;
  const service = pair(p.sourceHash, p.sourcePort);
  if (turn.succeeded) return noteSuccess(client.shedding, service, p.second);
  turn.isShed = noteFailure(client.shedding, service, p.second);
  if (turn.isShed || !client.shedding.isEstablished) return;
  // The service is down, and this client is no newcomer. Neither the wait nor the retry is the client's doing.
  turn.waitedSeconds = 0;
  takeFetchBack(client.repeats);
};

/** Counts a responder's packet, with its receiver as the conversation's source and its sender as the destination. */
const onAnswer = (windows: Windows, view: DataView, row: number, turn: Turn): void => {
  const { sourceAt, destinationAt, destinationHash, redirectHash } = windows.segment;
  if (turn.succeeded || turn.failed) heedStatus(windows, view, turn);
  if (!isEventful(turn) && redirectHash === 0) return;
  const beginner = open(windows, 'source', destinationHash, view, destinationAt);
  if (beginner !== undefined && redirectHash !== 0) noteRedirect(beginner.repeats, redirectHash);
  if (!isEventful(turn)) return;
  const target = isGroup(view, sourceAt) ? undefined : senderAsTarget(windows, view);
  countParties(windows, view, beginner, target, turn);
  if (!turn.answered) return;
  const asks = windows.segment.protocol === UDP && isQuestion(view, row);
  if (asks || isBetweenPeers(windows.segment))
    takeBackReflection(windows, view, turn, isUnusualType(view, row), [beginner, target]);
  if (isLateRequest(windows.connections, windows.segment, turn, asks)) {
    swapRoles(windows.connections, windows.segment, turn);
  }
};

const onDhcp = (windows: Windows, view: DataView, row: number, turn: Turn): void => {
  const p = windows.segment;
  const pool = openPool(windows);
  if (pool === undefined) return;
  countVolume(pool, p, isQuestion(view, row));
  countTurn(windows, pool, turn, DHCP_SERVER);
  // All clients without a lease share one source address, so each of their requests counts as a flow.
  if (!turn.began) plus(pool, C.flows);
  // Some attackers vary the client identifier, and others the source address.
  const client = pair(PACKET.get.clientHash(view, row), p.sourceHash);
  countPeer(windows, pool, view, p.sourceAt, client);
  burst(windows, pool);
};

/** Follows the current packet in its conversation, and counts its effects. */
const converse = (
  windows: Windows,
  view: DataView,
  row: number,
  sender: Host | undefined,
  receiver: Host | undefined,
): void => {
  const p = windows.segment;
  const turn = follow(windows.connections, p);
  turn.isRoutine = followRoutine(windows, view, turn);
  noteFleet(windows, view, turn);
  if (sender !== undefined) followTransfers(windows, sender, turn);
  if (sender !== undefined) allowForReport(sender, p, turn);
  noteSignalling(windows, turn);
  noteSharer(windows, view, turn);
  watchBorder(windows.border, p, turn, view);
  if (p.protocol === UDP) {
    turn.unheard = weighDatagram(windows, view, turn);
    if (isMutualAttempt(windows, turn)) withdrawAttempt(windows, view);
    noteFileWish(windows);
    if (turn.attempt) turn.isRoutine ||= followStun(windows, view);
    if (turn.attempt && sender !== undefined && isQuestion(view, row))
      turn.isRoutine ||= followRecursion(windows, view, row, sender);
    if (isGroup(view, p.destinationAt)) noteSearch(windows);
    if (isNewlyLost(windows, view, row)) {
      const server = senderAsTarget(windows, view);
      if (server !== undefined) plus(server, C.lostNames);
    }
    const isUnusual = isUnusualType(view, row);
    if (receiver !== undefined && isAmplified(windows, view, turn, isUnusual)) {
      // The later parts of a fragmented datagram are counted as fragments.
      plus(receiver, C.reflectedPackets, isUnusual ? 2 : 1);
      plus(receiver, C.reflectedBytes, p.ipBytes);
    }
  }
  if (isAnswer(view, row)) noteNames(windows, view, row);
  if (p.isFragment) expectFragments(windows, view, turn);
  if (turn.completed) noteConnection(windows, view, true);
  else noteUnprovenCall(windows, view, turn);
  if (p.protocol === TCP) noteSetup(windows, turn);
  noteLongService(windows, view, turn);
  if (isRefusalUnasked(windows, turn, sender, receiver)) return countRefusalUnasked(windows, view);
  // A seeming answer may turn out to be a late request, which then counts as one.
  if (!turn.fromInitiator) onAnswer(windows, view, row, turn);
  if (turn.fromInitiator) countParties(windows, view, sender, receiver, turn);
  if (turn.stray && !turn.fromInitiator && receiver !== undefined) {
    countUnaskedAnswer(windows, receiver, view);
  }
  if (p.intrusion > 0) heedIntrusion(windows, view, p.intrusion, turn, sender, receiver);
  else if (windows.exposed.size > 0) heedCallout(windows, turn);
  if ((turn.settled && !turn.isAwakened) || turn.isLateSyn) takeBack(windows, view, receiver, turn);
  if (p.protocol === UDP && p.destinationPort === DHCP_SERVER) onDhcp(windows, view, row, turn);
  if (!turn.isLateSyn) return;
  recallSynAck(windows.connections, p, turn);
  converse(windows, view, row, undefined, undefined);
};

/** Adds packet `row` of `view` (PACKET records, in the order of the source). */
export const observePacket = (windows: Windows, view: DataView, row: number): void => {
  windows.isInMinutes = false;
  if (!advance(windows, PACKET.get.timeUs(view, row))) return;
  const p = windows.segment;
  readSegment(p, view, row, windows.moment.second);
  const sender = open(windows, 'source', p.sourceHash, view, p.sourceAt);
  // A multicast stream is not a flood, but an excess of control messages is, such as forged router advertisements.
  const isControl = isIcmp(p.protocol) || p.protocol === ARP_PROTOCOL;
  const isStream = isGroup(view, p.destinationAt) && !isControl;
  const receiver = isStream
    ? undefined
    : open(windows, 'destination', p.destinationHash, view, p.destinationAt);
  const asks = p.protocol === UDP && isQuestion(view, row);
  if (sender === undefined) noteArrival(windows, view);
  else countVolume(sender, p, asks);
  if (receiver !== undefined) countVolume(receiver, p, asks);
  if (!p.isLaterFragment) {
    if (p.protocol === TCP) countCrafted(p, sender, receiver);
    if (!p.isReport) converse(windows, view, row, sender, receiver);
    else if (receiver !== undefined) countReport(windows, receiver, view);
  } else {
    if (!p.isCut) countFragment(windows, sender, receiver);
    if (receiver !== undefined) countSender(receiver, p, view);
  }
  if (sender !== undefined) burst(windows, sender);
  if (receiver !== undefined) burst(windows, receiver);
};
