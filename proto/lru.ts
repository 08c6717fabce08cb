/**
 * A table that evicts its least recently used entry in constant time. The order of a Map does not serve for a large one: V8 leaves a
 * hole for each deleted entry, and walks the holes to find the oldest entry or to add the same key again. With 20,000 entries that
 * takes a hundred times as long as a lookup. Libraries have classes for this, but an actor's state must be plain data to be saved and
 * replayed.
 */

export type Lru<K, V> = {
  /** By key, its index in the arrays. They have no gaps. */
  readonly slots: Map<K, number>;
  readonly keys: K[];
  readonly values: V[];
  /** The entries form a ring in the order of their use, so the one before the oldest is the newest. */
  readonly older: number[];
  readonly newer: number[];
  oldest: number;
};

export const newLru = <K, V>(): Lru<K, V> => ({
  slots: new Map(),
  keys: [],
  values: [],
  older: [],
  newer: [],
  oldest: 0,
});

export const sizeOf = ({ keys }: Lru<unknown, unknown>): number => keys.length;

export const holds = <K>({ slots }: Lru<K, unknown>, key: K): boolean => slots.has(key);

/** The key's value. Reading does not count as a use. */
export const peek = <K, V>({ slots, values }: Lru<K, V>, key: K): V | undefined => {
  const slot = slots.get(key);
  return slot === undefined ? undefined : values[slot];
};

const unlink = (lru: Lru<unknown, unknown>, slot: number): void => {
  const { older, newer } = lru;
  if (slot === lru.oldest) lru.oldest = newer[slot]!;
  newer[older[slot]!] = newer[slot]!;
  older[newer[slot]!] = older[slot]!;
};

/** Links the slot as the newest. */
const link = ({ older, newer, oldest }: Lru<unknown, unknown>, slot: number): void => {
  const newest = older[oldest] ?? slot;
  older[slot] = newest;
  newer[slot] = oldest;
  newer[newest] = slot;
  older[oldest] = slot;
};

/** Adds a key that the table does not hold. At `sizeMax` it takes the slot of the oldest entry. */
const add = <K, V>(lru: Lru<K, V>, key: K, value: V, sizeMax: number): void => {
  const { slots, keys, values } = lru;
  const isFull = keys.length > 0 && keys.length >= sizeMax;
  const slot = isFull ? lru.oldest : keys.length;
  if (isFull) {
    slots.delete(keys[slot]!);
    lru.oldest = lru.newer[slot]!;
  } else link(lru, slot);
  slots.set(key, slot);
  keys[slot] = key;
  values[slot] = value;
};

/** Sets an entry and makes it the newest. */
export const touch = <K, V>(lru: Lru<K, V>, key: K, value: V, sizeMax: number): void => {
  const slot = lru.slots.get(key);
  if (slot === undefined) return add(lru, key, value, sizeMax);
  lru.values[slot] = value;
  if (lru.newer[slot] === lru.oldest) return;
  unlink(lru, slot);
  link(lru, slot);
};

/** Sets an entry. One that the table holds already keeps its age, so `put` alone makes a queue. */
export const put = <K, V>(lru: Lru<K, V>, key: K, value: V, sizeMax: number): void => {
  const slot = lru.slots.get(key);
  if (slot === undefined) add(lru, key, value, sizeMax);
  else lru.values[slot] = value;
};

/** Fills a slot that has become free with the entry of the last one. */
const moveLast = <K, V>(lru: Lru<K, V>, slot: number): void => {
  const { slots, keys, values, older, newer } = lru;
  const last = keys.length - 1;
  newer[older[last]!] = slot;
  older[newer[last] === slot ? last : newer[last]!] = slot;
  older[slot] = older[last]!;
  newer[slot] = newer[last]!;
  keys[slot] = keys[last]!;
  values[slot] = values[last]!;
  slots.set(keys[slot], slot);
  if (lru.oldest === last) lru.oldest = slot;
};

/** Removes the key's entry, and returns its value. */
export const remove = <K, V>(lru: Lru<K, V>, key: K): V | undefined => {
  const { slots, keys, values, older, newer } = lru;
  const slot = slots.get(key);
  if (slot === undefined) return undefined;
  const value = values[slot];
  slots.delete(key);
  unlink(lru, slot);
  if (slot < keys.length - 1) moveLast(lru, slot);
  keys.pop();
  values.pop();
  older.pop();
  newer.pop();
  return value;
};

/** Removes and returns the oldest entry. */
export const evict = <K, V>(lru: Lru<K, V>): readonly [K, V] | undefined => {
  if (lru.keys.length === 0) return undefined;
  const key = lru.keys[lru.oldest]!;
  return [key, remove(lru, key) as V];
};

export const clear = (lru: Lru<unknown, unknown>): void => {
  lru.slots.clear();
  for (const column of [lru.keys, lru.values, lru.older, lru.newer]) column.length = 0;
  lru.oldest = 0;
};

/** A copy of the entries, oldest first. */
export const entriesOf = <K, V>({ keys, values, newer, oldest }: Lru<K, V>): [K, V][] => {
  const entries: [K, V][] = [];
  for (let slot = oldest; entries.length < keys.length; slot = newer[slot]!) {
    entries.push([keys[slot]!, values[slot]!]);
  }
  return entries;
};

/** The values, oldest first, for a search that may end early. The table must not change meanwhile. */
export function* valuesOf<K, V>({ values, newer, oldest }: Lru<K, V>): Generator<V, void, void> {
  for (let slot = oldest, left = values.length; left > 0; slot = newer[slot]!, left -= 1) {
    yield values[slot]!;
  }
}

/** `entries` come oldest first. */
export const lruOf = <K, V>(entries: Iterable<readonly [K, V]>): Lru<K, V> => {
  const lru = newLru<K, V>();
  for (const [key, value] of entries) touch(lru, key, value, Number.POSITIVE_INFINITY);
  return lru;
};
