/**
 * Detects slow distributed password guessing, in which each bot tries once or twice. It shows at the server, which within an hour
 * rejects many external hosts and accepts hardly any.
 */

import { F, FLOW, flowHandshake, vectorAt, WINDOW } from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { type Lru, newLru, peek } from '#proto/lru.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { isInternal, isPeerInternal } from '#proto/window.ts';
import type { Contact } from '../habits/contact.ts';
import { addRefusals, type Refusals } from './refusals.ts';

/** The logins that one server rejected within an hour, and the external hosts that connected to that port. */
type Besieged = Refusals & {
  readonly callers: Set<string>;
  sessions: number;
  /** Connections of internal hosts to that port that were small enough to be rejected logins. */
  internalSessions: number;
};

export type Refused = {
  readonly servers: Lru<string, Besieged>;
  /** By port, when a login of an internal host was last rejected, s. */
  readonly internalS: Map<number, number>;
};
export const newRefused = (): Refused => ({ servers: newLru(), internalS: new Map() });

const HOUR_S = 3_600;
export const HERD_LOGINS = 80;
export const HERD_MIN = 30;
const CALLERS_KEPT = 256;
const REFUSED_SHARE_MIN = 0.7;

/** Records an external connection to a server that is rejecting logins. */
export const callLogin = (refused: Refused, { source, target, toPort, endedS }: Contact): void => {
  const besieged = peek(refused.servers, target);
  if (besieged === undefined || besieged.port !== toPort) return;
  if (endedS - besieged.sinceS > HOUR_S) return;
  besieged.sessions += 1;
  if (besieged.callers.size < CALLERS_KEPT) besieged.callers.add(source);
};

/** The largest rejection is that of remote desktop. */
const REJECTION_BYTES_MAX = 8_192;
/** One SSH session counts as up to three failed logins. */
const LOGINS_PER_SESSION_MAX = 3;

/** Takes any TCP flow. A client that fails less than twice a minute has no window, so only its flows show it. */
export const callFromInside = (
  refused: Refused,
  home: HomeNetworks,
  columns: DataView,
  row: number,
  vectors: Float32Array,
): void => {
  // Usually no server rejects logins, and the lookup would build a key for every internal flow.
  if (refused.servers.slots.size === 0 || flowHandshake(columns, row) !== 'complete') return;
  const serverAt = row * FLOW.size + FLOW.offset.destination;
  if (!isInternalAt(home, columns, row * FLOW.size + FLOW.offset.source, serverAt)) return;
  const vector = vectorAt(vectors, row);
  if (vector[F.totlen_fwd_pkts] === 0 || vector[F.totlen_bwd_pkts]! > REJECTION_BYTES_MAX) return;
  const besieged = peek(refused.servers, digitsAt(columns, serverAt));
  if (besieged?.port === FLOW.get.destinationPort(columns, row)) besieged.internalSessions += 1;
};

const { get } = WINDOW;

/** Takes a client's window with rejected logins. */
export const noteInternal = (
  refused: Refused,
  home: HomeNetworks,
  view: DataView,
  row: number,
): void => {
  if (!isInternal(view, row, home)) return;
  refused.internalS.set(get.authPort(view, row), get.lastMs(view, row) / 1000);
};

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
  const besieged = addRefusals(refused.servers, view, row, limits, (first) => ({
    ...{ ...first, callers: new Set<string>(), sessions: 0, internalSessions: 0 },
  }));
  if (besieged === undefined) return undefined;
  const logins = Math.floor(besieged.refused);
  const callers = besieged.callers.size;
  if (logins < HERD_LOGINS || callers < HERD_MIN) return undefined;
  if (logins < REFUSED_SHARE_MIN * besieged.sessions) return undefined;
  // If the busiest client is internal, and the rejected logins may be internal too, they are left to the detectors that name a single source.
  const failsInside =
    (refused.internalS.get(besieged.port) ?? 0) >= besieged.sinceS ||
    LOGINS_PER_SESSION_MAX * besieged.internalSessions >= logins;
  return failsInside && isPeerInternal(view, row, home) ? undefined : { logins, callers };
};
