/**
 * Detects slow distributed password guessing, in which each bot tries once or twice. It shows at the server, which within an hour
 * rejects many external hosts and accepts hardly any.
 */

import { WINDOW } from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { type Lru, peek } from '#proto/lru.ts';
import { isPeerInternal } from '#proto/window.ts';
import type { Contact } from '../habits/contact.ts';
import { addRefusals, type Refusals } from './refusals.ts';

/** The logins that one server rejected within an hour, and the external hosts that connected to that port. */
type Besieged = Refusals & { readonly callers: Set<string>; sessions: number };

export type Refused = Lru<string, Besieged>;

const HOUR_S = 3_600;
export const HERD_LOGINS = 80;
export const HERD_MIN = 30;
const CALLERS_KEPT = 256;
const REFUSED_SHARE_MIN = 0.7;

/** Records an external connection to a server that is rejecting logins. */
export const callLogin = (refused: Refused, { source, target, toPort, endedS }: Contact): void => {
  const besieged = peek(refused, target);
  if (besieged === undefined || besieged.port !== toPort) return;
  if (endedS - besieged.sinceS > HOUR_S) return;
  besieged.sessions += 1;
  if (besieged.callers.size < CALLERS_KEPT) besieged.callers.add(source);
};

const { get } = WINDOW;

export type Herd = { readonly logins: number; readonly callers: number };

/** Adds the server window in `row`, and returns the counts for the hour if they indicate distributed guessing. */
export const besiege = (
  refused: Refused,
  home: HomeNetworks,
  view: DataView,
  row: number,
  hostsMax: number,
): Herd | undefined => {
  if (get.datagramLogins(view, row) === 1) return undefined;
  const limits = { withinS: HOUR_S, hostsMax };
  const besieged = addRefusals(refused, view, row, limits, (first) => ({
    ...{ ...first, callers: new Set<string>(), sessions: 0 },
  }));
  if (besieged === undefined) return undefined;
  const logins = Math.floor(besieged.refused);
  const callers = besieged.callers.size;
  if (logins < HERD_LOGINS || callers < HERD_MIN) return undefined;
  if (logins < REFUSED_SHARE_MIN * besieged.sessions) return undefined;
  // If the busiest client is internal, it is left to the detectors that name a single source.
  return isPeerInternal(view, row, home) ? undefined : { logins, callers };
};
