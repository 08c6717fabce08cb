/**
 * A bounded map that evicts entries that were seen once before those that were seen again. Hardly any of the thousands of hosts that
 * a browser contacts in an hour matters, but one that is contacted every hour does.
 */
import { renew } from '#proto/bounded-map.ts';

export type Kept<V> = {
  /** In both maps, the least recently used entry comes first. */
  readonly fresh: Map<string, V>;
  readonly settled: Map<string, V>;
  /** The capacity of each map. */
  readonly sizeMax: number;
};

export const newKept = <V>(sizeMax: number): Kept<V> => ({
  fresh: new Map(),
  settled: new Map(),
  sizeMax: Math.ceil(sizeMax / 2),
});

/** Removes and returns the least recent entry, where the map has no room for another one. */
export const evict = <V>(map: Map<string, V>, sizeMax: number): [string, V] | undefined => {
  const oldest = map.size < sizeMax ? undefined : map.entries().next().value;
  if (oldest !== undefined) map.delete(oldest[0]);
  return oldest;
};

/** The last renewed entry is already the most recent in its map. Skipping it saves work in a flood, where one key repeats. */
const newest: { half: unknown; key: string } = { half: undefined, key: '' };

const renewIn = <V>(half: Map<string, V>, key: string, value: V, sizeMax: number): void => {
  if (half === newest.half && key === newest.key) return;
  renew(half, key, value, sizeMax);
  newest.half = half;
  newest.key = key;
};

/** Returns the key's entry, creating it if necessary, and marks it as the most recently used. */
export const keptAt = <V>(kept: Kept<V>, key: string, make: () => V): V => {
  const settled = kept.settled.get(key);
  if (settled !== undefined) {
    renewIn(kept.settled, key, settled, kept.sizeMax);
    return settled;
  }
  const value = kept.fresh.get(key) ?? make();
  renewIn(kept.fresh, key, value, kept.sizeMax);
  return value;
};

/** Promotes the entry, so that only other promoted entries can evict it. */
export const settleAt = <V>(kept: Kept<V>, key: string): void => {
  const value = kept.fresh.get(key);
  if (value === undefined) return;
  kept.fresh.delete(key);
  renewIn(kept.settled, key, value, kept.sizeMax);
};
