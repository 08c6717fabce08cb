/**
 * Finds slots by hash, with open addressing and linear probing (Knuth, The Art of Computer Programming 3, 6.4). Hashes are stored next
 * to their slots, so a search reads one cache line and only the matching record.
 */

/** Returned when no slot matches. */
export const NONE = -1;

export type SlotIndex<K> = {
  /** The slot of this hash that holds `key`, or NONE. */
  find(hash: number, key: K): number;
  add(hash: number, slot: number): void;
  /** The slot must have been added with this hash. */
  remove(hash: number, slot: number): void;
};

/** For at most `slotsMax` slots at once. A hash has 32 bits, of which the upper ones must be well mixed. */
export const slotIndex = <K>(
  slotsMax: number,
  holds: (slot: number, key: K) => boolean,
): SlotIndex<K> => {
  // Half of the entries at least stay empty, so each search ends soon.
  const bits = Math.ceil(Math.log2(2 * slotsMax));
  /** Each entry is a hash, and a slot plus 1; 0 there is an empty entry. */
  const words = new Int32Array(2 << bits);
  const mask = words.length - 1;
  const homeOf = (hash: number): number => (hash >>> (32 - bits)) * 2;
  const after = (at: number): number => (at + 2) & mask;
  return {
    find: (hash, key) => {
      for (let at = homeOf(hash); words[at + 1] !== 0; at = after(at)) {
        const slot = words[at + 1]! - 1;
        if (words[at] === (hash | 0) && holds(slot, key)) return slot;
      }
      return NONE;
    },
    add: (hash, slot) => {
      let at = homeOf(hash);
      while (words[at + 1] !== 0) at = after(at);
      words[at] = hash;
      words[at + 1] = slot + 1;
    },
    remove: (hash, slot) => {
      let gap = homeOf(hash);
      for (; words[gap + 1] !== slot + 1; gap = after(gap)) {
        if (words[gap + 1] === 0) throw new Error(`slot ${slot} is not in the index`);
      }
      // Shift back the entries whose probe sequence passes through the gap.
      for (let at = after(gap); words[at + 1] !== 0; at = after(at)) {
        if (((at - homeOf(words[at]!)) & mask) < ((at - gap) & mask)) continue;
        words[gap] = words[at]!;
        words[gap + 1] = words[at + 1]!;
        gap = at;
      }
      words[gap + 1] = 0;
    },
  };
};
