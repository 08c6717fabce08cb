/**
 * What the windows know of those who began flows. Neither a flow nor the window of its target shows that others are behind the
 * address of its source.
 */
import { CONTEXT } from '#proto/context.ts';
import { FLOW, isServedByMany, WINDOW } from '#proto/flow-batch.ts';
import { C, COARSE, COARSE_SECONDS, FINE, settle, sumOf } from './counters.ts';
import type { Host } from './host.ts';
import { find, type HostTable } from './host-table.ts';
import { isProxy, isShared } from './shared-address.ts';
import { hashAddress } from './sketch.ts';

type Known = {
  readonly sources: HostTable;
  readonly destinations: HostTable;
  readonly second: number;
};

/** Adds it to the context of the first `count` flows of `view`. */
export const describeInitiators = (
  { sources, second }: Known,
  view: DataView,
  count: number,
): void => {
  for (let row = 0; row < count; row += 1) {
    const at = row * FLOW.size + FLOW.offset.source;
    const host = find(sources, hashAddress(view, at), view, at);
    if (host === undefined || !isShared(host, second)) continue;
    const known = CONTEXT.shared | (isProxy(host, second) ? CONTEXT.proxy : 0);
    FLOW.set.context(view, row, FLOW.get.context(view, row) | known);
  }
};

const describeSource = (source: Host, second: number, view: DataView, row: number): void => {
  if (isShared(source, second)) WINDOW.set.sharedSource(view, row, 1);
  const isForgeable = source.unprovenSecond * 1_000 >= WINDOW.get.startMs(view, row);
  if (isForgeable) WINDOW.set.forgeableSource(view, row, 1);
};

/** What a host is attacked with in few packets, and how many of each it takes at least. */
const ATTACKS = [
  { counter: C.requests, of: WINDOW.get.requests, countMin: 100 },
  { counter: C.handshakes, of: WINDOW.get.handshakes, countMin: 100 },
  { counter: C.questions, of: WINDOW.get.questions, countMin: 100 },
  { counter: C.fatalPackets, of: WINDOW.get.fatalPackets, countMin: 1 },
] as const;

/** What a source is accused of in few packets. */
const DEEDS = [
  ...ATTACKS,
  { counter: C.stalls, of: WINDOW.get.stalls, countMin: 8 },
  { counter: C.swollenEchoes, of: WINDOW.get.swollenEchoes, countMin: 4 },
] as const;
type Deed = (typeof DEEDS)[number];

/** Whether the window has enough of these, and the peer had part in fewer than half of them. */
const isBeside = (peer: Host, deed: Deed, second: number, view: DataView, row: number): boolean => {
  const count = deed.of(view, row);
  if (count < deed.countMin) return false;
  const isLong = WINDOW.get.spanMs(view, row) > 1_000 * FINE.buckets;
  const unitS = isLong ? COARSE_SECONDS : 1;
  const from = WINDOW.get.startMs(view, row) / 1_000 / unitS;
  settle(peer);
  const own = sumOf(peer, isLong ? COARSE : FINE, from, Math.floor(second / unitS), deed.counter);
  return own < count / 2;
};

/** Whether most of these in the window of a destination came from others. One upload or download has more packets than a flood of requests. */
const isBystander = (peer: Host, second: number, view: DataView, row: number): boolean => {
  for (const attack of ATTACKS) if (isBeside(peer, attack, second, view, row)) return true;
  return false;
};

/**
 * Whether the busiest peer in the window of a source is not the one that it attacks. Only what stands out most counts: a flood keeps its
 * target although its source also asks a resolver for names.
 */
const isSpared = ({ destinations, second }: Known, view: DataView, row: number): boolean => {
  if (WINDOW.get.distinctPeers(view, row) <= 1) return false;
  let main: Deed | undefined;
  let most = 1;
  for (const deed of DEEDS) {
    const multiple = deed.of(view, row) / deed.countMin;
    if (multiple < most) continue;
    main = deed;
    most = multiple;
  }
  if (main === undefined) return false;
  const at = row * WINDOW.size + WINDOW.offset.topPeer;
  const peer = find(destinations, hashAddress(view, at), view, at);
  return peer !== undefined && isBeside(peer, main, second, view, row);
};

/** Learns from the window of a source, and adds to each window what is known of its source or of its busiest peer. */
export const describeWindow = (known: Known, host: Host, view: DataView, row: number): void => {
  const { sources, second } = known;
  if (host.side === 'source') {
    if (isServedByMany(view, row)) host.busySecond = second;
    // A short window has too few of the hosts that a long one has shown.
    describeSource(host, second, view, row);
    if (isSpared(known, view, row)) WINDOW.address.topPeer(view, row).fill(0);
    return;
  }
  const at = row * WINDOW.size + WINDOW.offset.topPeer;
  const peer = find(sources, hashAddress(view, at), view, at);
  if (peer === undefined) return;
  if (isBystander(peer, second, view, row)) WINDOW.address.topPeer(view, row).fill(0);
  else describeSource(peer, second, view, row);
};
