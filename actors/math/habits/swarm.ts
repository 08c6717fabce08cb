/**
 * Detects P2P malware, which contacts a list of peers that is weeks old and mostly dead. The host sends small datagrams in an
 * unknown protocol to addresses all over the Internet that no name has led to, and many never answer. File sharing does that too,
 * but is recognised by its protocols.
 */

import { DOUBT } from '#proto/doubts.ts';
import { FLOW } from '#proto/flow-batch.ts';
import { isGroup } from '#proto/group-address.ts';
import { UDP } from '#proto/ip.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { goesOut, type Home } from './home.ts';
import { isService } from './services.ts';

type Swarm = {
  readonly sinceS: number;
  /** The newest peers. */
  readonly peers: string[];
  /** How many older peers have left `peers`; missing until the first has. */
  older?: number;
  /** How many of both did not answer. */
  silent: number;
  /** For the silent ones of `peers`, the port that did not answer. Habits that an earlier version saved lack them. */
  silentPorts?: Map<string, number>;
  /** The host has used a file-sharing protocol since `sinceS`. */
  isSharer: boolean;
};

/** By host. The least recently seen host is evicted. */
export type Swarms = Lru<string, Swarm>;

const HOUR_S = 3_600;
export const SWARM_PEERS = 40;
const PEERS_KEPT = 4 * SWARM_PEERS;
const SILENT_SHARE_MIN = 0.4;
/** The maximum per flow. Games and voice calls send more. */
const BYTES_MAX = 4_096;
const { get, address, size, offset } = FLOW;

const isAsking = (view: DataView, row: number): boolean => {
  if (get.protocol(view, row) !== UDP) return false;
  const doubts = get.doubts(view, row);
  if ((doubts & (DOUBT.unheard | DOUBT.shares)) === 0) return false;
  if (get.payloadBytes(view, row) > BYTES_MAX) return false;
  return !isService(get.destinationPort(view, row)) && !isService(get.sourcePort(view, row));
};

/** Returns the number of external peers that the host contacted, if it reaches the limit and enough of them are silent. */
export const swarm = (
  swarms: Swarms,
  home: Home,
  hostsMax: number,
  view: DataView,
  row: number,
): number | undefined => {
  if (!isAsking(view, row)) return undefined;
  const to = address.destination(view, row);
  if (isGroup(to) || !goesOut(home, view, row)) return undefined;
  const source = digitsAt(view, row * size + offset.source);
  const atS = get.firstUs(view, row) / 1e6;
  const known = peek(swarms, source);
  const isRecent = known !== undefined && Math.abs(atS - known.sinceS) <= HOUR_S;
  const now: Swarm = isRecent ? known : { sinceS: atS, peers: [], silent: 0, isSharer: false };
  touch(swarms, source, now, hostsMax);
  now.isSharer ||= (get.doubts(view, row) & DOUBT.shares) !== 0;
  if (now.isSharer) return undefined;
  const target = digitsAt(view, row * size + offset.destination);
  const port = get.destinationPort(view, row);
  const isSilent = get.forwardPackets(view, row) === get.packets(view, row);
  now.silentPorts ??= new Map();
  if (!now.peers.includes(target)) {
    if (now.peers.length >= PEERS_KEPT) {
      now.older = (now.older ?? 0) + 1;
      now.silentPorts.delete(now.peers.shift()!);
    }
    now.peers.push(target);
    if (isSilent) {
      now.silent += 1;
      now.silentPorts.set(target, port);
    }
  } else if (!isSilent && (now.silentPorts.get(target) ?? port) !== port) {
    // A bot has one port. This host has several servers, as for a game, and only some are down.
    now.silent -= 1;
    now.silentPorts.delete(target);
  }
  // The share is that of the whole hour, because all the newest peers of a busy host are silent when its uplink fails.
  const all = now.peers.length + (now.older ?? 0);
  return all >= SWARM_PEERS && now.silent >= SILENT_SHARE_MIN * all ? now.peers.length : undefined;
};
