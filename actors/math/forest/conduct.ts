/**
 * What a host began within a minute, as a point for the forest. Bytes and packets are left out: the first download, call or
 * backup of any size is far from everything before it, and floods and exfiltration have names of their own.
 */
import { WINDOW } from '#proto/flow-batch.ts';

/** Counts, in this order. */
export const TRAITS = [
  'flows',
  'peers',
  'ports',
  'connections',
  'datagramFlows',
  'failures',
  'pings',
  'questions',
] as const;
const T = TRAITS.length;

/** One logarithm for each of TRAITS, so that equal distances are equal factors. */
export type Point = Float32Array;

/** Added before the logarithm: one ping against four is chance, a hundred against four hundred is not. */
const CHANCE_COUNT = 10;

const { get } = WINDOW;

/** Writes the counts of a window of a source. */
export const readCounts = (view: DataView, row: number, counts: number[]): void => {
  const flows = get.flows(view, row);
  const handshakes = get.handshakes(view, row);
  counts[0] = flows;
  counts[1] = get.distinctPeers(view, row);
  counts[2] = get.distinctPorts(view, row);
  counts[3] = handshakes;
  counts[4] = Math.max(0, flows - Math.max(handshakes, get.synOnly(view, row)));
  counts[5] = get.failedPairs(view, row);
  counts[6] = get.icmpPackets(view, row);
  counts[7] = get.questions(view, row);
};

export const pointOf = (counts: readonly number[]): Point => {
  const point = new Float32Array(T);
  for (let i = 0; i < T; i += 1) point[i] = Math.log(CHANCE_COUNT + counts[i]!);
  return point;
};

export const countOf = (logarithm: number): number =>
  Math.max(0, Math.round(Math.exp(logarithm) - CHANCE_COUNT));

/** The factor by which the most similar of `others` differs, in the trait where it differs most; infinite without any. */
export const unlikeness = (point: Point, others: readonly Point[]): number => {
  let least = Number.POSITIVE_INFINITY;
  for (const other of others) {
    let most = 0;
    for (let i = 0; i < T && most < least; i += 1) {
      most = Math.max(most, Math.abs(point[i]! - other[i]!));
    }
    least = Math.min(least, most);
  }
  return Math.exp(least);
};
