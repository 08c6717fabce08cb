/**
 * Counts the pauses that the responder ends with a message. Keep-alives and retransmissions come from the stack and not from the
 * program, so they are no messages, and a pause goes on across keep-alives.
 */
import { PACKET } from '#proto/flow-batch.ts';
import { RANGE, S } from './state.ts';

const { offset: P } = PACKET;

/** Follows a packet with `bytes` of payload that came `gapUs` after the one before. Its sequence numbers are not counted yet. */
export const heedWake = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  forward: boolean,
  bytes: number,
  gapUs: number,
  pauseMinUs: number,
): void => {
  const probedUs = slab[base + S.probedUs]!;
  const sequence = view.getUint32(at + P.tcpSequence, true);
  const next = slab[base + (forward ? S.fwdUsed : S.bwdUsed) + RANGE.end]!;
  const isKeepAlive = bytes <= 1 && next !== 0 && ((next - sequence) | 0) === 1;
  // The probes of a zero window look the same, but then the receiver causes the pause.
  const isReply = probedUs > 0 && bytes === 0 && view.getUint16(at + P.windowBytes, true) > 0;
  slab[base + S.probedUs] = isKeepAlive || isReply ? probedUs + gapUs : 0;
  if (forward || bytes === 0 || isKeepAlive || probedUs + gapUs <= pauseMinUs) return;
  if ((sequence + bytes) >>> 0 === slab[base + S.bwdNextSequence]) return;
  slab[base + S.wakes] = slab[base + S.wakes]! + 1;
};
