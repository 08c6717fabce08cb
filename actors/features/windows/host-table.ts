/**
 * A bounded table of the hosts on one side, sources or destinations. An address is only a candidate until its third packet, so a
 * flood from spoofed sources costs one number for each. A full table evicts the least active of a few neighbouring entries
 * (space-saving with sampling, in a fixed order).
 */
import { makeRoom } from '#proto/bounded-map.ts';
import type { WindowSide } from '#proto/flow-batch.ts';
import {
  HOST_NUMBERS,
  type Host,
  type HostMemory,
  isAt,
  newHost,
  newHostMemory,
  recycle,
  weightOf,
} from './host.ts';

/** A number for IPv4, text for IPv6: never equal for two addresses. */
type Key = number | string;

export type HostTable = {
  readonly side: WindowSide;
  readonly places: Host[];
  readonly memory: HostMemory;
  /** A hash index with linear probing. Each slot holds 1 + a host's index in `places`, and 0 ends the search. */
  readonly index: Int32Array;
  /** The indexes in `places` that are in use, which may be only a few of them. */
  readonly taken: Set<number>;
  readonly candidates: Map<Key, number>;
  readonly hostsMax: number;
  hand: number;
};

/** An address gets a full entry after this many packets. */
const PROMOTED_AT = 3;
const CANDIDATES_PER_HOST = 4;
const NEIGHBOURS = 8;

export const newHostTable = (side: WindowSide, hostsMax: number): HostTable => ({
  side,
  places: [],
  memory: newHostMemory(hostsMax),
  // The index is at most half full, so searches are short.
  index: new Int32Array(2 ** Math.ceil(Math.log2(2 * hostsMax))),
  taken: new Set(),
  candidates: new Map(),
  hostsMax,
  hand: 0,
});

export const clearHostTable = (table: HostTable): void => {
  table.index.fill(0);
  table.candidates.clear();
  for (const place of table.taken) table.places[place]!.isTaken = false;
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

/** The host with the address at `offset` of `view`, whose hash is `hash`. */
export const find = (
  { index, places, memory }: HostTable,
  hash: number,
  view: DataView,
  offset: number,
): Host | undefined => {
  const mask = index.length - 1;
  for (let at = hash & mask; index[at] !== 0; at = (at + 1) & mask) {
    const place = index[at]! - 1;
    if (isAt(memory.numbers, place * HOST_NUMBERS, view, offset)) return places[place];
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
  places[place]!.isTaken = false;
};

const freePlace = (table: HostTable): number => {
  const { places, hostsMax, side } = table;
  if (places.length < hostsMax) {
    places.push(newHost(side, table.memory, places.length));
    return places.length - 1;
  }
  // A host whose records are still due is evicted only if those of all its neighbours are due too.
  const weight = (place: number): number =>
    weightOf(places[place]!) + (places[place]!.dirty ? 1e9 : 0);
  let lightest = -1;
  for (let i = 0; i < NEIGHBOURS; i += 1) {
    const at = table.hand;
    table.hand = (table.hand + 1) % places.length;
    if (!places[at]!.isTaken) return at;
    if (lightest < 0 || weight(at) < weight(lightest)) lightest = at;
  }
  return lightest;
};

/** Counts a packet of a candidate. Returns true when the address has enough packets for a full entry. */
const isPromoted = ({ candidates, hostsMax }: HostTable, key: Key): boolean => {
  const seen = (candidates.get(key) ?? 0) + 1;
  if (seen >= PROMOTED_AT) {
    candidates.delete(key);
    return true;
  }
  makeRoom(candidates, hostsMax * CANDIDATES_PER_HOST);
  candidates.set(key, seen);
  return false;
};

/** The host of an address, or undefined while it is a candidate. */
export const touch = (
  table: HostTable,
  hash: number,
  view: DataView,
  offset: number,
): Host | undefined => {
  const known = find(table, hash, view, offset);
  if (known !== undefined || !isPromoted(table, keyOf(view, offset))) return known;
  const place = freePlace(table);
  const host = table.places[place]!;
  if (host.isTaken) leave(table, place);
  recycle(host, hash, view, offset);
  enter(table, place);
  return host;
};

/** Frees the places of hosts that were last seen before `second`. */
export const forget = (table: HostTable, second: number): void => {
  for (const place of table.taken) {
    const { dirty, lastSecond } = table.places[place]!;
    if (!dirty && lastSecond < second) leave(table, place);
  }
};
