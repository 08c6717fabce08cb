/**
 * A bounded map that evicts entries that were seen once before those that were seen again. Hardly any of the thousands of hosts that
 * a browser contacts in an hour matters, but one that is contacted every hour does. Thousands of browsers replace all fresh
 * entries within seconds, so an entry that may be the start of an attack can be favoured over the others.
 */
import { evict, holds, type Lru, newLru, peek, remove, sizeOf, touch } from '#proto/lru.ts';

export type Kept<V> = {
  readonly fresh: Lru<string, V>;
  readonly settled: Lru<string, V>;
  /** Missing until the first entry is favoured. */
  favoured?: Lru<string, V>;
  /** The capacity of `settled`, and that of the other two tables together. */
  readonly sizeMax: number;
};

export const newKept = <V>(sizeMax: number): Kept<V> => ({
  fresh: newLru(),
  settled: newLru(),
  sizeMax: Math.ceil(sizeMax / 2),
});

/** The other fresh entries keep the rest of the room, since their first sign may be yet to come. */
const FAVOURED_SHARE = 0.75;

/** Removes and returns an entry that is not settled, where there is no room for another one. */
export const evictFresh = <V>({ fresh, favoured, sizeMax }: Kept<V>): V | undefined => {
  if (sizeOf(fresh) + (favoured === undefined ? 0 : sizeOf(favoured)) < sizeMax) return undefined;
  const isOverShare = favoured !== undefined && sizeOf(favoured) > FAVOURED_SHARE * sizeMax;
  return evict(isOverShare ? favoured : fresh)?.[1];
};

/** Returns the key's entry, creating it if necessary, and marks it as the most recently used. */
export const keptAt = <V>(kept: Kept<V>, key: string, make: () => V): V => {
  const settled = peek(kept.settled, key);
  if (settled !== undefined) {
    touch(kept.settled, key, settled, kept.sizeMax);
    return settled;
  }
  const table = kept.favoured && holds(kept.favoured, key) ? kept.favoured : kept.fresh;
  const known = peek(table, key);
  const value = known ?? make();
  if (known === undefined) evictFresh(kept);
  touch(table, key, value, kept.sizeMax);
  return value;
};

/** Protects a fresh entry from ordinary traffic. A first sign is weak, so it does not get to evict a settled entry. */
export const favourAt = <V>(kept: Kept<V>, key: string): void => {
  const value = remove(kept.fresh, key);
  if (value === undefined) return;
  kept.favoured ??= newLru();
  touch(kept.favoured, key, value, kept.sizeMax);
};

/** Promotes the entry, so that only other promoted entries can evict it. */
export const settleAt = <V>(kept: Kept<V>, key: string): void => {
  const value = remove(kept.fresh, key) ?? (kept.favoured && remove(kept.favoured, key));
  if (value === undefined) return;
  touch(kept.settled, key, value, kept.sizeMax);
};

/**
 * Whether the key has a fresh or settled entry that was seen within `lastsS` before `nowS`. It then counts as seen now, and an older
 * one is removed. One that was saved without a time counts from now.
 */
export const isRenewedAt = <V extends { seenS?: number }>(
  { fresh, settled }: Kept<V>,
  key: string,
  nowS: number,
  lastsS: number,
): boolean => {
  const table = holds(settled, key) ? settled : fresh;
  const known = peek(table, key);
  if (known === undefined) return false;
  const isRecent = nowS - (known.seenS ?? nowS) <= lastsS;
  if (isRecent) known.seenS = nowS;
  else remove(table, key);
  return isRecent;
};
