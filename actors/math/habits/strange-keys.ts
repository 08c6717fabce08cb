/**
 * Detects C2 over TLS by its handshake. Malware brings an untrusted certificate, contacts its server by IP address, and uses any
 * free port. Each sign has innocent examples, so a host is flagged only if it shows several with one server and keeps returning for
 * short exchanges.
 */
import { CLUE } from '#proto/clues.ts';
import type { Contact } from './contact.ts';
import { type Hosts, isRare } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { isByTheClock, middleOf } from './orders.ts';
import { isService, isTlsPort } from './services.ts';
import { isFresh } from './signs.ts';

/** The newest short connections from one host to one server: their start times, s, and their payload, bytes. */
type Series = { calls: number; readonly atS: number[]; readonly bytes: number[] };

export type StrangeKeys = { readonly series: Kept<Series> };
export const newStrangeKeys = (pairsMax: number): StrangeKeys => ({ series: newKept(pairsMax) });

const SMALL_TALK_BYTES = 16_384;
const KEPT = 24;
const CALLS = { oddAndNameless: 3, odd: 4, nameless: 10, usual: 12, inside: 20 } as const;
const LASTS_S = 30;
/** The minimum duration if the certificate is the only suspicious sign. */
const USUAL_LASTS_S = 600;
/** This share of the sizes must be within 10 % of the median. */
const SAME_SHARE_MIN = 0.8;

export type Strange = {
  readonly calls: number;
  readonly callsMin: number;
  readonly isNameless: boolean;
  readonly isOddPort: boolean;
};

const callsMinOf = (isOddPort: boolean, isNameless: boolean, isInside: boolean): number => {
  if (isInside) return isNameless ? CALLS.inside : Number.POSITIVE_INFINITY;
  if (isOddPort) return isNameless ? CALLS.oddAndNameless : CALLS.odd;
  return isNameless ? CALLS.nameless : CALLS.usual;
};

export const areAlike = (sizes: readonly number[]): boolean => {
  const middle = middleOf(sizes);
  const alike = sizes.filter((size) => Math.abs(size - middle) <= middle / 10);
  return alike.length >= SAME_SHARE_MIN * sizes.length;
};

const forgetOld = (series: Series, contact: Contact): void => {
  const old = series.atS.findLastIndex((atS) => !isFresh(atS, contact)) + 1;
  if (old === 0) return;
  for (const values of [series.atS, series.bytes]) values.splice(0, old);
  series.calls = series.atS.length;
};

/** Returns the signs against the server once there are enough such connections. `isInside` means that both ends are internal. */
export const heedKeys = (
  { series: kept }: StrangeKeys,
  hosts: Hosts,
  contact: Contact,
  isInside: boolean,
): Strange | undefined => {
  const { clues, isBegun, toPort, beganS, upBytes, downBytes } = contact;
  const bytes = upBytes + downBytes;
  if ((clues & CLUE.lone) === 0 || !isBegun || bytes > SMALL_TALK_BYTES) return undefined;
  // Applications connect to internal mail and directory servers in this way.
  if (isInside && isService(toPort)) return undefined;
  const key = `${contact.source}${contact.target}`;
  const series = keptAt(kept, key, () => ({ calls: 0, atS: [], bytes: [] }));
  forgetOld(series, contact);
  series.calls += 1;
  series.atS.push(beganS);
  series.bytes.push(bytes);
  if (series.atS.length > KEPT) for (const values of [series.atS, series.bytes]) values.shift();
  if (series.calls > 1) settleAt(kept, key);
  const [isNameless, isOddPort] = [(clues & CLUE.nameless) !== 0, !isTlsPort(toPort)];
  const callsMin = callsMinOf(isOddPort, isNameless, isInside);
  if (series.calls < callsMin || !isRare(hosts, contact.target, contact.source)) return undefined;
  const lastsS = Math.max(...series.atS) - Math.min(...series.atS);
  const lastsMinS = isOddPort || isNameless ? LASTS_S : USUAL_LASTS_S;
  if (lastsS < lastsMinS || !areAlike(series.bytes)) return undefined;
  // Monitors poll internal servers at exact intervals.
  if (isInside && isByTheClock(series.atS)) return undefined;
  return { calls: series.calls, callsMin, isNameless, isOddPort };
};
