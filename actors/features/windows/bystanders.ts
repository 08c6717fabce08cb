/** Whether the busiest peer of a window has no part in the attack that the window shows, and so must not be named. */
import { WINDOW } from '#proto/flow-batch.ts';
import { ATTRIBUTED_QUESTIONS_MIN, SOLE_SHARE } from '#proto/window.ts';
import { C, COARSE, COARSE_SECONDS, FINE, settle, sumOf } from './counters.ts';
import type { Host } from './host.ts';
import { find, type HostTable } from './host-table.ts';
import { hashAddress } from './sketch.ts';

/** The busiest peer of a window, if the table of the other side tracks it. */
export const topPeerIn = (table: HostTable, view: DataView, row: number): Host | undefined => {
  const at = row * WINDOW.size + WINDOW.offset.topPeer;
  return find(table, hashAddress(view, at), view, at);
};

/** The counters of attacks on a host that need few packets, each with the minimum count for an attack. */
const ATTACKS = [
  { counter: C.requests, of: WINDOW.get.requests, countMin: 100 },
  { counter: C.handshakes, of: WINDOW.get.handshakes, countMin: 100 },
  { counter: C.questions, of: WINDOW.get.questions, countMin: ATTRIBUTED_QUESTIONS_MIN },
  { counter: C.fatalPackets, of: WINDOW.get.fatalPackets, countMin: 1 },
] as const;

/** The counters for which a source can be reported despite few packets. */
const DEEDS = [
  ...ATTACKS,
  { counter: C.stalls, of: WINDOW.get.stalls, countMin: 8 },
  { counter: C.swollenEchoes, of: WINDOW.get.swollenEchoes, countMin: 4 },
] as const;
type Deed = (typeof DEEDS)[number];

/** Whether the window reaches the minimum count of `deed`, and the peer accounts for less than half of the count. */
const isBeside = (peer: Host, deed: Deed, second: number, view: DataView, row: number): boolean => {
  const count = deed.of(view, row);
  if (count < deed.countMin) return false;
  const isLong = WINDOW.get.spanMs(view, row) > 1_000 * FINE.buckets;
  const unitS = isLong ? COARSE_SECONDS : 1;
  const from = Math.floor(WINDOW.get.startMs(view, row) / 1_000 / unitS);
  settle(peer);
  const own = sumOf(peer, isLong ? COARSE : FINE, from, Math.floor(second / unitS), deed.counter);
  return own < count / 2;
};

/** Whether other peers caused most of the attack on a destination. One file transfer has more packets than a request flood. */
export const isBystander = (peer: Host, second: number, view: DataView, row: number): boolean => {
  for (const attack of ATTACKS) if (isBeside(peer, attack, second, view, row)) return true;
  return false;
};

/**
 * Whether the busiest peer in a source's window is not the host that it attacks. Only the most prominent counter is checked, so a
 * flood keeps its target even if its source also sends DNS queries.
 */
export const isSpared = (
  destinations: HostTable,
  second: number,
  view: DataView,
  row: number,
): boolean => {
  if (WINDOW.get.distinctPeers(view, row) <= 1) return false;
  // Such a peer is not named anyway, and its address is needed to tell whether the source is at the same site.
  if (WINDOW.get.topPeerShare(view, row) < SOLE_SHARE) return false;
  let main: Deed | undefined;
  let most = 1;
  for (const deed of DEEDS) {
    const multiple = deed.of(view, row) / deed.countMin;
    if (multiple < most) continue;
    main = deed;
    most = multiple;
  }
  if (main === undefined) return false;
  const peer = topPeerIn(destinations, view, row);
  return peer !== undefined && isBeside(peer, main, second, view, row);
};
