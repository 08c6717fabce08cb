/**
 * The open flows: a fixed-size hash table keyed by the 5-tuple in either direction. Two lists, of open and of closed flows, are
 * ordered by last packet, so that the oldest can be evicted.
 */
import { PACKET } from '#proto/flow-batch.ts';
import { ROW } from './state.ts';

const { offset: P, size: PACKET_BYTES } = PACKET;

/** The 32-bit words of a key: two addresses, the ports and the protocol. The lower endpoint comes first. */
const KEY = 10;
const NONE = -1;

export type Queue = { head: number; tail: number };

export type FlowTable = {
  readonly flowsMax: number;
  size: number;
  /** Rows of state.ts, `ROW` doubles a slot. */
  slab: Float64Array;
  keys: Uint32Array;
  readonly buckets: Int32Array;
  chain: Int32Array;
  newer: Int32Array;
  older: Int32Array;
  readonly open: Queue;
  readonly ended: Queue;
  free: number;
  used: number;
  /** The key of the current packet, set by `keyOf`, and whether its source is the second endpoint. */
  readonly key: Uint32Array;
  reversed: boolean;
};

const INITIAL_SLOTS = 1024;

export const flowTable = (flowsMax: number): FlowTable => {
  const slots = Math.min(flowsMax, INITIAL_SLOTS);
  const buckets = 2 ** Math.ceil(Math.log2(Math.max(16, flowsMax)));
  return {
    flowsMax,
    size: 0,
    slab: new Float64Array(slots * ROW),
    keys: new Uint32Array(slots * KEY),
    buckets: new Int32Array(buckets).fill(NONE),
    chain: new Int32Array(slots),
    newer: new Int32Array(slots),
    older: new Int32Array(slots),
    open: { head: NONE, tail: NONE },
    ended: { head: NONE, tail: NONE },
    free: NONE,
    used: 0,
    key: new Uint32Array(KEY),
    reversed: false,
  };
};

const grow = (table: FlowTable): void => {
  const slots = Math.min(table.flowsMax, table.chain.length * 2);
  const copy = <A extends Float64Array | Uint32Array | Int32Array>(from: A, to: A): A => {
    to.set(from);
    return to;
  };
  table.slab = copy(table.slab, new Float64Array(slots * ROW));
  table.keys = copy(table.keys, new Uint32Array(slots * KEY));
  table.chain = copy(table.chain, new Int32Array(slots));
  table.newer = copy(table.newer, new Int32Array(slots));
  table.older = copy(table.older, new Int32Array(slots));
};

/** Whether the packet's source is the higher of its two endpoints. */
const isReversed = (view: DataView, base: number): boolean => {
  for (let i = 0; i < 16; i += 4) {
    const a = view.getUint32(base + P.source + i, true);
    const b = view.getUint32(base + P.destination + i, true);
    if (a !== b) return a > b;
  }
  return view.getUint16(base + P.sourcePort, true) > view.getUint16(base + P.destinationPort, true);
};

/** The bucket of the key that begins at index `at` of `keys`. */
const bucketOf = ({ buckets }: FlowTable, keys: Uint32Array, at: number): number => {
  let hash = 0x9747b28c | 0;
  for (let i = at; i < at + KEY; i++) {
    hash = Math.imul(hash ^ keys[i]!, 0x85ebca6b);
    hash ^= hash >>> 13;
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0xc2b2ae35);
  return (hash ^ (hash >>> 15)) & (buckets.length - 1);
};

/** Puts the key of a packet into table.key and returns its bucket. */
export const keyOf = (table: FlowTable, view: DataView, row: number): number => {
  const base = row * PACKET_BYTES;
  const { key } = table;
  const reversed = isReversed(view, base);
  table.reversed = reversed;
  const first = base + (reversed ? P.destination : P.source);
  const second = base + (reversed ? P.source : P.destination);
  for (let i = 0; i < 4; i++) {
    key[i] = view.getUint32(first + i * 4, true);
    key[i + 4] = view.getUint32(second + i * 4, true);
  }
  const from = view.getUint16(base + P.sourcePort, true);
  const to = view.getUint16(base + P.destinationPort, true);
  key[8] = (reversed ? (to << 16) | from : (from << 16) | to) >>> 0;
  key[9] = view.getUint8(base + P.protocol);
  return bucketOf(table, key, 0);
};

/** The slot of the flow whose key is in table.key, or -1. */
export const find = (table: FlowTable, bucket: number): number => {
  const { key, keys } = table;
  for (let slot = table.buckets[bucket]!; slot !== NONE; slot = table.chain[slot]!) {
    const at = slot * KEY;
    let i = 0;
    while (i < KEY && keys[at + i] === key[i]) i++;
    if (i === KEY) return slot;
  }
  return NONE;
};

const unlink = (table: FlowTable, ends: Queue, slot: number): void => {
  const newer = table.newer[slot]!;
  const older = table.older[slot]!;
  if (newer === NONE) ends.head = older;
  else table.older[newer] = older;
  if (older === NONE) ends.tail = newer;
  else table.newer[older] = newer;
};

const pushHead = (table: FlowTable, ends: Queue, slot: number): void => {
  table.newer[slot] = NONE;
  table.older[slot] = ends.head;
  if (ends.head !== NONE) table.newer[ends.head] = slot;
  ends.head = slot;
  if (ends.tail === NONE) ends.tail = slot;
};

export const touch = (table: FlowTable, slot: number, from: Queue, to: Queue): void => {
  if (from === to && to.head === slot) return;
  unlink(table, from, slot);
  pushHead(table, to, slot);
};

/** A zeroed slot for the key in table.key. The caller has made room: table.size < flowsMax. */
export const insert = (table: FlowTable, bucket: number): number => {
  let slot = table.free;
  if (slot !== NONE) table.free = table.chain[slot]!;
  else {
    if (table.used === table.chain.length) grow(table);
    slot = table.used++;
  }
  const { slab, keys, key } = table;
  slab.fill(0, slot * ROW, (slot + 1) * ROW);
  // For so few elements a loop is faster than `set`, which calls out of compiled code.
  for (let i = 0; i < KEY; i++) keys[slot * KEY + i] = key[i]!;
  table.chain[slot] = table.buckets[bucket]!;
  table.buckets[bucket] = slot;
  pushHead(table, table.open, slot);
  table.size += 1;
  return slot;
};

export const remove = (table: FlowTable, slot: number, from: Queue): void => {
  const bucket = bucketOf(table, table.keys, slot * KEY);
  let at = table.buckets[bucket]!;
  if (at === slot) table.buckets[bucket] = table.chain[slot]!;
  else {
    while (table.chain[at] !== slot) at = table.chain[at]!;
    table.chain[at] = table.chain[slot]!;
  }
  unlink(table, from, slot);
  table.chain[slot] = table.free;
  table.free = slot;
  table.size -= 1;
};

/** Copies the address of the first or second endpoint in a flow's key to offset `to` of `view`. */
export const writeEnd = (
  { keys }: FlowTable,
  slot: number,
  second: boolean,
  view: DataView,
  to: number,
): void => {
  const from = slot * KEY + (second ? 4 : 0);
  for (let i = 0; i < 4; i++) view.setUint32(to + i * 4, keys[from + i]!, true);
};

/** The four words of an endpoint's address, as a view into the table. */
export const wordsOf = ({ keys }: FlowTable, slot: number, second: boolean): Uint32Array => {
  const from = slot * KEY + (second ? 4 : 0);
  return keys.subarray(from, from + 4);
};

export const portOf = ({ keys }: FlowTable, slot: number, second: boolean): number => {
  const ports = keys[slot * KEY + 8]!;
  return second ? ports & 0xffff : ports >>> 16;
};
