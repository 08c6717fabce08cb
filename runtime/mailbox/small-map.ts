/**
 * A map for open questions, of which there is mostly one at a time. V8 allocates a new table whenever a Map loses its only entry,
 * which takes as long as a step. So one entry is kept in fields, and only further ones in a Map.
 */
export class SmallMap<K extends number | string, V extends object> {
  private key: K | undefined;
  /** Undefined while the fields hold no entry. */
  private value: V | undefined;
  private readonly later = new Map<K, V>();

  get(key: K): V | undefined {
    return this.isFirst(key) ? this.value : this.later.get(key);
  }

  set(key: K, value: V): void {
    if (this.isFirst(key) || (this.value === undefined && this.later.size === 0)) {
      this.key = key;
      this.value = value;
    } else this.later.set(key, value);
  }

  delete(key: K): boolean {
    if (!this.isFirst(key)) return this.later.delete(key);
    this.value = undefined;
    return true;
  }

  /** In the order in which their keys were added. */
  *values(): Generator<V> {
    if (this.value !== undefined) yield this.value;
    yield* this.later.values();
  }

  private isFirst(key: K): boolean {
    return this.value !== undefined && key === this.key;
  }
}
