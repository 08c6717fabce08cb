/** Counts events for many keys over a sliding window of capture time. The number of keys is bounded, and the oldest is evicted. */
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';

export type Tally = {
  readonly windowMs: number;
  readonly keysMax: number;
  /** Times of the newest events of a key, oldest first, at most EVENTS_MAX. */
  readonly events: Lru<string, number[]>;
};

/** Counts are capped here, because more events within a window add no information. */
export const EVENTS_MAX = 256;

export const newTally = (windowMs: number, keysMax: number): Tally => ({
  windowMs,
  keysMax,
  events: newLru(),
});

/** Adds an event and returns how many the key has within the window that ends with it. */
export const tally = (counts: Tally, key: string, timeMs: number): number => {
  const events = peek(counts.events, key) ?? [];
  let recent = 0;
  for (const at of events) {
    if (Math.abs(timeMs - at) > counts.windowMs) continue;
    events[recent] = at;
    recent += 1;
  }
  events.length = recent;
  events.push(timeMs);
  if (events.length > EVENTS_MAX) events.shift();
  touch(counts.events, key, events, counts.keysMax);
  return events.length;
};
