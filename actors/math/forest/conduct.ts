/**
 * The activity that a host initiated within a minute, as a point for the isolation forest. Bytes and packets are left out, because
 * the first large download, call or backup would be an outlier, and floods and exfiltration have their own detectors.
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
  /** The lowest flow count of the last three minutes. People work in bursts, while a program can sustain their peak rate. */
  'steadyFlows',
] as const;
const T = TRAITS.length;
export const STEADY = TRAITS.indexOf('steadyFlows');

/** One logarithm for each of TRAITS, so that equal distances are equal factors. */
export type Point = Float32Array;

/** This is added before the logarithm, because a rise from 1 to 4 pings is noise, while one from 100 to 400 is not. */
const CHANCE_COUNT = 10;

const { get } = WINDOW;

/** Fills `counts` from a source window, except for the entry at STEADY. */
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

/** A point without `steadyFlows` is treated as steady, so that behaviour that was normal does not become anomalous. */
export const completed = (point: Point): Point =>
  point.length === T ? point : Float32Array.of(...point, point[0]!);

export const countOf = (logarithm: number): number =>
  Math.max(0, Math.round(Math.exp(logarithm) - CHANCE_COUNT));

/**
 * The factor by which the nearest of `others` differs in its most different trait; infinite if there are none. Having fewer steady
 * flows than another point does not count as a difference.
 */
export const unlikeness = (point: Point, others: readonly Point[]): number => {
  let least = Number.POSITIVE_INFINITY;
  for (const other of others) {
    let most = Math.max(0, point[STEADY]! - other[STEADY]!);
    for (let i = 0; i < STEADY && most < least; i += 1) {
      most = Math.max(most, Math.abs(point[i]! - other[i]!));
    }
    least = Math.min(least, most);
  }
  return Math.exp(least);
};
