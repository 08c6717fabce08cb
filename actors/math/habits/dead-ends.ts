/**
 * Malware has a list of C2 addresses, most of them dead, and tries one after the other until one answers. Ordinary programs resolve
 * names, and their servers answer.
 */

import { renew } from '#proto/bounded-map.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, flowHandshake } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { goesOut, type Home } from './home.ts';

/** By host, the external addresses that it failed to reach without a DNS lookup, and when, s. */
export type DeadEnds = Lru<string, Map<string, number>>;

const DEAD_ENDS_MIN = 2;
const KEPT = 8;
const HOUR_S = 3_600;
const { get, size, offset } = FLOW;

const isInVain = (view: DataView, row: number): boolean =>
  get.protocol(view, row) === TCP &&
  (get.doubts(view, row) & (DOUBT.unnamed | DOUBT.shares)) === DOUBT.unnamed &&
  flowHandshake(view, row) === 'syn' &&
  get.payloadBytes(view, row) === 0;

/** Records a connection attempt that was unanswered or refused. */
export const heedDeadEnd = (
  deadEnds: DeadEnds,
  home: Home,
  hostsMax: number,
  view: DataView,
  row: number,
): void => {
  if (!isInVain(view, row) || !goesOut(home, view, row)) return;
  const source = digitsAt(view, row * size + offset.source);
  const tried = peek(deadEnds, source) ?? new Map<string, number>();
  renew(tried, digitsAt(view, row * size + offset.destination), get.firstUs(view, row) / 1e6, KEPT);
  touch(deadEnds, source, tried, hostsMax);
};

const hasTried = (deadEnds: DeadEnds, source: string, isMeant: (atS: number) => boolean): boolean =>
  [...(peek(deadEnds, source)?.values() ?? [])].filter(isMeant).length >= DEAD_ENDS_MIN;

/** Whether the host failed to reach several addresses within an hour. */
export const isSearching = (deadEnds: DeadEnds, source: string, atS: number): boolean =>
  hasTried(deadEnds, source, (at) => Math.abs(atS - at) <= HOUR_S);

/** Whether the failures continued after `metS`. If so, the host has found one of many P2P peers, not its C2 server. */
export const isStillSearching = (deadEnds: DeadEnds, source: string, metS: number): boolean =>
  hasTried(deadEnds, source, (at) => at > metS);
