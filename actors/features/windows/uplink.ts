/**
 * Detects an outage of the Internet uplink. Every host then fails to reach dozens of servers and looks like a scanner, but no
 * external host answers anybody.
 */
import { isPrivateAt } from '#proto/private-networks.ts';
import type { Segment } from './segment.ts';
import type { Turn } from './turn.ts';

export type Uplink = {
  /** The last second in which an external host answered an internal one. */
  answeredS: number;
  /** Hashes of hosts that have tried since then, up to TRIED_BY_MIN. */
  readonly waiting: Set<number>;
};

export const newUplink = (): Uplink => ({ answeredS: 0, waiting: new Set() });

const SILENT_MIN_S = 2;
/** One host alone may be the scanner. */
const TRIED_BY_MIN = 3;

/** Follows attempts and first responses. Returns true for an outbound attempt while no internal host gets any response. */
export const isCutOff = (
  uplink: Uplink,
  { second, sourceHash, sourceAt, destinationAt }: Segment,
  turn: Turn,
  view: DataView,
): boolean => {
  const from = turn.fromInitiator ? sourceAt : destinationAt;
  const to = turn.fromInitiator ? destinationAt : sourceAt;
  if (!isPrivateAt(view, from) || isPrivateAt(view, to)) return false;
  if (turn.answered) {
    uplink.answeredS = second;
    uplink.waiting.clear();
    return false;
  }
  if (uplink.waiting.size < TRIED_BY_MIN) uplink.waiting.add(sourceHash);
  return second - uplink.answeredS >= SILENT_MIN_S && uplink.waiting.size >= TRIED_BY_MIN;
};
