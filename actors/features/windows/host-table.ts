/**
 * A bounded table of the hosts on one side, sources or destinations. An address is only a candidate until its third packet, so a
 * flood from spoofed sources costs one number for each. A full table evicts the least active of a few neighbouring entries
 * (space-saving with sampling, in a fixed order), and spares those that may be attacking slowly.
 */

import type { WindowSide } from '#proto/flow-batch.ts';
import { clear, type Lru, newLru, peek, put, remove, sizeOf } from '#proto/lru.ts';
import { hasSlowEvents } from './counters.ts';
import {
  ADDRESS_WORDS,
  FAILED_PAIRS,
  type Host,
  type HostMemory,
  newHost,
  newHostMemory,
  recycle,
  weightOf,
} from './host.ts';
import { signsSince } from './signs.ts';
import { hitLately } from './sketch.ts';

/** A number for IPv4, text for IPv6: never equal for two addresses. */
type Key = number | string;

/** A host that is silent for longer is forgotten. */
export const FORGET_AFTER_S = 60;

export type HostTable = {
  readonly side: WindowSide;
  readonly places: Host[];
  readonly memory: HostMemory;
  /** A hash index with linear probing. Each slot holds 1 + a host's index in `places`, and 0 ends the search. */
  readonly index: Int32Array;
  /** The addresses of `places`. They lie together, so that a search stays in the cache. */
  readonly addresses: Int32Array;
  /** The indexes in `places` that are in use, which may be only a few of them. */
  readonly taken: Set<number>;
  readonly candidates: Lru<Key, number>;
  /** Outlasts `candidates` when a flood turns those over. Each slot holds a hash, with a count of packets in its lowest bits. */
  readonly traces: Int32Array;
  readonly hostsMax: number;
  /** The indexes in `places` that are not in use. They are used first, so that memory follows the number of active hosts. */
  free: number[];
  hand: number;
  /** The hosts that have lost their entry to another, for the metrics. */
  evicted: number;
};

/** An address gets a full entry after this many packets. */
const PROMOTED_AT = 3;
const CANDIDATES_PER_HOST = 4;
const TRACES_PER_HOST = 64;
const COUNT_BITS = 3;
/** The addresses of a large botnet all come back, and must not evict the other hosts. So traces fill only this share of the table. */
const TRACED_SHARE_MAX = 0.75;
const NEIGHBOURS = 8;

export const newHostTable = (side: WindowSide, hostsMax: number): HostTable => ({
  side,
  places: [],
  memory: newHostMemory(hostsMax),
  // The index is at most half full, so searches are short.
  index: new Int32Array(2 ** Math.ceil(Math.log2(2 * hostsMax))),
  addresses: new Int32Array(ADDRESS_WORDS * hostsMax),
  taken: new Set(),
  candidates: newLru(),
  traces: new Int32Array(2 ** Math.ceil(Math.log2(TRACES_PER_HOST * hostsMax))),
  hostsMax,
  free: [],
  hand: 0,
  evicted: 0,
});

export const clearHostTable = (table: HostTable): void => {
  table.index.fill(0);
  clear(table.candidates);
  table.traces.fill(0);
  // The places are handed out in the same order as in a new table, so that a file gives the same result after another.
  table.free = [...table.places.keys()].reverse();
  for (const host of table.places) host.dirty = false;
  table.taken.clear();
  table.hand = 0;
};

const V4_PREFIX = 0xffff0000;

const keyOf = (view: DataView, offset: number): Key => {
  const a = view.getUint32(offset, true);
  const b = view.getUint32(offset + 4, true);
  const c = view.getUint32(offset + 8, true);
  const d = view.getInt32(offset + 12, true);
  return (a | b) === 0 && c === V4_PREFIX ? d : `${a}:${b}:${c}:${d}`;
};

const isAt = (addresses: Int32Array, at: number, view: DataView, offset: number): boolean =>
  addresses[at + 3] === view.getInt32(offset + 12, true) &&
  addresses[at + 2] === view.getInt32(offset + 8, true) &&
  addresses[at + 1] === view.getInt32(offset + 4, true) &&
  addresses[at] === view.getInt32(offset, true);

/** The host with the address at `offset` of `view`, whose hash is `hash`. */
export const find = (
  { index, places, addresses }: HostTable,
  hash: number,
  view: DataView,
  offset: number,
): Host | undefined => {
  const mask = index.length - 1;
  for (let at = hash & mask; index[at] !== 0; at = (at + 1) & mask) {
    const place = index[at]! - 1;
    if (isAt(addresses, place * ADDRESS_WORDS, view, offset)) return places[place];
  }
  return undefined;
};

const enter = ({ index, places, taken }: HostTable, place: number): void => {
  const mask = index.length - 1;
  let at = places[place]!.hash & mask;
  while (index[at] !== 0) at = (at + 1) & mask;
  index[at] = place + 1;
  taken.add(place);
};

/** Removes a host. Later entries that the gap would make unreachable move into it (Knuth 6.4, algorithm R). */
const leave = ({ index, places, taken }: HostTable, place: number): void => {
  const mask = index.length - 1;
  let gap = places[place]!.hash & mask;
  while (index[gap] !== place + 1) gap = (gap + 1) & mask;
  for (let at = (gap + 1) & mask; index[at] !== 0; at = (at + 1) & mask) {
    const wanted = places[index[at]! - 1]!.hash & mask;
    if (((at - wanted) & mask) < ((at - gap) & mask)) continue;
    index[gap] = index[at]!;
    gap = at;
  }
  index[gap] = 0;
  taken.delete(place);
};

/** A host's weight is about five times its packets a second. This much is added for records that would be lost with it. */
const DUE_WEIGHT = 16;
/** Slow attackers are the lightest hosts of all. The bonus is bounded, so that forged probes do not evict the source of a flood. */
const SUSPECT_WEIGHT = 256;
const SUSPECT_FOR_S = 20;

/** Whether a source has recent failed attempts, refused logins, stalls or exploits, which later ones would add to. */
const isSuspect = (host: Host, second: number): boolean => {
  const fromSecond = second - SUSPECT_FOR_S;
  if (host.side !== 'source' || host.lastSecond < fromSecond) return false;
  return (
    hasSlowEvents(host, fromSecond) ||
    signsSince(host.signs, fromSecond) > 0 ||
    hitLately(host.words, FAILED_PAIRS, host.wordsAt) > 0
  );
};

/** Frees the place of the least valuable of a few neighbours. */
const evict = (table: HostTable, second: number): number => {
  const { places } = table;
  let lightest = 0;
  let least = Number.POSITIVE_INFINITY;
  for (let i = 0; i < NEIGHBOURS; i += 1) {
    const at = table.hand;
    table.hand = (at + 1) % places.length;
    const host = places[at]!;
    let weight = weightOf(host, second) + (host.dirty ? DUE_WEIGHT : 0);
    if (weight < least && isSuspect(host, second)) weight += SUSPECT_WEIGHT;
    if (weight >= least) continue;
    lightest = at;
    least = weight;
  }
  leave(table, lightest);
  table.evicted += 1;
  return lightest;
};

const freePlace = (table: HostTable, second: number): number => {
  const { places, free, hostsMax, side } = table;
  if (free.length > 0) return free.pop()!;
  if (places.length === hostsMax) return evict(table, second);
  return places.push(newHost(side, table.memory, places.length)) - 1;
};

/**
 * Counts a packet in the trace of its address, and returns true when that is enough for a full entry. Another address replaces a
 * trace only by chance, so a source that keeps sending gets through sooner or later.
 */
const isTraced = ({ traces, taken, hostsMax }: HostTable, hash: number): boolean => {
  const at = hash & (traces.length - 1);
  const print = hash & ~COUNT_BITS;
  const seen = (traces[at]! & ~COUNT_BITS) === print ? (traces[at]! & COUNT_BITS) + 1 : 1;
  if (seen >= PROMOTED_AT) return taken.size < TRACED_SHARE_MAX * hostsMax;
  traces[at] = print | seen;
  return false;
};

/** Counts a packet of a candidate. Returns true when the address has enough packets for a full entry. */
const isPromoted = (table: HostTable, key: Key, hash: number): boolean => {
  const { candidates, traces } = table;
  const sizeMax = table.hostsMax * CANDIDATES_PER_HOST;
  const seen = (peek(candidates, key) ?? 0) + 1;
  if (seen >= PROMOTED_AT || (sizeOf(candidates) >= sizeMax && isTraced(table, hash))) {
    remove(candidates, key);
    traces[hash & (traces.length - 1)] = 0;
    return true;
  }
  put(candidates, key, seen, sizeMax);
  return false;
};

/** The host of an address, or undefined while it is a candidate. */
export const touch = (
  table: HostTable,
  hash: number,
  view: DataView,
  offset: number,
  second: number,
): Host | undefined => {
  const known = find(table, hash, view, offset);
  if (known !== undefined || !isPromoted(table, keyOf(view, offset), hash)) return known;
  const place = freePlace(table, second);
  const host = table.places[place]!;
  recycle(host, hash, view, offset);
  for (let i = 0; i < ADDRESS_WORDS; i += 1) {
    table.addresses[place * ADDRESS_WORDS + i] = view.getInt32(offset + 4 * i, true);
  }
  enter(table, place);
  return host;
};

/** Frees the places of hosts that were last seen before `second`. */
export const forget = (table: HostTable, second: number): void => {
  for (const place of table.taken) {
    const { dirty, lastSecond } = table.places[place]!;
    if (dirty || lastSecond >= second) continue;
    leave(table, place);
    table.free.push(place);
  }
};
