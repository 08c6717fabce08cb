/**
 * A server answers within microseconds. If its packets reach the sensor a little sooner than those of its clients, as from a tap with
 * two interfaces, each answer is seen before its request.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Connections, E } from './conversation.ts';
import type { Segment } from './segment.ts';
import { pair } from './sketch.ts';
import { clearTurn, type Turn } from './turn.ts';

/** A request is seen at most this long after its answer. Times are whole seconds, so a moment may count as one. */
export const OVERTAKEN_S_MAX = 1;

const DNS = 53;

/** Turns the SYN `p` into the SYN-ACK that was seen before it, so that the handshake can be counted in its real order. */
export const recallSynAck = ({ words }: Connections, p: Segment, turn: Turn): void => {
  [p.sourceAt, p.destinationAt] = [p.destinationAt, p.sourceAt];
  [p.sourceHash, p.destinationHash] = [p.destinationHash, p.sourceHash];
  [p.sourcePort, p.destinationPort] = [p.destinationPort, p.sourcePort];
  p.tcpFlags = TCP_FLAG.syn | TCP_FLAG.ack;
  p.sequence = (words[turn.at + E.expected]! - 1) >>> 0;
  p.payloadBytes = p.intrusion = 0;
  p.isFragment = p.isShared = false;
};

/** Whether `p` seems to answer a new conversation, but is the ping or the DNS query whose answer began it. */
export const isLateRequest = (
  { words }: Connections,
  p: Segment,
  turn: Turn,
  isQuestion: boolean,
): boolean => {
  if (p.second - words[turn.at + E.firstSecond]! > OVERTAKEN_S_MAX) return false;
  if (p.echoRequest) return words[turn.at + E.beganWithReply] === 1;
  return isQuestion && p.destinationPort === DNS && p.sourcePort !== DNS;
};

/** Makes the sender of the late request `p` the initiator, and `turn` that of a request which has been answered. */
export const swapRoles = ({ words }: Connections, p: Segment, turn: Turn): void => {
  words[turn.at + E.initiator] = pair(p.sourceHash, p.sourcePort);
  words[turn.at + E.bytes] = p.payloadBytes;
  clearTurn(turn);
  turn.fromInitiator = turn.began = turn.answered = true;
};
