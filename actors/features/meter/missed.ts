/**
 * Finds the TCP flows of which the sensor has missed a part. What such a flow lacks, such as a response or the end of a request, may
 * well have been sent. A flow is judged when it is finished, so the order in which its segments were seen does not matter.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { RANGE, S, totalOf } from './state.ts';

const { syn, ack, rst } = TCP_FLAG;

/** Extends the sequence numbers that one side is known to have used. The range goes on counting where they wrap. */
const reach = (slab: Float64Array, range: number, sequence: number): void => {
  const end = slab[range + RANGE.end]!;
  if (end === 0) slab[range + RANGE.start] = slab[range + RANGE.end] = sequence;
  else slab[range + RANGE.end] = end + Math.max(0, (sequence - end) | 0);
};

/** The initiator's own sequence numbers show nothing but its start, because its path may have lost what lies before them. */
export const heedNumbers = (
  slab: Float64Array,
  base: number,
  bits: number,
  sequence: number,
  acknowledgement: number,
  forward: boolean,
): void => {
  if ((bits & rst) !== 0) return;
  const own = base + (forward ? S.fwdUsed : S.bwdUsed);
  if (!forward || slab[own + RANGE.end] === 0) reach(slab, own, sequence + (bits & syn ? 1 : 0));
  if ((bits & ack) !== 0) reach(slab, base + (forward ? S.bwdUsed : S.fwdUsed), acknowledgement);
};

const hasGap = (slab: Float64Array, base: number, forward: boolean): boolean => {
  const range = base + (forward ? S.fwdUsed : S.bwdUsed);
  const bytes = totalOf(slab, base + (forward ? S.fwdLength : S.bwdLength));
  const fins = Math.min(1, slab[base + (forward ? S.fwdFin : S.bwdFin)]!);
  return slab[range + RANGE.end]! - slab[range + RANGE.start]! > bytes + fins;
};

/** Without its handshake, a flow that is this short is a fragment. A longer one may have begun before the capture, or continue a flow. */
const FRAGMENT_US_MAX = 2_000_000;

const lacksHandshake = (slab: Float64Array, base: number): boolean => {
  if (slab[base + S.syn] === 1) return slab[base + S.ack]! > 1;
  const durationUs = slab[base + S.lastUs]! - slab[base + S.firstUs]!;
  return slab[base + S.syn] === 0 && slab[base + S.ack]! > 0 && durationUs <= FRAGMENT_US_MAX;
};

export const isPartlyMissed = (slab: Float64Array, base: number): boolean =>
  hasGap(slab, base, true) || hasGap(slab, base, false) || lacksHandshake(slab, base);
