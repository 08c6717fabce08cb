/** Counts the rejected logins of an address on one port, as client or as server, over a longer time than any window. */

import { WINDOW } from '#proto/flow-batch.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { FORGETFUL_PORTS } from '#proto/service-ports.ts';

export type Refusals = {
  /** The times of the first and the latest counted window. */
  readonly sinceS: number;
  lastS: number;
  refused: number;
  readonly port: number;
};

const MINUTE_S = 60;
const { get, size, offset } = WINDOW;

/** Windows overlap, so a window's logins are weighted by the fraction of a minute since the previous window. */
const newSince = (view: DataView, row: number, lastS: number): number => {
  const passedS = Math.min(MINUTE_S, Math.max(0, get.lastMs(view, row) / 1000 - lastS));
  return (get.authSessions(view, row) * passedS) / MINUTE_S;
};

/**
 * Adds the window in `row` to the count for its address. `begin` starts a new count if the port changes or `withinS` has passed.
 * Returns undefined for FORGETFUL_PORTS, and for windows shorter than a minute, which would count logins twice.
 */
export const addRefusals = <R extends Refusals>(
  known: Lru<string, R>,
  view: DataView,
  row: number,
  { withinS, hostsMax }: { readonly withinS: number; readonly hostsMax: number },
  begin: (first: Refusals) => R,
): R | undefined => {
  const port = get.authPort(view, row);
  if (get.spanMs(view, row) !== 1_000 * MINUTE_S || FORGETFUL_PORTS.has(port)) return undefined;
  const key = digitsAt(view, row * size + offset.address);
  const atS = get.lastMs(view, row) / 1000;
  const before = peek(known, key);
  const goesOn = before?.port === port && Math.abs(atS - before.sinceS) <= withinS;
  const refusals = goesOn ? before : begin({ sinceS: atS, lastS: atS, refused: 0, port });
  touch(known, key, refusals, hostsMax);
  refusals.refused += newSince(view, row, refusals.lastS);
  refusals.lastS = atS;
  return refusals;
};
