/** Counts events for many keys over a sliding window of capture time. The number of keys is bounded. */
import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { peek } from '#proto/lru.ts';

export type Tally = {
  readonly windowMs: number;
  readonly keysMax: number;
  /** Times of the last EVENTS_MAX events of a key, in the order in which they were added. */
  readonly events: CrowdedLru<number[]>;
};

/** Counts are capped here, because more events within a window add no information. */
export const EVENTS_MAX = 256;

export const newTally = (windowMs: number, keysMax: number): Tally => ({
  windowMs,
  keysMax,
  events: newCrowdedLru(),
});

/**
 * Adds an event and returns how many the key has within `windowMs` of it. The others are kept, because a flow counts at its start and
 * arrives at its end, so long and short flows take turns.
 */
export const tally = (counts: Tally, key: string, timeMs: number): number => {
  const events = peek(counts.events, key) ?? [];
  if (events.push(timeMs) > EVENTS_MAX) events.shift();
  const isNear = (at: number): boolean => Math.abs(timeMs - at) <= counts.windowMs;
  admit(counts.events, key, events, counts.keysMax, (others) => isNear(others.at(-1)!));
  let near = 0;
  for (const at of events) if (isNear(at)) near += 1;
  return near;
};
