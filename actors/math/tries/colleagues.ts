/**
 * Detects slow password guessing by an internal host. A program with an outdated password retries at most every 15 seconds, while a
 * guesser tries five times a minute or more.
 */
import type { Lru } from '#proto/lru.ts';
import { addRefusals, type Refusals } from './refusals.ts';

/** By address. */
export type Colleagues = Lru<string, Refusals>;

const WITHIN_S = 600;
export const PERSISTENT_LOGINS = 50;

/** Adds the window in `row`, and returns the host's failed logins within ten minutes if they reach the limit. */
export const persist = (
  colleagues: Colleagues,
  view: DataView,
  row: number,
  hostsMax: number,
): number | undefined => {
  const limits = { withinS: WITHIN_S, hostsMax };
  const refused = addRefusals(colleagues, view, row, limits, (first) => first)?.refused ?? 0;
  return refused >= PERSISTENT_LOGINS ? Math.floor(refused) : undefined;
};
