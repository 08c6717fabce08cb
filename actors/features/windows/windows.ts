/**
 * Sliding windows of 1, 10 and 60 s of capture time for each active address. They depend on the packets and their order, and not on
 * batches or the wall clock. A host's records are written at the end of each second in which it was active, and within a second
 * after 32, 64, 128 ... packets, so that a flood is seen while it grows.
 */
import { freshCopy } from '#proto/buffer-pool.ts';
import { WINDOW, WINDOWS_MAX, type WindowSide } from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { type Acquaintances, newAcquaintances } from './acquaintances.ts';
import { clearConnections, newConnections } from './connections.ts';
import type { Connections } from './conversation.ts';
import { describeService } from './coping.ts';
import {
  C,
  COARSE,
  COARSE_BUCKETS,
  COARSE_SECONDS,
  countAt,
  FINE,
  FINE_BUCKETS,
  hasEither,
  newSums,
  type Ring,
  SLOW,
  type Sums,
  settle,
  sumOf,
  sumRing,
} from './counters.ts';
import type { Exposed } from './exposed.ts';
import { type Fragments, forgetFragments, newFragments } from './fragments.ts';
import { bridgeSilence, type Gaps, newGaps } from './gaps.ts';
import { type History, remember } from './history.ts';
import { fade, gainWeight, type Host } from './host.ts';
import {
  clearHostTable,
  FORGET_AFTER_S,
  find,
  forget,
  type HostTable,
  newHostTable,
  touch,
} from './host-table.ts';
import { describeWindow } from './initiators.ts';
import { loginDoubtOf } from './login-doubt.ts';
import { writeMeanOfMinute } from './minute-tables.ts';
import { floodedNetworks, writeNetwork } from './networks.ts';
import { type Border, newBorder } from './one-way.ts';
import {
  type Entropies,
  entropiesOf,
  mayStillSpeak,
  newEntropies,
  withholdFresh,
  writeWindow,
} from './record.ts';
import { forgetRelations, keepOnlyCalls, moveRelations } from './relations.ts';
import { newRoutines, type Routines } from './routines.ts';
import { newSegment, type Segment } from './segment.ts';
import type { WindowSettings } from './settings.ts';
import { signsSince } from './signs.ts';
import { hashAddress } from './sketch.ts';
import { newUplinks, type Uplinks } from './uplink.ts';

const BURST_FIRST = 32;
/** Fewer attempts cannot be a scan, so their outcome is not worth further records. */
const WITHHELD_MIN = 3;
/** A second ends with up to three records for each host on each side. The operating system allocates only the pages that are used. */
export const PENDING_MAX = 32 * WINDOWS_MAX;
const FORGET_EVERY_S = 10;

export type Windows = {
  readonly settings: WindowSettings;
  readonly authPorts: ReadonlySet<number>;
  readonly reflectorPorts: ReadonlySet<number>;
  readonly collectorPorts: ReadonlySet<number>;
  readonly sources: HostTable;
  readonly destinations: HostTable;
  readonly connections: Connections;
  readonly acquaintances: Acquaintances;
  /** Clients and the services that have answered them, keyed by the hash of both addresses and the hash of the port. */
  readonly services: Acquaintances;
  /** The same for servers at the client's own site. In a large network, browsing replaces all of `services` within minutes. */
  readonly ownServices: Acquaintances;
  /** Calls within a site, and logins. One connection makes up to three of these, which would crowd out `ownServices`. */
  readonly ownCalls: Acquaintances;
  /** DNS servers and the names for which they have returned NXDOMAIN. */
  readonly lostNames: Acquaintances;
  /** Ports that have sent to a multicast group. Many programs use a new one each time, which would crowd out `services`. */
  readonly searches: Acquaintances;
  /** Unanswered datagrams of BFD and conntrackd, and partly seen setups of streams. A spoofed flood of them replaces all entries, so they have their own table. */
  readonly counterparts: Acquaintances;
  readonly routines: Routines;
  readonly fragments: Fragments;
  readonly uplinks: Uplinks;
  readonly border: Border;
  readonly gaps: Gaps;
  readonly exposed: Exposed;
  readonly segment: Segment;
  /** The capture time of the current packet or flow. */
  readonly moment: { timeUs: number; second: number };
  readonly sums: Sums;
  readonly history: History;
  /** Hosts touched in the current second, in the order of their first packet. */
  readonly dirty: Host[];
  /** The host whose records are being made has attempts that are too fresh to count as failed. */
  isWithheld: boolean;
  /** The records that have not been taken yet, followed by zeros. */
  readonly pending: Uint8Array<ArrayBuffer>;
  readonly pendingView: DataView;
  pendingCount: number;
  /** The numbers of records that did not fit and of late packets, for the metrics. */
  dropped: number;
  late: number;
  /** All flows so far began at a full minute. Such a table has no seconds in its times, so only windows of 60 s are counted. */
  isInMinutes: boolean;
  /** The source provides finished flows instead of packets. */
  isOfFlows: boolean;
  /** The source is a network interface, so its time goes back only when the clock is set. */
  isOfInterface: boolean;
  /** The second of the newest flow whose handshake was only presumed; 0 = none. */
  presumedSecond: number;
  second: number;
  /** The second of the first packet; 0 = none yet. */
  firstSecond: number;
  forgotSecond: number;
  lateRun: number;
  /** The second since which all rows of a log have counted later than their own time; 0 = none. */
  delayedSecond: number;
  /** Entropies of the host whose records are being made: the same for all its spans. */
  readonly entropies: Entropies;
};

export const createWindows = (settings: WindowSettings, home?: HomeNetworks): Windows => {
  const pending = new Uint8Array(PENDING_MAX * WINDOW.size);
  return {
    settings,
    authPorts: new Set(settings.authPorts),
    reflectorPorts: new Set(settings.reflectorPorts),
    collectorPorts: new Set(settings.collectorPorts),
    sources: newHostTable('source', settings.hostsMax),
    destinations: newHostTable('destination', settings.hostsMax),
    connections: newConnections(settings.connectionsMax),
    acquaintances: newAcquaintances(),
    services: newAcquaintances(2),
    ownServices: newAcquaintances(2),
    ownCalls: newAcquaintances(4),
    lostNames: newAcquaintances(),
    searches: newAcquaintances(),
    counterparts: newAcquaintances(),
    routines: newRoutines(),
    fragments: newFragments(),
    uplinks: newUplinks(),
    border: newBorder(),
    gaps: newGaps(),
    exposed: new Map(),
    segment: newSegment(home),
    moment: { timeUs: 0, second: 0 },
    sums: newSums(),
    history: [],
    dirty: [],
    isWithheld: false,
    pending,
    pendingView: new DataView(pending.buffer),
    pendingCount: 0,
    dropped: 0,
    late: 0,
    isInMinutes: true,
    isOfFlows: false,
    isOfInterface: false,
    presumedSecond: 0,
    second: 0,
    firstSecond: 0,
    forgotSecond: 0,
    lateRun: 0,
    delayedSecond: 0,
    entropies: newEntropies(),
  };
};

const forgetTraffic = (windows: Windows): void => {
  clearHostTable(windows.sources);
  clearHostTable(windows.destinations);
  clearConnections(windows.connections);
  forgetFragments(windows.fragments);
  Object.assign(windows.uplinks, newUplinks());
  Object.assign(windows.border, newBorder());
  Object.assign(windows.gaps, newGaps());
  windows.exposed.clear();
  windows.dirty.length = 0;
  windows.second = windows.firstSecond = windows.forgotSecond = windows.presumedSecond = 0;
  windows.lateRun = windows.delayedSecond = 0;
};

/** Clears the state for a new epoch, including the records that have not been taken. */
export const resetWindows = (windows: Windows): void => {
  forgetRelations(windows);
  forgetTraffic(windows);
  windows.isInMinutes = true;
  windows.isOfFlows = false;
  windows.pending.fill(0, 0, windows.pendingCount * WINDOW.size);
  windows.pendingCount = 0;
};

const emitSpan = (
  windows: Windows,
  host: Host,
  ring: Ring,
  spanMs: number,
  startSecond: number,
  nowUs: number,
): void => {
  if (windows.isInMinutes && spanMs < 60_000) return;
  if (windows.pendingCount >= PENDING_MAX) {
    windows.dropped += 1;
    return;
  }
  const { sums, entropies, second, pendingView: view, pendingCount: row } = windows;
  const unit = ring === FINE ? 1 : COARSE_SECONDS;
  sumRing(host, ring, startSecond / unit, Math.floor(second / unit), sums);
  // Second 0 means never, so it must stay outside the spans of a capture that begins in 1970.
  const fromSecond = Math.max(1, startSecond);
  if (spanMs === 10_000 && host.side === 'source' && mayStillSpeak(sums, nowUs)) {
    windows.isWithheld = true;
    return;
  }
  if (!entropies.isKnown) entropiesOf(host, entropies);
  writeWindow(view, row, host, sums, entropies, spanMs, fromSecond);
  const withheld = host.side === 'source' ? withholdFresh(view, row, host, nowUs) : 0;
  if (withheld >= WITHHELD_MIN) windows.isWithheld = true;
  describeWindow(windows, host, view, row);
  if (sums[C.authSessions]! > 0) {
    WINDOW.set.presumedLogins(view, row, loginDoubtOf(windows, host, fromSecond));
  }
  describeService(windows, host, view, row);
  if (windows.presumedSecond >= fromSecond) WINDOW.set.presumedFlags(view, row, 1);
  windows.pendingCount += windows.isInMinutes && writeMeanOfMinute(view, row) ? 2 : 1;
};

const isWorthIt = ({ settings, second }: Windows, host: Host, fromSecond: number): boolean =>
  hasEither(host, fromSecond, second, settings.floorPackets, settings.floorFlows);

const isSlowlyAtWork = (host: Host, coarseFrom: number, coarse: number): boolean =>
  SLOW.some((counter) => sumOf(host, COARSE, coarseFrom, coarse, counter) >= 2);

/** Writes a host's records. Most hosts have too little traffic for one, so that is checked first with few memory reads. */
const emit = (windows: Windows, host: Host, early: boolean, nowUs: number): void => {
  const { settings, second } = windows;
  settle(host);
  fade(host, second);
  windows.entropies.isKnown = false;
  if (isWorthIt(windows, host, second)) emitSpan(windows, host, FINE, 1_000, second, nowUs);
  const tenFrom = second - FINE_BUCKETS + 1;
  if (isWorthIt(windows, host, tenFrom)) emitSpan(windows, host, FINE, 10_000, tenFrom, nowUs);
  if (early) return;
  const coarse = Math.floor(second / COARSE_SECONDS);
  const coarseFrom = coarse - COARSE_BUCKETS + 1;
  const from = coarseFrom * COARSE_SECONDS;
  const isDue =
    sumOf(host, COARSE, coarseFrom, coarse, C.flows) >= settings.floorFlows ||
    (host.slowSecond >= from && isSlowlyAtWork(host, coarseFrom, coarse)) ||
    signsSince(host.signs, from) > 0;
  if (isDue) emitSpan(windows, host, COARSE, 60_000, from, nowUs);
};

/**
 * Makes the records of every host that was active in the second that ends. One whose attempts are too fresh at `nowUs` gets records
 * in the next second too, even if it is silent then.
 */
const closeSecond = (windows: Windows, nowUs = Number.POSITIVE_INFINITY): void => {
  const { dirty, pendingView, segment } = windows;
  const firstRow = windows.pendingCount;
  let kept = 0;
  for (const host of dirty) {
    windows.isWithheld = false;
    emit(windows, host, false, nowUs);
    host.dirty = windows.isWithheld;
    if (host.dirty) dirty[kept++] = host;
  }
  dirty.length = kept;
  for (const rows of floodedNetworks(segment.home, pendingView, firstRow, windows.pendingCount)) {
    if (windows.pendingCount >= PENDING_MAX) windows.dropped += 1;
    else writeNetwork(pendingView, windows.pendingCount++, rows);
  }
};

const rememberStep = ({ history, sources, destinations, second }: Windows): void => {
  if (second > 0) remember(history, sources, destinations, second);
};

/** The source has ended or fallen silent: makes the records of what is still open, except for what is too fresh at `nowUs`. */
export const flushWindows = (windows: Windows, nowUs?: number): void => {
  closeSecond(windows, nowUs);
  rememberStep(windows);
};

/** Starts a new, empty timeline at an earlier second. */
export const setBack = (windows: Windows, second: number, isSameNetwork: boolean): void => {
  closeSecond(windows);
  if (isSameNetwork) moveRelations(windows, second);
  else keepOnlyCalls(windows, second);
  forgetTraffic(windows);
  windows.second = windows.firstSecond = second;
};

/**
 * Moves the clock to capture time `timeUs`. A slightly reordered packet counts in its own second. A single late packet is dropped
 * (false). A run of late packets starts a new, empty timeline, as with the next file or a merged capture.
 */
export const advance = (windows: Windows, timeUs: number, isSameNetwork = false): boolean => {
  const second = Math.floor(timeUs / 1e6);
  windows.moment.timeUs = timeUs;
  windows.moment.second = second;
  if (second <= 0) return false;
  if (second >= windows.second - windows.settings.lateMaxS) {
    windows.lateRun = 0;
    if (second <= windows.second) return true;
    closeSecond(windows, timeUs);
    if (Math.floor(second / COARSE_SECONDS) > Math.floor(windows.second / COARSE_SECONDS)) {
      rememberStep(windows);
    }
    bridgeSilence(windows, second);
    windows.second = second;
    windows.firstSecond ||= second;
    if (second - windows.forgotSecond >= FORGET_EVERY_S) {
      forget(windows.sources, second - FORGET_AFTER_S);
      forget(windows.destinations, second - FORGET_AFTER_S);
      windows.forgotSecond = second;
    }
    return true;
  }
  windows.lateRun += 1;
  if (windows.lateRun < windows.settings.lateRunMax) {
    windows.late += 1;
    return false;
  }
  setBack(windows, second, isSameNetwork || windows.isOfInterface);
  return true;
};

/**
 * The host of the address at `offset` of `view`, ready for `plus`, or undefined while the address is only a candidate. `hash` is its
 * `hashAddress`.
 */
export const open = (
  windows: Windows,
  side: WindowSide,
  hash: number,
  view: DataView,
  offset: number,
): Host | undefined => {
  const table = side === 'source' ? windows.sources : windows.destinations;
  const host = touch(table, hash, view, offset, windows.second);
  if (host === undefined) return undefined;
  const { second, timeUs } = windows.moment;
  countAt(host, second, timeUs);
  if (second > host.lastSecond) host.lastSecond = second;
  if (!host.dirty) {
    host.dirty = true;
    windows.dirty.push(host);
  }
  fade(host, windows.second);
  return host;
};

/** Finds a tracked source that is to be blamed for another host's packet, and schedules its records. */
export const touchAgain = (windows: Windows, address: DataView): Host | undefined => {
  const host = find(windows.sources, hashAddress(address, 0), address, 0);
  if (host !== undefined && !host.dirty) {
    host.dirty = true;
    windows.dirty.push(host);
  }
  return host;
};

/** Makes early records when the packets of this second have doubled since the last. */
export const burst = (windows: Windows, host: Host): void => {
  if (host.burstSecond !== windows.second) {
    host.burstSecond = windows.second;
    host.burst = 0;
    host.burstNext = BURST_FIRST;
  }
  host.burst += 1;
  gainWeight(host);
  if (host.burst < host.burstNext) return;
  host.burstNext *= 2;
  emit(windows, host, true, windows.moment.timeUs);
};

export const pendingWindows = (windows: Windows): number => windows.pendingCount;

/** Takes up to `countMax` of the oldest records, as the `aggregates` of a batch: a copy, 8-byte aligned. */
export const takeWindows = (windows: Windows, countMax: number, copy = freshCopy): Uint8Array => {
  const count = Math.min(countMax, windows.pendingCount);
  const taken = copy(windows.pending.subarray(0, count * WINDOW.size));
  const end = windows.pendingCount * WINDOW.size;
  windows.pending.copyWithin(0, taken.length, end).fill(0, end - taken.length, end);
  windows.pendingCount -= count;
  return taken;
};
