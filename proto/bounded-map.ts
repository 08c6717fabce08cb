/** Small maps that evict their least recently used entry. Large ones are in lru.ts, which says why. */

/** Up to this size, the holes that deleted entries leave cost about a microsecond. */
const SMALL_MAX = 1_024;

/** Sets an entry and makes it the newest. */
export const renew = <K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void => {
  if (sizeMax > SMALL_MAX) throw new RangeError(`a table of ${sizeMax} entries must be an Lru`);
  map.delete(key);
  const oldest = map.size < sizeMax ? undefined : map.keys().next();
  if (oldest?.done === false) map.delete(oldest.value);
  map.set(key, value);
};
