/** Tables that are safe to index with untrusted text. */

export type LookupTable<T> = { readonly [key: string]: T };

/** Unlike a plain object it inherits nothing, so `constructor` and `toString` are missing like any other unknown key. */
export const lookupTable = <T>(entries: LookupTable<T>): LookupTable<T> =>
  Object.assign(Object.create(null), entries);
