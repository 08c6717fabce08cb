/**
 * Detects password guessing that is too slow for a window of one minute: an external host tries every few seconds or minutes, for
 * hours. A program with an outdated password fails as regularly, but mostly at mail and web servers, which are therefore excluded.
 */

import { WINDOW } from '#proto/flow-batch.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { FORGETFUL_PORTS } from '#proto/service-ports.ts';
import type { Contact } from './contact.ts';
import { type Home, isHome } from './home.ts';

/** Logins of one address that were refused within an hour, up to the newest window. */
type Refused = { readonly sinceS: number; logins: number; lastS: number; port: number };

export type Guesses = Lru<string, Refused>;

const HOUR_S = 3_600;
const MINUTE_S = 60;
export const SLOW_GUESSES = 15;

const { get, address, size, offset } = WINDOW;

/** Adds the failed logins of a source window. */
export const addGuesses = (
  guesses: Guesses,
  home: Home,
  view: DataView,
  row: number,
  hostsMax: number,
): void => {
  const minute = get.authSessions(view, row);
  if (minute === 0 || get.spanMs(view, row) !== 1_000 * MINUTE_S) return;
  const port = get.authPort(view, row);
  if (FORGETFUL_PORTS.has(port) || isHome(home, address.address(view, row))) return;
  const key = digitsAt(view, row * size + offset.address);
  const atS = get.lastMs(view, row) / 1000;
  const known = peek(guesses, key);
  const isRecent = known !== undefined && atS >= known.sinceS && atS - known.sinceS <= HOUR_S;
  const refused = isRecent ? known : { sinceS: atS, logins: 0, lastS: atS, port };
  // Windows overlap, so a window's logins are weighted by the fraction of a minute since the previous window.
  const passedS = Math.min(MINUTE_S, Math.max(0, atS - refused.lastS));
  refused.logins += (minute * passedS) / MINUTE_S;
  // The count outlasts a restart, after which the source may repeat windows.
  refused.lastS = Math.max(refused.lastS, atS);
  refused.port = port;
  touch(guesses, key, refused, hostsMax);
};

/** Returns the external initiator's number of failed logins within an hour, if it reaches the limit. */
export const guessesOf = (guesses: Guesses, contact: Contact): number | undefined => {
  const refused = peek(guesses, contact.source);
  if (refused === undefined || refused.logins < SLOW_GUESSES) return undefined;
  const isOne = refused.port === contact.toPort && contact.endedS - refused.sinceS <= HOUR_S;
  return isOne ? Math.floor(refused.logins) : undefined;
};
