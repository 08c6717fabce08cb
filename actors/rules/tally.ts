/** Counts events for many keys over a sliding window of capture time. The number of keys is bounded. */
import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { peek } from '#proto/lru.ts';

/** The times of a key's last EVENTS_MAX events, in the order in which they were added and in ascending order. */
type Events = { readonly added: number[]; readonly sorted: number[] };

export type Tally = {
  readonly windowMs: number;
  readonly keysMax: number;
  readonly events: CrowdedLru<Events>;
};

/** Counts are capped here, because more events within a window add no information. */
export const EVENTS_MAX = 256;

export const newTally = (windowMs: number, keysMax: number): Tally => ({
  windowMs,
  keysMax,
  events: newCrowdedLru(),
});

const insert = (sorted: number[], timeMs: number): void => {
  let at = sorted.length;
  for (; at > 0 && sorted[at - 1]! > timeMs; at -= 1) sorted[at] = sorted[at - 1]!;
  sorted[at] = timeMs;
};

const add = ({ added, sorted }: Events, timeMs: number): void => {
  if (added.push(timeMs) > EVENTS_MAX) sorted.splice(sorted.indexOf(added.shift()!), 1);
  insert(sorted, timeMs);
};

/**
 * Adds an event and returns the key's count in the fullest window that contains it. The others are kept, because a flow counts at its start and
 * arrives at its end, so long and short flows take turns.
 */
export const tally = (counts: Tally, key: string, timeMs: number): number => {
  const { windowMs, keysMax } = counts;
  const events = peek(counts.events, key) ?? { added: [], sorted: [] };
  add(events, timeMs);
  const isNear = (at: number): boolean => Math.abs(timeMs - at) <= windowMs;
  admit(counts.events, key, events, keysMax, ({ added }) => isNear(added.at(-1)!));
  const { sorted } = events;
  let most = 0;
  for (let last = 0; last < sorted.length; last += 1) {
    if (isNear(sorted[last]!) && sorted[last]! - sorted[last - most]! <= windowMs) most += 1;
  }
  return most;
};
