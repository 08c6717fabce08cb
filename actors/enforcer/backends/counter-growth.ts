/**
 * How much the firewall's counters of addresses have grown between two inspections. nftables loses them when its table is written anew,
 * while ipset keeps them, even over a restart of the agent. So every reading in between is added up. Pure but for its memory.
 */

/** Packets by address. */
export type Counts = ReadonlyMap<string, number>;

type Counters = { readonly hits: Counts; readonly strangers: Counts };

/** `sinceMs` is the time from which `strangers` were counted, Unix ms. */
type Growth = Counters & { readonly sinceMs: number };

/** A counter that is lower than before has begun again at 0. */
const addGrowth = (total: Map<string, number>, before: Counts, now: Counts): void => {
  for (const [key, count] of now) {
    const earlier = before.get(key) ?? 0;
    const packets = count >= earlier ? count - earlier : count;
    if (packets > 0) total.set(key, (total.get(key) ?? 0) + packets);
  }
};

export const counterGrowth = () => {
  let last: Counters | undefined;
  let hits = new Map<string, number>();
  let strangers = new Map<string, number>();
  let sinceMs = 0;

  /** Adds a reading. The first one only sets the starting point, because its packets may be of any age. */
  const note = (counters: Counters, atMs: number): void => {
    if (last === undefined) sinceMs = atMs;
    else {
      addGrowth(hits, last.hits, counters.hits);
      addGrowth(strangers, last.strangers, counters.strangers);
    }
    last = counters;
  };

  return {
    note,
    /** Nothing is counted until the next reading. Hits are kept because they are a total, whereas strangers make a rate. */
    interrupt: (): void => {
      last = undefined;
      strangers = new Map();
    },
    /** Adds a reading, and returns the growth since the last call. */
    take: (counters: Counters, atMs: number): Growth => {
      note(counters, atMs);
      const growth = { hits, strangers, sinceMs };
      [hits, strangers, sinceMs] = [new Map(), new Map(), atMs];
      return growth;
    },
  };
};
