/**
 * An Lru for entries that are used in turn, as hosts and attacks are every second. With one entry too many, the least recently used
 * one is the next to be needed, its return evicts the one after it, and all of them are lost in every round. So a key that returns
 * after its eviction becomes a guest, which is the first to be evicted again, unless it has returned sooner than the oldest entry
 * (as in LIRS, Jiang and Zhang 2002).
 *
 * Every other entry stays as long as in a plain Lru with one slot less. Evicting entries that were seldom used would not do: an attack
 * that has just begun looks like one of the forged sources of a flood.
 */
import { fnv1a } from './fnv.ts';
import { type Lru, newLru, put, remove, touch } from './lru.ts';

export type CrowdedLru<V> = Lru<string, V> & {
  /** The number of uses so far, which serves as the clock. */
  uses: number;
  /** By slot, when the entry was last used. */
  readonly usedAt: number[];
  /** By the hash of a key that was evicted while it was in use, when it was last used. A collision costs a key one turn as a guest. */
  readonly evicted: Lru<number, number>;
  guest: string | undefined;
};
export const newCrowdedLru = <V>(): CrowdedLru<V> => ({
  ...newLru(),
  ...{ uses: 0, usedAt: [], evicted: newLru(), guest: undefined },
});

export type Eviction<V> = { readonly value: V; readonly wasInUse: boolean };

/** So many evicted keys are remembered for each entry. If even more take turns, the table is a plain Lru. */
const EVICTED_PER_ENTRY = 3;
/** A guest's uses are one burst, and do not make it stay, until the table has been used this often for each of its entries. */
const BURST_USES_PER_ENTRY = 1 / 16;

/** Gives the slot of the oldest entry to a key that the table does not hold. */
const replaceOldest = <V>(
  table: CrowdedLru<V>,
  key: string,
  value: V,
  sizeMax: number,
  isInUse: (value: V) => boolean,
): Eviction<V> => {
  const { keys, values, oldest: slot, usedAt, evicted } = table;
  const gone = { value: values[slot]!, wasInUse: isInUse(values[slot]!) };
  const usedBefore = gone.wasInUse ? remove(evicted, fnv1a(key)) : undefined;
  if (gone.wasInUse) put(evicted, fnv1a(keys[slot]!), usedAt[slot]!, EVICTED_PER_ENTRY * sizeMax);
  touch(table, key, value, sizeMax);
  usedAt[slot] = table.uses;
  const isGuest = usedBefore !== undefined && usedBefore < usedAt[table.oldest]!;
  table.guest = isGuest ? key : undefined;
  // The entries form a ring, so this turns the newest into the oldest.
  if (isGuest) table.oldest = slot;
  return gone;
};

/** Sets an entry, as `touch` does, and returns the one that was evicted for it. `isInUse` says whether that one is likely to return. */
export const admit = <V>(
  table: CrowdedLru<V>,
  key: string,
  value: V,
  sizeMax: number,
  isInUse: (value: V) => boolean,
): Eviction<V> | undefined => {
  const { slots, keys, values, usedAt } = table;
  table.uses += 1;
  const slot = slots.get(key) ?? keys.length;
  if (slot >= sizeMax) return replaceOldest(table, key, value, sizeMax, isInUse);
  if (slot === table.oldest && key === table.guest) {
    values[slot] = value;
    if (table.uses - usedAt[slot]! < BURST_USES_PER_ENTRY * sizeMax) return undefined;
    table.guest = undefined;
  }
  usedAt[slot] = table.uses;
  touch(table, key, value, sizeMax);
  return undefined;
};

/** Removes the key's entry, as `remove` does. */
export const dismiss = (table: CrowdedLru<unknown>, key: string): void => {
  const slot = table.slots.get(key);
  if (slot === undefined) return;
  remove(table, key);
  if (key === table.guest) table.guest = undefined;
  // The entry of the last slot has moved into the free one.
  const last = table.usedAt.pop()!;
  if (slot < table.usedAt.length) table.usedAt[slot] = last;
};
