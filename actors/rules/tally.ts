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

const mostWithin = (windowMs: number, timesMs: readonly number[]): number => {
  const sorted = new Float64Array(timesMs).sort();
  let most = 0;
  for (let last = 0; last < sorted.length; last += 1) {
    if (sorted[last]! - sorted[last - most]! <= windowMs) most += 1;
  }
  return most;
};

/**
 * Adds an event and returns the key's count in the fullest window that contains it. The others are kept, because a flow counts at its start and
 * arrives at its end, so long and short flows take turns.
 */
export const tally = (counts: Tally, key: string, timeMs: number): number => {
  const events = peek(counts.events, key) ?? [];
  if (events.push(timeMs) > EVENTS_MAX) events.shift();
  const isNear = (at: number): boolean => Math.abs(timeMs - at) <= counts.windowMs;
  admit(counts.events, key, events, counts.keysMax, (others) => isNear(others.at(-1)!));
  let near = 0;
  let firstMs = timeMs;
  let lastMs = timeMs;
  for (const at of events) {
    if (!isNear(at)) continue;
    near += 1;
    if (at < firstMs) firstMs = at;
    if (at > lastMs) lastMs = at;
  }
  if (lastMs - firstMs <= counts.windowMs) return near;
  return mostWithin(counts.windowMs, events.filter(isNear));
};
