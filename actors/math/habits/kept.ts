/**
 * A bounded map that evicts entries that were seen once before those that were seen again. Hardly any of the thousands of hosts that
 * a browser contacts in an hour matters, but one that is contacted every hour does. Thousands of browsers replace all fresh
 * entries within seconds, so an entry that may be the start of an attack can be favoured over the others.
 */
import { renew } from '#proto/bounded-map.ts';

export type Kept<V> = {
  /** In each map, the least recently used entry comes first. */
  readonly fresh: Map<string, V>;
  readonly settled: Map<string, V>;
  /** Missing until the first entry is favoured. */
  favoured?: Map<string, V>;
  /** The capacity of `settled`, and that of the other two maps together. */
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

/** The other fresh entries keep the rest of the room, since their first sign may be yet to come. */
const FAVOURED_SHARE = 0.75;

/** Removes and returns an entry that is not settled, where there is no room for another one. */
export const evictFresh = <V>({ fresh, favoured, sizeMax }: Kept<V>): V | undefined => {
  if (fresh.size + (favoured?.size ?? 0) < sizeMax) return undefined;
  const isOverShare = favoured !== undefined && favoured.size > FAVOURED_SHARE * sizeMax;
  return evict(isOverShare ? favoured : fresh, 0)?.[1];
};

/** Returns the key's entry, creating it if necessary, and marks it as the most recently used. */
export const keptAt = <V>(kept: Kept<V>, key: string, make: () => V): V => {
  const settled = kept.settled.get(key);
  if (settled !== undefined) {
    renewIn(kept.settled, key, settled, kept.sizeMax);
    return settled;
  }
  const map = kept.favoured?.has(key) ? kept.favoured : kept.fresh;
  const known = map.get(key);
  const value = known ?? make();
  if (known === undefined) evictFresh(kept);
  renewIn(map, key, value, kept.sizeMax);
  return value;
};

/** Protects a fresh entry from ordinary traffic. A first sign is weak, so it does not get to evict a settled entry. */
export const favourAt = <V>(kept: Kept<V>, key: string): void => {
  const value = kept.fresh.get(key);
  if (value === undefined) return;
  kept.fresh.delete(key);
  kept.favoured ??= new Map();
  renewIn(kept.favoured, key, value, kept.sizeMax);
};

/** Promotes the entry, so that only other promoted entries can evict it. */
export const settleAt = <V>(kept: Kept<V>, key: string): void => {
  const value = kept.fresh.get(key) ?? kept.favoured?.get(key);
  if (value === undefined) return;
  kept.fresh.delete(key);
  kept.favoured?.delete(key);
  renewIn(kept.settled, key, value, kept.sizeMax);
};
