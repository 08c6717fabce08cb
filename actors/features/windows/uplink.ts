/**
 * Detects an outage of the Internet uplink. Every host then fails to reach dozens of servers and looks like a scanner, but no
 * external host answers anybody. Private addresses share one uplink, and each public network of the site has its own, because IPv6
 * often fails while IPv4 works. The named networks have one for each IP version.
 */
import { type HomeNetworks, isNamedAt } from '#proto/home-networks.ts';
import { holds, type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { isTranslatedAt } from '#proto/nat64.ts';
import { isLocalAt, isPrivateAt } from '#proto/private-networks.ts';
import { isOneHouse } from './acquaintances.ts';
import { countBits } from './answer-sizes.ts';
import type { Segment } from './segment.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';

type Uplink = {
  /** The last second in which an external host answered an internal one, or completed a handshake with a public one. */
  answeredS: number;
  /** Hashes of hosts that have tried since then, up to TRIED_BY_MIN. */
  readonly waiting: Set<number>;
};

export type Uplinks = {
  readonly ofPrivate: Uplink;
  /** By `uplinkKeyAt`. */
  readonly ofPublic: Lru<number, Uplink>;
  /** Public networks that many distant ranges have tried to reach, as they do with the site's servers. */
  readonly visited: Lru<number, true>;
  /** Public networks that may belong in either table, each in the slot of its hash. A newcomer replaces the one before it. */
  readonly candidates: Float64Array;
  /** For each candidate, a bit for the hash of each address range at the other end of its conversations. */
  readonly ranges: Int32Array;
};

const SILENT_MIN_S = 2;
/** One host alone may be the scanner. */
const TRIED_BY_MIN = 3;
const NETWORKS_MAX = 256;
const CANDIDATES = 4_096;
/** About 15 ranges set this many of the 32 bits. The sensor sees an external network try only the few ranges of the site. */
const RANGE_BITS_MIN = 12;

const newUplink = (): Uplink => ({ answeredS: 0, waiting: new Set() });

export const newUplinks = (): Uplinks => ({
  ofPrivate: newUplink(),
  ofPublic: newLru(),
  visited: newLru(),
  candidates: new Float64Array(CANDIDATES),
  ranges: new Int32Array(CANDIDATES),
});

const endsInV4At = (view: DataView, at: number): boolean =>
  view.getUint32(at) === 0 || isTranslatedAt(view, at);

/** The IPv4 /16 or IPv6 /48 of an address, as a number. */
const prefixAt = (view: DataView, at: number): number =>
  endsInV4At(view, at)
    ? view.getUint16(at + 12)
    : view.getUint32(at) * 2 ** 16 + view.getUint16(at + 4);

const NAMED_V4 = -1;
const NAMED_V6 = -2;

const uplinkKeyAt = (home: HomeNetworks, view: DataView, at: number): number => {
  if (!isNamedAt(home, view, at)) return prefixAt(view, at);
  return endsInV4At(view, at) ? NAMED_V4 : NAMED_V6;
};

/** The bit for an address's IPv4 /12 or IPv6 /28. These are so wide that a scan of one large site stays within a few of them. */
const rangeBitAt = (view: DataView, at: number): number =>
  1 << (mix((endsInV4At(view, at) ? view.getUint16(at + 12) : view.getUint32(at)) >>> 4) & 31);

/** Notes that a public network talks to the address at `peerAt`. Returns whether it has now met enough ranges to be the site's. */
const reachesFar = (
  { candidates, ranges }: Uplinks,
  network: number,
  view: DataView,
  peerAt: number,
): boolean => {
  const slot = pair(network / 2 ** 16, network) & (CANDIDATES - 1);
  const before = candidates[slot] === network ? ranges[slot]! : 0;
  candidates[slot] = network;
  ranges[slot] = before | rangeBitAt(view, peerAt);
  return countBits(ranges[slot]) >= RANGE_BITS_MIN;
};

/** Whether the address at `at` is known to be one of the site's. */
export const isOwnAt = (
  { ofPublic }: Uplinks,
  home: HomeNetworks,
  view: DataView,
  at: number,
): boolean => isLocalAt(home, view, at) || holds(ofPublic, prefixAt(view, at));

/** Whether `p` goes from a host of the site to an external one. */
export const leavesSite = (uplinks: Uplinks, p: Segment, view: DataView): boolean =>
  !isOneHouse(p, view) &&
  isOwnAt(uplinks, p.home, view, p.sourceAt) &&
  !isOwnAt(uplinks, p.home, view, p.destinationAt);

/** Notes a conversation between public addresses. Returns whether its responder's network is visited from everywhere. */
const isVisited = (uplinks: Uplinks, view: DataView, from: number, to: number): boolean => {
  const network = prefixAt(view, to);
  // As a responder, a network is a candidate under a negative number, so that its two roles are counted apart.
  if (!holds(uplinks.visited, network) && !reachesFar(uplinks, -1 - network, view, from))
    return false;
  touch(uplinks.visited, network, true, NETWORKS_MAX);
  return true;
};

/** The uplink that a conversation passes on its way out, or undefined if it is not known to leave the site. */
const uplinkOf = (
  uplinks: Uplinks,
  home: HomeNetworks,
  view: DataView,
  from: number,
  to: number,
): Uplink | undefined => {
  if (isOwnAt(uplinks, home, view, to)) return undefined;
  if (isPrivateAt(view, from)) return uplinks.ofPrivate;
  const network = uplinkKeyAt(home, view, from);
  const isNamed = network < 0;
  // A provider has many ranges, so whoever scans them all reaches far too. But these ranges are known as own or as visited.
  if (!isNamed && isVisited(uplinks, view, from, to)) return undefined;
  const { ofPublic } = uplinks;
  const known = peek(ofPublic, network);
  if (known === undefined && !isNamed && !reachesFar(uplinks, network, view, to)) return undefined;
  const uplink = known ?? newUplink();
  touch(ofPublic, network, uplink, NETWORKS_MAX);
  return uplink;
};

const noteWorking = (uplink: Uplink, second: number): void => {
  uplink.answeredS = second;
  // Clearing allocates, and nearly always there is nothing to clear.
  if (uplink.waiting.size > 0) uplink.waiting.clear();
};

/**
 * Follows attempts, first responses and completed handshakes. Returns true for an outbound attempt while no host behind its uplink
 * gets any response.
 */
export const isCutOff = (
  uplinks: Uplinks,
  { home, second, sourceHash, sourceAt, destinationAt }: Segment,
  turn: Turn,
  view: DataView,
): boolean => {
  const from = turn.fromInitiator ? sourceAt : destinationAt;
  const to = turn.fromInitiator ? destinationAt : sourceAt;
  if (turn.completed) {
    // Servers seldom call out, but their visitors show that the uplink works.
    const inbound = peek(uplinks.ofPublic, uplinkKeyAt(home, view, to));
    if (inbound !== undefined && !isOwnAt(uplinks, home, view, from)) noteWorking(inbound, second);
  }
  const uplink =
    turn.attempt || turn.answered ? uplinkOf(uplinks, home, view, from, to) : undefined;
  if (uplink === undefined) return false;
  if (turn.answered) {
    noteWorking(uplink, second);
    return false;
  }
  if (uplink.waiting.size < TRIED_BY_MIN) uplink.waiting.add(sourceHash);
  return second - uplink.answeredS >= SILENT_MIN_S && uplink.waiting.size >= TRIED_BY_MIN;
};
