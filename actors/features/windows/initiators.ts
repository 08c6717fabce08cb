/**
 * Adds what the windows know about a flow's initiator. Neither the flow nor the window of its target shows that its source address
 * is shared.
 */
import { CONTEXT } from '#proto/context.ts';
import { FLOW, isServedByMany, WINDOW, windowSide } from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { isInternal, WAITING_LIMIT } from '#proto/window.ts';
import { isBystander, isSpared, topPeerIn } from './bystanders.ts';
import { isDown } from './coping.ts';
import type { Host } from './host.ts';
import { find, type HostTable } from './host-table.ts';
import { mayLackEnd } from './lost-packets.ts';
import { isProxy, isShared } from './shared-address.ts';
import { hashAddress } from './sketch.ts';

type Known = {
  readonly sources: HostTable;
  readonly destinations: HostTable;
  readonly segment: { readonly home: HomeNetworks };
  readonly second: number;
};

/** Whether the client's server is down. The client may give up on some requests then, and `ml` takes those for an attack. */
const isRetrying = (host: Host, second: number, context: number): boolean =>
  host.shedding.failedBy !== 0 && (context & CONTEXT.stalled) === 0 && isDown(host, second);

/** Adds the `shared`, `proxy` and `outage` bits to the context of the first `count` flows of `view`. */
export const describeInitiators = (
  { sources, second }: Known,
  view: DataView,
  count: number,
): void => {
  for (let row = 0; row < count; row += 1) {
    const at = row * FLOW.size + FLOW.offset.source;
    const host = find(sources, hashAddress(view, at), view, at);
    if (host === undefined) continue;
    let context = FLOW.get.context(view, row);
    if (isRetrying(host, second, context) || mayLackEnd(host, view, row)) context |= CONTEXT.outage;
    if (isShared(host, second))
      context |= CONTEXT.shared | (isProxy(host, second) ? CONTEXT.proxy : 0);
    FLOW.set.context(view, row, context);
  }
};

const CHECKS_FOR_MS = 20_000;
const CHECKER_FOR_S = 3_600;

/** Connections that are reset without data, for longer than a scan of open ports takes, and that mostly succeed. */
const showsHealthChecks = (view: DataView, row: number): boolean => {
  const { probes, failedPairs, firstMs, lastMs } = WINDOW.get;
  const isLasting = lastMs(view, row) - firstMs(view, row) >= CHECKS_FOR_MS;
  return isLasting && probes(view, row) > Math.max(1, failedPairs(view, row));
};

const OPEN_PORTS_MIN = 10;
const FAILED_PER_OPEN_MAX = 4;
/** Above this, the estimated port counts are too imprecise to be subtracted. */
const FAILED_PORTS_MAX = 300;

/** Whether this may be the first round of an internal health checker, which finds many more open ports than a scanner does. */
const mayBeFirstChecks = (view: DataView, row: number, home: HomeNetworks): boolean => {
  const { probes, distinctPorts, failedPorts, failedPairs } = WINDOW.get;
  const failed = failedPairs(view, row);
  const open = Math.min(probes(view, row), distinctPorts(view, row) - failedPorts(view, row));
  if (open < OPEN_PORTS_MIN || failed > FAILED_PORTS_MAX) return false;
  return FAILED_PER_OPEN_MAX * open >= failed && isInternal(view, row, home);
};

/** Completed probes prove a scanner's address. A health checker makes them all day, so its failed attempts may be spoofed. */
const hasUnprovenFailures = (
  { second, segment }: Known,
  source: Host,
  view: DataView,
  row: number,
): boolean => {
  if (WINDOW.get.failedPairs(view, row) === 0) return false;
  const isChecker = source.checkerSecond > 0 && second - source.checkerSecond <= CHECKER_FOR_S;
  return isChecker || mayBeFirstChecks(view, row, segment.home);
};

/**
 * Slow requests outside a completed connection make their address count as shared, so these are the source's own. Its other requests
 * must not excuse them: a few of slowhttptest's arrive after the server has closed. Forged logins still must not count.
 */
const holdsServer = (view: DataView, row: number): boolean =>
  windowSide(view, row) === 'source' &&
  WINDOW.get.slowRequests(view, row) >= WAITING_LIMIT &&
  WINDOW.get.authSessions(view, row) === 0;

const describeSource = (source: Host, second: number, view: DataView, row: number): void => {
  if (isShared(source, second)) WINDOW.set.sharedSource(view, row, 1);
  const isForgeable = source.unprovenSecond * 1_000 >= WINDOW.get.startMs(view, row);
  if (isForgeable && !holdsServer(view, row)) WINDOW.set.forgeableSource(view, row, 1);
};

/** Learns from the window of a source, and adds to each window what is known of its source or of its busiest peer. */
export const describeWindow = (known: Known, host: Host, view: DataView, row: number): void => {
  const { sources, destinations, second } = known;
  if (host.side === 'source') {
    if (isServedByMany(view, row)) host.busySecond = second;
    if (showsHealthChecks(view, row)) host.checkerSecond = second;
    if (hasUnprovenFailures(known, host, view, row)) WINDOW.set.forgeableSource(view, row, 1);
    // This uses what long windows have shown, because a short window has too few peers to reveal a shared address.
    describeSource(host, second, view, row);
    if (isSpared(destinations, second, view, row)) WINDOW.address.topPeer(view, row).fill(0);
    return;
  }
  const peer = topPeerIn(sources, view, row);
  if (peer === undefined) return;
  if (isBystander(peer, second, view, row)) WINDOW.address.topPeer(view, row).fill(0);
  else describeSource(peer, second, view, row);
};
