/** Counts events for many keys over a sliding window of capture time. The number of keys is bounded. */
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { makeRoom } from '#proto/make-room.ts';

export type Tally = {
  readonly windowMs: number;
  readonly keysMax: number;
  /** Times of the last EVENTS_MAX events of a key, in the order in which they were added. */
  readonly events: Lru<string, number[]>;
};

/** Counts are capped here, because more events within a window add no information. */
export const EVENTS_MAX = 256;

export const newTally = (windowMs: number, keysMax: number): Tally => ({
  windowMs,
  keysMax,
  events: newLru(),
});

/** Keys whose window has passed are evicted first, then those with the fewest events. */
const worthOf = ({ windowMs }: Tally, events: readonly number[], timeMs: number): number => {
  const quietMs = Math.abs(timeMs - events.at(-1)!);
  return quietMs > windowMs ? -quietMs : events.length;
};

/**
 * Adds an event and returns how many the key has within `windowMs` of it. The others are kept, because a flow counts at its start and
 * arrives at its end, so long and short flows take turns.
 */
export const tally = (counts: Tally, key: string, timeMs: number): number => {
  const events = peek(counts.events, key) ?? [];
  if (events.length === 0) {
    makeRoom(counts.events, key, counts.keysMax, (other) => worthOf(counts, other, timeMs));
  }
  if (events.push(timeMs) > EVENTS_MAX) events.shift();
  touch(counts.events, key, events, counts.keysMax);
  let near = 0;
  for (const at of events) if (Math.abs(timeMs - at) <= counts.windowMs) near += 1;
  return near;
};
