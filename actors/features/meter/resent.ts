/**
 * Finds the payload that a TCP flow has sent more than once. A direction cannot hold more distinct bytes than the range of sequence
 * numbers that its segments cover, so the excess was resent. The order of the segments does not matter. Segments that the sensor missed
 * and far sequence numbers widen the range, which hides resent bytes but never adds any.
 */
import { RESENT_BYTES_MAX } from '#proto/flow-batch.ts';
import { RANGE, S, totalOf } from './state.ts';

const widthOf = (slab: Float64Array, range: number): number =>
  slab[range + RANGE.end]! - slab[range + RANGE.start]!;

/** Follows a segment whose `bytes` of payload the flow has counted already. Returns how many distinct bytes it adds. */
export const heedSequence = (
  slab: Float64Array,
  base: number,
  sequence: number,
  bytes: number,
  forward: boolean,
): number => {
  const range = base + (forward ? S.fwdRange : S.bwdRange);
  const earlier = totalOf(slab, base + (forward ? S.fwdLength : S.bwdLength)) - bytes;
  if (earlier === 0) slab[range + RANGE.start] = slab[range + RANGE.end] = sequence;
  const known = Math.min(earlier, widthOf(slab, range));
  const end = slab[range + RANGE.end]!;
  // The range goes on counting where sequence numbers wrap.
  const start = end + ((sequence - end) | 0);
  if (start < slab[range + RANGE.start]!) slab[range + RANGE.start] = start;
  if (start + bytes > end) slab[range + RANGE.end] = start + bytes;
  return Math.min(earlier + bytes, widthOf(slab, range)) - known;
};

/** The resent payload in one direction of a finished flow, bytes. It is 0 for protocols other than TCP. */
export const resentOf = (slab: Float64Array, base: number, forward: boolean): number => {
  const width = widthOf(slab, base + (forward ? S.fwdRange : S.bwdRange));
  const excess = totalOf(slab, base + (forward ? S.fwdLength : S.bwdLength)) - width;
  return width === 0 ? 0 : Math.min(Math.max(0, excess), RESENT_BYTES_MAX);
};
