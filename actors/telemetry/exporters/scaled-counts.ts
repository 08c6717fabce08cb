/**
 * Detects counts that were scaled by a sampling rate. For IPFIX, Open vSwitch samples packets and multiplies its counts without
 * announcing it, so one sampled datagram would be a flood. All its packet counts are then multiples of that rate.
 */
import type { FlowRecord, Way } from './record.ts';

export type Scale = {
  /** The greatest common divisor of all packet counts so far; 0 before the first. */
  divisor: number;
  /** A record had several packets but zero duration, which shows that the divisor is no coincidence. */
  isShown: boolean;
};
export const newScale = (): Scale => ({ divisor: 0, isShown: false });

/** Runs of flows with two or four packets are common, and such a small factor cannot fake a flood. */
const DIVISOR_MIN = 8;

const divisorOf = (one: number, other: number): number =>
  other === 0 ? one : divisorOf(other, one % other);

const divided = (way: Way, by: number): Way => ({
  ...way,
  packets: way.packets / by,
  bytes: Math.round(way.bytes / by),
});

/** Restores the counts that the exporter really saw. One count that does not share the divisor turns this off permanently. */
export const unscaled = (scale: Scale, record: FlowRecord): FlowRecord => {
  if (scale.divisor === 1 || record.sampling > 1) return record;
  const { forward, backward, firstUs, lastUs } = record;
  const sampling = divisorOf(divisorOf(scale.divisor, forward.packets), backward?.packets ?? 0);
  scale.divisor = sampling < DIVISOR_MIN ? 1 : sampling;
  scale.isShown ||= firstUs === lastUs;
  if (scale.divisor === 1 || !scale.isShown) return record;
  return {
    ...record,
    sampling,
    forward: divided(forward, sampling),
    backward: backward && divided(backward, sampling),
  };
};
