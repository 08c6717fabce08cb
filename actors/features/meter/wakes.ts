/**
 * Counts the pauses that the responder ends with a message. Keep-alives and retransmissions come from the stack and not from the
 * program, so they are no messages, and a pause goes on across keep-alives.
 */
import { PACKET, TCP_FLAG } from '#proto/flow-batch.ts';
import { RANGE, S } from './state.ts';

const { offset: P } = PACKET;

/** A repeated SYN or FIN lies one before the next sequence number too. */
const CONTROL = TCP_FLAG.syn | TCP_FLAG.fin;
/** A stack replies to a keep-alive at once. A later acknowledgement is for something that the sensor has missed. */
const REPLY_US_MAX = 1e6;
/** This does not follow `activityTimeoutMs`. With a low value, every slow answer would pass for an order to a controlled host. */
const PAUSE_US_MIN = 5e6;

/** Follows a packet with `bytes` of payload that came `gapUs` after the one before. Its sequence numbers are not counted yet. */
export const heedWake = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  forward: boolean,
  bytes: number,
  gapUs: number,
): void => {
  const probedUs = slab[base + S.probedUs]!;
  const sequence = view.getUint32(at + P.tcpSequence, true);
  const next = slab[base + (forward ? S.fwdUsed : S.bwdUsed) + RANGE.end]!;
  const isBare = bytes <= 1 && (view.getUint8(at + P.tcpFlags) & CONTROL) === 0;
  const isKeepAlive = isBare && next !== 0 && ((next - sequence) | 0) === 1;
  const isDue = probedUs > 0 && gapUs <= REPLY_US_MAX;
  // The probes of a zero window look the same, but then the receiver causes the pause.
  const isReply = isDue && isBare && bytes === 0 && view.getUint16(at + P.windowBytes, true) > 0;
  slab[base + S.probedUs] = isKeepAlive || isReply ? probedUs + gapUs : 0;
  if (forward || bytes === 0 || isKeepAlive || probedUs + gapUs <= PAUSE_US_MIN) return;
  if ((sequence + bytes) >>> 0 === slab[base + S.bwdNextSequence]) return;
  slab[base + S.wakes] = slab[base + S.wakes]! + 1;
};
