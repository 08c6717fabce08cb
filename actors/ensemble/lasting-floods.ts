/**
 * `math` learns any level of traffic that lasts for ten minutes, and then votes against the rules. That is right for a server that has
 * become busier. For a flood it would end the incident, and with it the rate limit, while the attack goes on.
 */
import { peek } from '#proto/lru.ts';
import { floodKeysOf, type Incidents } from './incidents.ts';
import type { Subject } from './subjects.ts';

/** Traffic that is present at startup is learned within a minute, so an incident of this age has exceeded an earlier baseline. */
const AGE_MIN_MS = 5 * 60_000;
/** After a day, the level counts as normal after all. */
const AGE_MAX_MS = 24 * 3_600_000;
/** A flood counts as continuous if its last sighting is at most this old. */
const PAUSE_MAX_MS = 15_000;

/** Whether this window continues a flood on its target that has been reported for minutes. */
export const continuesFlood = (incidents: Incidents, subject: Subject): boolean => {
  const { kind, target, lastMs } = subject;
  if (kind === 'flow' || target === '') return false;
  return floodKeysOf(incidents, subject).some((key) => {
    const flood = peek(incidents.open, key);
    if (flood === undefined || flood.tellings === 0) return false;
    if (Math.abs(lastMs - flood.lastMs) > PAUSE_MAX_MS) return false;
    const ageMs = lastMs - flood.firstMs;
    return ageMs >= AGE_MIN_MS && ageMs < AGE_MAX_MS;
  });
};
