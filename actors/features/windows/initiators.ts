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

type Known = { readonly sources: HostTable; readonly second: number };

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

/** Whether most of these in the window of a destination came from others. One upload or download has more packets than a flood of requests. */
const isBystander = (peer: Host, second: number, view: DataView, row: number): boolean => {
  const isLong = WINDOW.get.spanMs(view, row) > 1_000 * FINE.buckets;
  const unitS = isLong ? COARSE_SECONDS : 1;
  const from = WINDOW.get.startMs(view, row) / 1_000 / unitS;
  for (const { counter, of, countMin } of ATTACKS) {
    const count = of(view, row);
    if (count < countMin) continue;
    settle(peer);
    const own = sumOf(peer, isLong ? COARSE : FINE, from, Math.floor(second / unitS), counter);
    if (own < count / 2) return true;
  }
  return false;
};

/** Learns from the window of a source, and adds to each window what is known of its source or of its busiest peer. */
export const describeWindow = (
  { sources, second }: Known,
  host: Host,
  view: DataView,
  row: number,
): void => {
  if (host.side === 'source') {
    if (isServedByMany(view, row)) host.busySecond = second;
    // A short window has too few of the hosts that a long one has shown.
    describeSource(host, second, view, row);
    return;
  }
  const at = row * WINDOW.size + WINDOW.offset.topPeer;
  const peer = find(sources, hashAddress(view, at), view, at);
  if (peer === undefined) return;
  if (isBystander(peer, second, view, row)) WINDOW.address.topPeer(view, row).fill(0);
  else describeSource(peer, second, view, row);
};
