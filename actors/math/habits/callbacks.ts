/**
 * Detects beaconing. Malware polls its C2 server with short conversations of the same size, at intervals that vary only by its
 * jitter (RITA, by Active Countermeasures, measures the same). Many programs poll their vendors like that, so four more conditions
 * must hold. Hardly any other local host contacts that address. The host polls few addresses this regularly, unlike a monitor. The
 * interval is at most 90 seconds, at which ordinary programs keep a connection open, or the polling began after the host had been
 * known for an hour. And all messages are small.
 */

import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { LATE_MAX_S } from '#proto/late-flows.ts';
import { peek, sizeOf } from '#proto/lru.ts';
import { isWithin, watchedAt } from './clock.ts';
import { type Contact, isCoded, isOpen } from './contact.ts';
import { type Host, type Hosts, isRare, suspect } from './hosts.ts';
import { evictFresh, favourAt, type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** The most recent connections (calls) from one host to one address and port. */
export type Series = {
  readonly sinceS: number;
  /** How long the host had been watched before, s. */
  readonly knownForS?: number;
  /** How long before the series began a single call would still have been remembered, s. */
  readonly rememberedS?: number;
  /** The start time of each call, s, and its payload in each direction, bytes. */
  readonly atS: number[];
  readonly upBytes: number[];
  readonly downBytes: number[];
  fromPort: number;
  /** Taken from the newest call whose first payload was seen. Captures lose some payloads, and logs omit some. */
  isOrdinary?: boolean;
  /** The number of connections that began clearly between two calls. It decays with each further call. */
  between?: number;
  /** The newest call was too large for a beacon, or went to a popular server. */
  isHarmless?: boolean;
  /** The call at which `isPartOfPolling` last held, s. That searches all series, so its answer stands while this call is kept. */
  polledS?: number;
  /** The calls have been moved for a clock that was set back. */
  isMoved?: boolean;
};

export type Callbacks = {
  readonly series: Kept<Series>;
  /** Watched time of the newest single call that was evicted and may have been a beacon, s. */
  forgottenS?: number;
};
export const newCallbacks = (pairsMax: number): Callbacks => ({ series: newKept(pairsMax) });

const CALLS_KEPT = 48;
/** Connections that begin within this time count as one call, because some clients open several at once. */
const SAME_CALL_S = 1;
/** A connection at this distance from a call is neither part of it nor the next call at an interval of about a second. */
const BETWEEN_S = { min: 0.2, max: 0.65 } as const;
const BETWEEN_KEPT_SHARE = 0.95;
const BETWEEN_MAX = 1.5;
/** The numbers of calls at which a series counts as regular, makes its host suspect, and is flagged. */
const HABIT_CALLS = 6;
const SUSPECT_CALLS = 12;
const ACCUSED_CALLS = 20;
/** Fewer calls suffice if the server has an untrusted certificate or is contacted by IP address. */
const STRANGER_CALLS = 8;
/** Fewer calls also suffice if the requests carry only encoded cookies. */
const CODED_CALLS = 12;
/** The median absolute deviation relative to the median. It is 0.25 for a jitter of 50 %, and 0.7 for random arrivals. */
export const GAP_SPREAD_MAX = 0.3;
/** Calls to a service with two addresses alternate irregularly, so half of the gaps at each address are far from the median. */
const FAR_SHARE = 0.6;
const FAR_GAPS_MAX = 0.2;
export const SIZE_SPREAD_MAX = 0.15;
const SMALL_TALK_BYTES = 16_384;
/** A host counts as a monitor if it polls this many addresses at least every five minutes. */
const POLLS_MIN = 4;
const POLL_GAP_S = 300;
const POLLS_MAX = 16;
const POLLS_FOR_S = 3_600;
const OFTEN_S = 90;
const SETTLED_S = 3_600;

const medianOf = (values: readonly number[]): number => {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
};

type Spread = { readonly median: number; readonly share: number };

const spreadOf = (values: readonly number[]): Spread => {
  const median = medianOf(values);
  const far = medianOf(values.map((value) => Math.abs(value - median)));
  return { median, share: far / Math.max(median, 1e-9) };
};

/**
 * After the clock was set back, new calls would fall between the known ones, and a program would seem to poll twice as often. The known
 * calls are moved so that the step becomes one long gap, as a step ahead does. That is done only once, because two logs with different
 * clocks step back at every turn, and so many gaps would hide a beacon.
 */
const followStepBack = (series: Series, { beganS, endedS, isInOrder }: Contact): void => {
  const { atS, isMoved } = series;
  const newestS = atS.at(-1) ?? endedS;
  if (isMoved === true || !isInOrder || newestS - endedS <= LATE_MAX_S) return;
  series.isMoved = true;
  for (const [i, known] of atS.entries()) atS[i] = known - 2 * (newestS - beganS);
};

/** Returns false if the contact is part of a known call. */
const add = (series: Series, contact: Contact): boolean => {
  const { beganS, upBytes, downBytes, fromPort, protocol } = contact;
  // Datagrams between the same two ports are one conversation, however long its pauses.
  const goesOn = protocol === 17 && fromPort === series.fromPort;
  series.fromPort = fromPort;
  if (goesOn || !contact.isBegun) return false;
  let offS = Number.POSITIVE_INFINITY;
  for (const known of series.atS) offS = Math.min(offS, Math.abs(known - beganS));
  if (offS > BETWEEN_S.min && offS < BETWEEN_S.max) series.between = (series.between ?? 0) + 1;
  if (offS < SAME_CALL_S) return false;
  // A known call that is read again is no sign of a step.
  followStepBack(series, contact);
  if (series.between !== undefined) series.between *= BETWEEN_KEPT_SHARE;
  // Flows arrive when they end, so they may not be in order of their start times.
  let at = series.atS.length;
  while (at > 0 && series.atS[at - 1]! > beganS) at -= 1;
  series.atS.splice(at, 0, beganS);
  series.upBytes.splice(at, 0, upBytes);
  series.downBytes.splice(at, 0, downBytes);
  if (series.atS.length > CALLS_KEPT) {
    for (const values of [series.atS, series.upBytes, series.downBytes]) values.shift();
  }
  return true;
};

export type Regular = {
  readonly calls: number;
  /** The number of calls that was required. */
  readonly callsMin: number;
  readonly gapS: number;
  readonly gapSpread: number;
  readonly sizeSpread: number;
};

/** The median and spread of the gaps between sorted calls; undefined unless most gaps are about equal. */
export const rhythmOf = ({ atS }: Pick<Series, 'atS'>): Spread | undefined => {
  if (atS.length < HABIT_CALLS) return undefined;
  const gaps = atS.slice(1).map((at, i) => at - atS[i]!);
  const spread = spreadOf(gaps);
  const far = gaps.filter((gap) => Math.abs(gap - spread.median) > FAR_SHARE * spread.median);
  const isRhythm = spread.share <= GAP_SPREAD_MAX && far.length <= FAR_GAPS_MAX * gaps.length;
  return isRhythm ? spread : undefined;
};

/** Among this many calls, random arrivals would include a very long or a very short gap. */
const HIDDEN_CALLS = 40;
const HIDDEN_SPREAD_MAX = 0.5;
const HIDDEN_SIZE_SPREAD_MAX = 0.02;
const SHORTEST = 1 / 10;
const LONGEST = 3;

/** Detects gaps that are drawn at random between two bounds. Gaps that people or events cause have no bounds. */
const hiddenRhythmOf = ({ atS }: Series): Spread | undefined => {
  if (atS.length < HIDDEN_CALLS) return undefined;
  const gaps = atS.slice(1).map((at, i) => at - atS[i]!);
  const spread = spreadOf(gaps);
  const isBounded = gaps.every(
    (gap) => gap >= SHORTEST * spread.median && gap <= LONGEST * spread.median,
  );
  return isBounded && spread.share <= HIDDEN_SPREAD_MAX ? spread : undefined;
};

/** Programs vary their timers by about a tenth either way, so that their installations do not all call at once. */
const TIMER_SPREAD_MAX = 0.1;

const isSameSize = (some: readonly number[], others: readonly number[], share: number): boolean =>
  Math.abs(medianOf(some) - medianOf(others)) <= share * medianOf(some);

const hasSameSizes = (one: Series, other: Series, share: number): boolean =>
  isSameSize(one.upBytes, other.upBytes, share) &&
  isSameSize(one.downBytes, other.downBytes, share);

/**
 * Whether the series and the host's equal calls to other addresses follow one timer. A program that polls a name with several
 * addresses reaches each after a random number of intervals. No such gap is short, and sooner or later forty in a row are not long
 * either, so they look as if they were drawn between two bounds.
 */
const isPartOfPolling = (
  { settled }: Kept<Series>,
  series: Series,
  { source, target, toPort }: Contact,
): boolean => {
  const [port, portAt] = [String(toPort), source.length + target.length];
  const alike = settled.values.filter((other, slot) => {
    const key = settled.keys[slot]!;
    if (!key.startsWith(source) || key.slice(portAt) !== port) return false;
    return hasSameSizes(series, other, HIDDEN_SIZE_SPREAD_MAX);
  });
  // Each series keeps only its newest calls, so older ones would have holes between them.
  const atS = alike.flatMap((one) => one.atS).sort((a, b) => a - b);
  const rhythm = rhythmOf({ atS: atS.slice(-CALLS_KEPT) });
  return rhythm !== undefined && rhythm.share <= TIMER_SPREAD_MAX;
};

/**
 * Connections within a second count as one call, which gives any steady stream of them a rhythm of little more than a second. A table
 * in whole seconds cannot show the connections between the calls.
 */
const isStream = ({ between = 0, atS }: Series, gapS: number, { isInOrder }: Contact): boolean =>
  gapS < 3 * SAME_CALL_S && (between > BETWEEN_MAX || (!isInOrder && atS.every(Number.isInteger)));

/** The spread of the message sizes; undefined unless the messages are small and nearly constant. */
const smallTalkOf = ({ upBytes, downBytes }: Series): number | undefined => {
  const [up, down] = [spreadOf(upBytes), spreadOf(downBytes)];
  const spread = Math.max(up.share, down.share);
  const isSmall = up.median + down.median <= SMALL_TALK_BYTES;
  return isSmall && spread <= SIZE_SPREAD_MAX ? spread : undefined;
};

/** A late call is judged as of when it was due, because a pause of the host or of the sensor has interrupted the other polls too. */
const isMonitor = (
  { polls }: Host,
  key: string,
  series: Series,
  gapS: number,
  atS: number,
): boolean => {
  if (gapS <= POLL_GAP_S) renew(polls, key, atS, POLLS_MAX);
  const dueS = Math.min(atS, series.atS.at(-2)! + gapS);
  const lately = [...polls.values()].filter((at) => dueS - at <= POLLS_FOR_S);
  return lately.length >= POLLS_MIN;
};

/** Beacons add jitter, while programs that poll for news, mail or files keep an exact interval. */
const CLOCK_SPREAD_MAX = 0.03;
/** Legitimate programs do not open a new connection for each poll at shorter intervals than this. */
const NEWS_GAP_MIN_S = 20;
const SSH = 22;
const isSsh = ({ doubts }: Pick<Contact, 'doubts'>): boolean => (doubts & DOUBT.shell) !== 0;
const UNVOUCHED = CLUE.lone | CLUE.nameless;
const ODD_PLACE = DOUBT.anybodys | DOUBT.dropPlace | DOUBT.knowsItself;

/**
 * Whether the contact looks legitimate: TLS with a server name and an ordinary certificate, readable HTTP from a client that
 * identifies itself, or SSH on port 22, as from a build server that polls a repository.
 */
const isOrdinary = ({ clues, doubts, context, toPort }: Contact): boolean =>
  ((clues & (CLUE.hello | UNVOUCHED)) === CLUE.hello ||
    isOpen({ doubts }) ||
    (toPort === SSH && isSsh({ doubts }))) &&
  (doubts & ODD_PLACE) === 0 &&
  (context & (CONTEXT.cheap | CONTEXT.searched)) === 0;

const seriesAt = (
  callbacks: Callbacks,
  { clock }: Hosts,
  host: Host,
  key: string,
  { beganS }: Contact,
): Series =>
  keptAt(callbacks.series, key, () => {
    const { series: kept, forgottenS = 0 } = callbacks;
    const evicted = evictFresh(kept);
    if (evicted && evicted.isHarmless !== true)
      callbacks.forgottenS = Math.max(forgottenS, watchedAt(clock, evicted.sinceS));
    const watchedS = watchedAt(clock, beganS);
    return {
      ...{ sinceS: beganS, fromPort: -1, atS: [], upBytes: [], downBytes: [] },
      knownForS: watchedS - host.sinceS - (host.awayS ?? 0),
      rememberedS: watchedS - forgottenS,
    };
  });

/** Keeps browsing from evicting possible beacons. All calls of a host that may be reported matter, since it may be a monitor. */
const retain = (
  kept: Kept<Series>,
  key: string,
  series: Series,
  { beaconS }: Host,
  contact: Contact,
): void => {
  const matters =
    series.isHarmless !== true ||
    (beaconS !== undefined && isWithin(POLLS_FOR_S, beaconS, contact));
  if (series.atS.length > 1 && (matters || sizeOf(kept.settled) < kept.sizeMax))
    settleAt(kept, key);
  else if (matters) favourAt(kept, key);
};

const ROUTINES_MAX = 32;

/** Calls to popular servers are excused anyway, so they are kept only while there is room, in case the server becomes rare. */
const noteRoutine = (host: Host, key: string, rare: boolean): void => {
  host.routines ??= new Map();
  const { routines } = host;
  if (routines.size >= ROUTINES_MAX && !routines.has(key)) {
    const popular = routines.keys().find((one) => routines.get(one) === false);
    if (popular !== undefined) routines.delete(popular);
    else if (!rare) return;
  }
  renew(routines, key, rare, ROUTINES_MAX);
};

/** Polling is new if the host had been watched for so long that an earlier call would have been seen and remembered. */
const isNewAt = (host: Host, key: string, series: Series, gapS: number): boolean => {
  const { knownForS = series.sinceS - host.sinceS, rememberedS = knownForS } = series;
  const isLate = knownForS >= Math.max(SETTLED_S, 2 * gapS) && rememberedS >= 2 * gapS;
  return isLate && host.routines?.has(key) !== true;
};

/** Whether the same calls were a routine of another address and ended there before they began here, as when DHCP moves a machine. */
const isHandedOver = (
  { settled }: Kept<Series>,
  { audiences, known }: Hosts,
  series: Series,
  gapS: number,
  { target, toPort }: Contact,
): boolean =>
  (peek(audiences, target) ?? []).some((source) => {
    const key = `${source}${target}${toPort}`;
    const earlier = peek(settled, key);
    if (earlier === undefined || peek(known, source)?.routines?.has(key) !== true) return false;
    if (earlier.atS.at(-1)! >= series.sinceS) return false;
    const earlierGapS = (rhythmOf(earlier) ?? hiddenRhythmOf(earlier))?.median ?? 0;
    return (
      Math.abs(earlierGapS - gapS) <= GAP_SPREAD_MAX * gapS &&
      hasSameSizes(series, earlier, SIZE_SPREAD_MAX)
    );
  });

/** Adds the contact to its series. Returns the series' statistics if it looks like beaconing and no exemption applies. */
export const listen = (
  callbacks: Callbacks,
  hosts: Hosts,
  host: Host,
  contact: Contact,
): Regular | undefined => {
  const isMakers = (contact.context & CONTEXT.maker) !== 0 && (contact.clues & CLUE.lone) === 0;
  if (isMakers) return undefined;
  const key = `${contact.source}${contact.target}${contact.toPort}`;
  const series = seriesAt(callbacks, hosts, host, key, contact);
  if (contact.clues !== 0 || isSsh(contact)) series.isOrdinary = isOrdinary(contact);
  const rare = isRare(hosts, contact.target, contact.source);
  if (!add(series, contact)) return undefined;
  series.isHarmless = !rare || contact.upBytes + contact.downBytes > SMALL_TALK_BYTES;
  retain(callbacks.series, key, series, host, contact);
  const plain = rhythmOf(series);
  const rhythm = plain ?? hiddenRhythmOf(series);
  if (rhythm === undefined) return undefined;
  settleAt(callbacks.series, key);
  const { median: gapS, share: gapSpread } = rhythm;
  const isExcused = isMonitor(host, key, series, gapS, contact.beganS) || !rare;
  const isNew =
    isNewAt(host, key, series, gapS) &&
    !(rare && isHandedOver(callbacks.series, hosts, series, gapS, contact));
  if (!isNew) noteRoutine(host, key, rare);
  if (isExcused || !(gapS <= OFTEN_S || isNew)) return undefined;
  const isForNews = gapS >= NEWS_GAP_MIN_S && gapSpread <= CLOCK_SPREAD_MAX;
  if (!isNew && isForNews && series.isOrdinary === true) return undefined;
  const sizeSpread = smallTalkOf(series);
  if (sizeSpread === undefined) return undefined;
  if (plain === undefined && sizeSpread > HIDDEN_SIZE_SPREAD_MAX) return undefined;
  const isStranger = (contact.clues & (CLUE.lone | CLUE.numbered)) !== 0;
  if (!isStranger && isStream(series, gapS, contact)) return undefined;
  if (!isStranger && plain === undefined) {
    if (series.polledS !== undefined && series.polledS >= series.atS[0]!) return undefined;
    if (isPartOfPolling(callbacks.series, series, contact)) {
      series.polledS = contact.beganS;
      return undefined;
    }
  }
  host.beaconS = contact.beganS;
  const calls = series.atS.length;
  if (calls >= SUSPECT_CALLS) suspect(host, 'callbacks', series.sinceS);
  const usualMin = isCoded(contact) ? CODED_CALLS : ACCUSED_CALLS;
  const callsMin = plain === undefined ? HIDDEN_CALLS : isStranger ? STRANGER_CALLS : usualMin;
  return calls >= callsMin ? { calls, callsMin, gapS, gapSpread, sizeSpread } : undefined;
};
