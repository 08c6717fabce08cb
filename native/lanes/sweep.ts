/**
 * Frees slabs that a dead thread has left with a reference count that is too high. A sweep counts
 * the references that really exist: handles in unread records, published or not, and the ledgers of
 * living threads. It lowers the count of a slab when two sweeps in a row find the same generation,
 * the same count, and fewer references than the count says. A slab that somebody still uses never
 * passes both, because its count changes when it is released.
 */
import { laneView } from './lane-memory.ts';
import { arenaTable, feedStarved, HANDLE_INDEX, HANDLE_MARK, type SlabArena } from './slab.ts';
import type { Wakers } from './wakers.ts';

type Suspect = { readonly generation: number; readonly refs: number; readonly found: number };

export type Sweep = {
  /** The thread is dead, so its ledger does not count any more. */
  bury(thread: number): void;
  /**
   * One sweep. Returns how many slabs still look too high. Sweeps should be about a second apart.
   */
  pass(): number;
  /** How many counts have been corrected. */
  readonly repaired: () => number;
};

type Lanes = ReturnType<typeof laneView>;

/**
 * Counts the handles in records that are written and unread. Returns false when the consumer has
 * moved meanwhile, so that the result is not reliable.
 */
const countLane = (lane: Lanes, generations: Int32Array, found: Int32Array): boolean => {
  const from = lane.cursor();
  const to = lane.written();
  const { words } = lane;
  const mask = words.length - 1;
  const seen: number[] = [];
  const first = lane.offsetOf(from);
  const end = first + ((to - from) | 0);
  for (let at = first; at < end; at += 2) {
    const mark = words[at & mask]!;
    if ((mark & ~HANDLE_INDEX) !== HANDLE_MARK) continue;
    const index = mark & HANDLE_INDEX;
    if (index >= found.length) continue;
    if (words[(at + 1) & mask] === Atomics.load(generations, index)) seen.push(index);
  }
  if (((lane.head() - from) | 0) > 0) return false;
  for (const index of seen) found[index]!++;
  return true;
};

const ATTEMPTS = 20;

export const openSweep = (
  arena: SlabArena,
  lanes: () => readonly SharedArrayBuffer[],
  wakers: Wakers,
): Sweep => {
  const table = arenaTable(arena);
  const suspects = new Map<number, Suspect>();
  let repaired = 0;
  /** Copies what each thread holds of these slabs. The whole ledgers have 300,000 words, and a busy system is swept at every heartbeat. */
  const held = (slabs: readonly number[]): Int32Array => {
    const holds = new Int32Array(arena.threads * slabs.length);
    for (let from = 0, at = 0; at < holds.length; from += arena.count) {
      for (const slab of slabs) holds[at++] = table.ledger[from + slab]!;
    }
    return holds;
  };
  /**
   * Counts the references of these slabs. The ledgers are read before and after the lanes, so that a
   * reference that moves from one to the other is not missed.
   */
  const references = (slabs: readonly number[]): Int32Array | undefined => {
    const found = new Int32Array(arena.count);
    const before = held(slabs);
    for (const view of lanes().map(laneView)) {
      let tries = 0;
      while (!countLane(view, table.generations, found)) if (++tries > ATTEMPTS) return undefined;
    }
    const after = held(slabs);
    for (let at = 0; at < before.length; at++) {
      found[slabs[at % slabs.length]!]! += Math.max(before[at]!, after[at]!);
    }
    return found;
  };
  const pass = (): number => {
    const refs = new Int32Array(arena.count);
    for (let k = 0; k < refs.length; k++) refs[k] = Atomics.load(table.refs, k);
    const generations = new Int32Array(table.generations);
    const found = references([...refs.keys()].filter((slab) => refs[slab] !== 0));
    if (found === undefined) return suspects.size + 1;
    let open = 0;
    for (let k = 0; k < arena.count; k++) {
      const now = { generation: generations[k]!, refs: refs[k]!, found: found[k]! };
      if (now.found >= now.refs) {
        suspects.delete(k);
        continue;
      }
      const was = suspects.get(k);
      suspects.set(k, now);
      const same =
        was?.generation === now.generation && was.refs === now.refs && was.found === now.found;
      if (!same || Atomics.load(table.generations, k) !== now.generation) {
        open++;
        continue;
      }
      if (Atomics.compareExchange(table.refs, k, now.refs, now.found) === now.refs) repaired++;
      suspects.delete(k);
    }
    feedStarved(table, wakers);
    return open;
  };
  return {
    bury: (thread) => {
      for (let k = 0; k < arena.count; k++)
        Atomics.store(table.ledger, thread * arena.count + k, 0);
      Atomics.store(table.starved, thread, 0);
    },
    pass,
    repaired: () => repaired,
  };
};
