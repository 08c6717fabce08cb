/** Bounded maps that evict their oldest entry. */

/** Removes the oldest entry where there is no room for another one. */
export const makeRoom = <K>(map: Map<K, unknown>, sizeMax: number): void => {
  if (map.size < sizeMax) return;
  const oldest = map.keys().next();
  if (!oldest.done) map.delete(oldest.value);
};

/** Sets an entry and makes it the newest. */
export const renew = <K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void => {
  map.delete(key);
  makeRoom(map, sizeMax);
  map.set(key, value);
};
