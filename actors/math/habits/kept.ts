/**
 * A bounded map that evicts entries that were seen once before those that were seen again. Hardly any of the thousands of hosts that
 * a browser contacts in an hour matters, but one that is contacted every hour does.
 */
import { renew } from '#proto/bounded-map.ts';

export type Kept<V> = {
  /** Both least recently used first. */
  readonly fresh: Map<string, V>;
  readonly settled: Map<string, V>;
  /** Of each half. */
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

/** What was renewed last is the most recent in its half already: in a flood it is the same one each time. */
const newest: { half: unknown; key: string } = { half: undefined, key: '' };

const renewIn = <V>(half: Map<string, V>, key: string, value: V, sizeMax: number): void => {
  if (half === newest.half && key === newest.key) return;
  renew(half, key, value, sizeMax);
  newest.half = half;
  newest.key = key;
};

/** What is known under the key, now the most recent; made where nothing is. */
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

/** From now on it gives way only to others that came again. */
export const settleAt = <V>(kept: Kept<V>, key: string): void => {
  const value = kept.fresh.get(key);
  if (value === undefined) return;
  kept.fresh.delete(key);
  renewIn(kept.settled, key, value, kept.sizeMax);
};
