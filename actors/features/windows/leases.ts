/**
 * Counts DHCP requests, and whether the addresses are then used. All requests count towards one target, whichever server they go to,
 * because they drain the same address pool.
 */

import { UDP } from '#proto/ip.ts';
import { DHCP_SERVER } from '#proto/service-ports.ts';
import { C, plus } from './counters.ts';
import type { Host } from './host.ts';
import { find } from './host-table.ts';
import { hashAddress } from './sketch.ts';
import { isOwnAt } from './uplink.ts';
import { open, type Windows } from './windows.ts';

const DHCP_CLIENT = 68;

const BROADCAST = new DataView(
  Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 255, 255, 255, 255).buffer,
);
const BROADCAST_HASH = hashAddress(BROADCAST, 0);

export const openPool = (windows: Windows): Host | undefined =>
  open(windows, 'destination', BROADCAST_HASH, BROADCAST, 0);

/** Counts one of the first packets of a sender, which may have just leased its address. */
export const noteArrival = (windows: Windows, view: DataView): void => {
  const { home, protocol, sourcePort, destinationPort, sourceAt } = windows.segment;
  const isDhcp =
    protocol === UDP && (destinationPort === DHCP_SERVER || sourcePort === DHCP_CLIENT);
  if (isDhcp || !isOwnAt(windows.uplinks, home, view, sourceAt)) return;
  // Nothing is counted unless there have been DHCP requests.
  if (find(windows.destinations, BROADCAST_HASH, BROADCAST, 0) === undefined) return;
  const pool = openPool(windows);
  if (pool !== undefined) plus(pool, C.engaged);
};
