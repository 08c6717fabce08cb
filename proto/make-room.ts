/**
 * Eviction for a table whose entries are used in turn, as hosts and attacks are every second. With one entry too many, the least
 * recently used one is the next to be needed, its return evicts the one after it, and all of them are lost in every round.
 */
import { holds, type Lru, remove } from './lru.ts';

/** With fewer, established entries are evicted too often. With more, a new one has too little time to establish itself. */
const SAMPLES = 8;

/** A key samples the same slots whenever it returns, so the other slots are left in peace, and a replay gives the same result. */
const seedOf = (key: string): number => {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at += 1)
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return hash;
};

/** The slot that is worth least in a sample. */
const leastOf = <V>(values: readonly V[], seed: number, worthOf: (value: V) => number): number => {
  let hash = seed;
  let least = 0;
  let leastWorth = Number.POSITIVE_INFINITY;
  for (let sample = 0; sample < SAMPLES; sample += 1) {
    hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) + 1;
    const slot = Math.floor(((hash >>> 0) / 2 ** 32) * values.length);
    const worth = worthOf(values[slot]!);
    if (worth >= leastWorth) continue;
    least = slot;
    leastWorth = worth;
  }
  return least;
};

/**
 * Prepares a full table for a key that it does not hold, before `touch` adds that. `worthOf` is negative for an entry that is no longer
 * in use, and the lower the longer that has been so. If the least recently used entry is such a one, `touch` evicts it. Otherwise an
 * entry of little worth is removed here. Returns whether that one was still in use.
 */
export const makeRoom = <V>(
  lru: Lru<string, V>,
  key: string,
  sizeMax: number,
  worthOf: (value: V) => number,
): boolean => {
  const { keys, values, oldest } = lru;
  if (keys.length < sizeMax || holds(lru, key) || worthOf(values[oldest]!) < 0) return false;
  const slot = leastOf(values, seedOf(key), worthOf);
  return worthOf(remove(lru, keys[slot]!)!) >= 0;
};
