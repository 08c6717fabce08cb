/**
 * Tells a scanner of a flooded server from the flood's own senders. In a flood of random ports or paths each of those looks like a
 * scanner, but they share the work. A real scanner does nearly all the searching that the server sees, and is not the flood.
 */
import { nameAt } from '#proto/known-addresses.ts';
import { loadOf, PACKETS_PER_PROBE_MAX, unasked } from '#proto/unsolicited.ts';
import { WINDOW, type WindowStatistic, windowSide } from '#proto/window.ts';
import type { Pending } from './batches.ts';

const { get, size, offset } = WINDOW;

/** Both counts are estimates, and the server's also has its open and flooded ports. */
const OWN_SHARE_MIN = 0.7;
/** The senders of a flood may be of very different speeds. */
const RIVAL_SHARE_MIN = 0.1;
/** Ordinary clients fail at a few ports or paths too. */
const RIVAL_MIN = 8;
const FLOOD_SHARE_MAX = 0.25;
/** A flood of up to ten ports sends this share to one of them. */
const TOP_PORT_SHARE_MIN = 0.1;
const NEGOTIATED_PORT_FROM = 10_000;
/** Shorter windows are also written within a second, when those of the other sources are not there to compare with. */
const SPAN_MS = 60_000;

type Search = {
  /** What the source has tried without success, and what all sources have tried at the server. */
  readonly own: WindowStatistic;
  readonly all: WindowStatistic;
  readonly ownMin: number;
  /** Whether the flood consists of something other than this search. */
  readonly isApart: (view: DataView, source: number, server: number) => boolean;
};

const isNarrow = (view: DataView, server: number): boolean =>
  get.topPortShare(view, server) >= TOP_PORT_SHARE_MIN ||
  get.icmpPackets(view, server) + get.fragments(view, server) >= get.packets(view, server) / 2;

const movesOn = (view: DataView, source: number): boolean =>
  get.packets(view, source) <= PACKETS_PER_PROBE_MAX * get.failedPorts(view, source);

/**
 * The flood itself makes clients fail at the ports that they have negotiated, as for passive FTP or calls. Flows may not show the
 * negotiation until its connection ends, but those ports are high.
 */
const mayBeClient = (view: DataView, source: number): boolean =>
  get.payloadBytes(view, source) > 0 || get.topPort(view, source) >= NEGOTIATED_PORT_FROM;

const SEARCHES: readonly Search[] = [
  {
    own: get.failedPorts,
    all: get.distinctPorts,
    ownMin: 27,
    isApart: (view, source, server) =>
      movesOn(view, source) &&
      !mayBeClient(view, source) &&
      isNarrow(view, server) &&
      get.packets(view, source) <= FLOOD_SHARE_MAX * loadOf(view, server),
  },
  {
    own: get.refusedRequests,
    all: get.refusedRequests,
    ownMin: 12,
    isApart: (view, source, server) =>
      get.requests(view, source) <= FLOOD_SHARE_MAX * unasked(view, server),
  },
];

const standsOut = (
  { aggregates: view, windows }: Pending,
  source: number,
  { own, all, ownMin, isApart }: Search,
): boolean => {
  const tried = own(view, source);
  if (get.spanMs(view, source) !== SPAN_MS || tried < ownMin) return false;
  const addressOf = (row: number): string => nameAt(view, row * size + offset.address);
  const peerOf = (row: number): string => nameAt(view, row * size + offset.topPeer);
  const [scanner, target] = [addressOf(source), peerOf(source)];
  const startMs = get.startMs(view, source);
  let server: number | undefined;
  for (let row = 0; row < windows; row += 1) {
    if (get.spanMs(view, row) !== SPAN_MS || get.startMs(view, row) !== startMs) continue;
    if (windowSide(view, row) === 'source') {
      const isSearching = own(view, row) >= Math.max(RIVAL_MIN, RIVAL_SHARE_MIN * tried);
      if (isSearching && peerOf(row) === target && addressOf(row) !== scanner) return false;
    } else if (get.lastMs(view, row) >= get.lastMs(view, source) && addressOf(row) === target) {
      server ??= row;
    }
  }
  if (server === undefined) return false;
  return tried >= OWN_SHARE_MIN * all(view, server) && isApart(view, source, server);
};

/** Whether the subject is the window of the only source that searches its target. The target's window must be in the same batch. */
export const isSoleScanner = (batch: Pending, subject: number): boolean =>
  subject >= batch.flows && SEARCHES.some((one) => standsOut(batch, subject - batch.flows, one));
