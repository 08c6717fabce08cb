/**
 * A load balancer that restarts resets its whole pool, including idle connections that the sensor does not know. That is over in a
 * moment, whereas a flood has to go on.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { acquaint, areAcquainted, claim, isOneHouse, RETRY_WEIGHT } from './acquaintances.ts';
import { isServed } from './failures.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** Replaces the hash of a port to mean that a client has begun to reset its connections. */
const RESETS = mix(2 ** 21 + 1);
/** The burst may reach this far beyond its first second. */
const BURST_S = 1;
const BETWEEN_BURSTS_S = 60;
/** Without a limit for each server, its clients could take turns at an endless flood. */
const CLIENTS_MAX = 4;

const claimBurst = ({ counterparts, segment: p }: Windows): boolean => {
  for (let i = 0; i < CLIENTS_MAX; i += 1) {
    const place = pair(p.destinationHash, RESETS + i);
    if (claim(counterparts, place, p.sourceHash, p.second, BETWEEN_BURSTS_S)) return true;
  }
  return false;
};

/** How much the current stray of an initiator adds to a flood. */
export const weighStray = (windows: Windows, view: DataView, turn: Turn): number => {
  const { counterparts, segment: p } = windows;
  if ((p.tcpFlags & ~TCP_FLAG.ack) !== TCP_FLAG.rst || !isOneHouse(p, view)) return 1;
  if (!isServed(windows, turn, p.destinationHash, p.destinationPort)) return 1;
  const ends = pair(p.sourceHash, p.destinationHash);
  if (!areAcquainted(counterparts, ends, RESETS, p.second, BETWEEN_BURSTS_S) && claimBurst(windows))
    acquaint(counterparts, ends, RESETS, p.second);
  return areAcquainted(counterparts, ends, RESETS, p.second, BURST_S) ? RETRY_WEIGHT : 1;
};
