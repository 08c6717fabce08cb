/**
 * VPN and conferencing clients ask dozens of STUN servers around the world to find the nearest, and many firewalls block that. Their
 * list is short and scattered, whereas a scanner either sweeps a network or keeps trying new ones.
 */
import { claim } from './acquaintances.ts';
import { networkHashOf } from './lone-packets.ts';
import { mix, pair } from './sketch.ts';
import { leavesSite } from './uplink.ts';
import type { Windows } from './windows.ts';

const STUN = 3_478;
/** The length of a client's list, as a power of two. */
const SERVERS_MAX = 128;
const PER_NETWORK_MAX = 4;

/** Follows the current attempt over UDP, and returns whether it goes to an external STUN server that fits on its sender's list. */
export const followStun = (
  { counterparts, uplinks, segment: p }: Windows,
  view: DataView,
): boolean => {
  if (p.destinationPort !== STUN || !leavesSite(uplinks, p, view)) return false;
  const list = pair(p.sourceHash, STUN);
  const network = mix(networkHashOf(p, view));
  for (let i = 0; i < PER_NETWORK_MAX; i += 1) {
    const place = pair(list, (network + i) & (SERVERS_MAX - 1));
    if (claim(counterparts, place, p.destinationHash, p.second)) return true;
  }
  return false;
};
