/**
 * Memoises `make` for each key, for as long as the key lives. Use it only for results that follow from the key alone; further
 * arguments count only at the first call.
 */
export const oncePer = <K extends WeakKey, Rest extends unknown[], V extends object>(
  make: (key: K, ...rest: Rest) => V,
): ((key: K, ...rest: Rest) => V) => {
  const made = new WeakMap<K, V>();
  return (key, ...rest) => {
    const known = made.get(key);
    if (known !== undefined) return known;
    const fresh = make(key, ...rest);
    made.set(key, fresh);
    return fresh;
  };
};
