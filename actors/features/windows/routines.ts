/**
 * Monitors and load balancers try the same services round after round, including those that have been down since before the sensor
 * started. Their later rounds are not a scan, because they discover nothing new. Their first rounds differ from a scan only if they
 * succeed with more hosts on that port than they fail with.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { type Acquaintances, acquaint, areAcquainted, isOneHouse } from './acquaintances.ts';
import { hashOfPort, type Segment } from './segment.ts';
import { mix, pair, pairOfEquals } from './sketch.ts';
import type { Turn } from './turn.ts';

/** A set of four entries fills one cache line. */
const WAYS = 4;
const SETS = 1 << 14;
/**
 * An entry holds a hash of client, server and port, the second of the newest round, the rounds, and that second's attempts. These are
 * 0 after a success.
 */
const E = { print: 0, second: 1, rounds: 2, attempts: 3 } as const;
const ENTRY_WORDS = 4;
const SET_WORDS = WAYS * ENTRY_WORDS;

/** A scanner repeats a probe that got no answer once or twice. */
const ROUNDS_MIN = 4;
/** SNMP pollers and Nagios check every five minutes. */
export const PAUSE_MAX_S = 400;
/** More attempts in one second are a flood and not a health check. */
const ATTEMPTS_MAX = 4;

export type Routines = { readonly words: Uint32Array };

type Known = {
  readonly routines: Routines;
  readonly services: Acquaintances;
  readonly segment: Segment;
};

export const newRoutines = (): Routines => ({ words: new Uint32Array(SETS * SET_WORDS) });

export const forgetRoutines = ({ words }: Routines): void => {
  words.fill(0);
};

const isRoutineAt = (words: Uint32Array, at: number, second: number): boolean =>
  words[at + E.rounds]! >= ROUNDS_MIN && second - words[at + E.second]! <= PAUSE_MAX_S;

/**
 * The sensor was down from `lastSecond` to `second`, and may have missed a round of each routine. Attempts that were not yet a routine
 * are forgotten, because restarts would otherwise add up scans that are hours apart.
 */
export const resumeRoutines = ({ words }: Routines, lastSecond: number, second: number): void => {
  for (let at = 0; at < words.length; at += ENTRY_WORDS) {
    words[at + E.second] = isRoutineAt(words, at, lastSecond) ? second - 1 : 0;
  }
};

/** Like `resumeRoutines`, for a gap in the traffic. It may be short, so other attempts keep their rounds. */
export const bridgeRoutines = ({ words }: Routines, lastSecond: number, second: number): void => {
  for (let at = 0; at < words.length; at += ENTRY_WORDS) {
    if (isRoutineAt(words, at, lastSecond)) words[at + E.second] = second - 1;
  }
};

/**
 * The entry of the lowest rank is evicted. Browsing makes hundreds of successful attempts a second, which must not replace the failed
 * ones between two rounds of a monitor.
 */
const rankOf = (words: Uint32Array, at: number): number =>
  words[at + E.second]! - (words[at + E.attempts] === 0 ? PAUSE_MAX_S : 0);

/** The offset of the entry, or else of the entry that it would evict. */
const placeOf = (words: Uint32Array, print: number): number => {
  const from = Math.imul(print, SET_WORDS) & (words.length - 1);
  let lowest = from;
  for (let at = from; at < from + SET_WORDS; at += ENTRY_WORDS) {
    if ((words[at + E.print]! | 0) === print) return at;
    if (rankOf(words, at) < rankOf(words, lowest)) lowest = at;
  }
  return lowest;
};

const isCurrent = (words: Uint32Array, at: number, print: number, second: number): boolean =>
  (words[at + E.print]! | 0) === print && second - words[at + E.second]! <= PAUSE_MAX_S;

const countAttempt = (words: Uint32Array, at: number, print: number, second: number): void => {
  if (!isCurrent(words, at, print, second)) {
    words[at + E.print] = print;
    words[at + E.second] = words[at + E.rounds] = 0;
  }
  // After the clock has stepped back, the rounds of several seconds would add up to a flood in the newest one.
  if (second < words[at + E.second]! - 1) return;
  if (second > words[at + E.second]!) {
    words[at + E.second] = second;
    words[at + E.rounds] = words[at + E.rounds]! + 1;
    words[at + E.attempts] = 0;
  }
  words[at + E.attempts] = words[at + E.attempts]! + 1;
  if (words[at + E.attempts]! > ATTEMPTS_MAX) words[at + E.rounds] = 0;
};

/** The key of the entry for a client and a port on any server. Its `rounds` word holds the number of exempt new attempts. */
const fleetOf = (client: number, portHash: number): number => pair(client, mix(portHash));
/** One for the attempt that has succeeded, and one for a host that is down. */
const EXCUSED_PER_SERVER = 2;
const EXCUSED_MAX = 256;
/** In place of the hash of a port: this server is counted in its client's fleet. */
const IN_FLEET = mix(2 ** 22);

/** The first request in a TCP connection that was completed or was already open, or the first answer to a datagram. */
const isUse = (p: Segment, turn: Turn): boolean =>
  p.protocol === UDP
    ? turn.answered
    : (turn.asked && turn.isProven && turn.initiatorBytes === p.payloadBytes) ||
      (turn.settled && !turn.again && turn.initiatorBytes > 0);

/** Counts the internal servers that an internal client works with, each once. */
export const noteFleet = (
  { routines, services, segment: p }: Known,
  view: DataView,
  turn: Turn,
): void => {
  if (!isUse(p, turn) || !isOneHouse(p, view)) return;
  const client = turn.fromInitiator ? p.sourceHash : p.destinationHash;
  const portHash = hashOfPort(p.protocol, turn.fromInitiator ? p.destinationPort : p.sourcePort);
  const [ends, member] = [pairOfEquals(p.sourceHash, p.destinationHash), portHash ^ IN_FLEET];
  if (areAcquainted(services, ends, member, p.second)) return;
  acquaint(services, ends, member, p.second);
  const { words } = routines;
  const print = fleetOf(client, portHash);
  const at = placeOf(words, print);
  const excused = isCurrent(words, at, print, p.second) ? words[at + E.rounds]! : 0;
  words[at + E.print] = print;
  words[at + E.second] = p.second;
  words[at + E.rounds] = Math.min(EXCUSED_MAX, excused + EXCUSED_PER_SERVER);
  // A fleet ranks like a failed attempt.
  words[at + E.attempts] = 1;
};

/** `ahead`: the current packet comes from the client. */
const endsOf = (p: Segment, ahead: boolean): number =>
  ahead ? pair(p.sourceHash, p.destinationHash) : pair(p.destinationHash, p.sourceHash);

const portHashOf = (p: Segment, ahead: boolean): number =>
  hashOfPort(p.protocol, ahead ? p.destinationPort : p.sourcePort);

/** Uses up one exempt attempt for the current packet, if any is left. */
const isOfFleet = (words: Uint32Array, p: Segment, view: DataView): boolean => {
  const print = fleetOf(p.sourceHash, hashOfPort(p.protocol, p.destinationPort));
  const at = placeOf(words, print);
  if (!isCurrent(words, at, print, p.second) || words[at + E.rounds] === 0) return false;
  if (!isOneHouse(p, view)) return false;
  words[at + E.rounds] = words[at + E.rounds]! - 1;
  return true;
};

const noteSuccess = (
  { routines: { words }, services, segment: p }: Known,
  ahead: boolean,
): void => {
  const ends = endsOf(p, ahead);
  const portHash = portHashOf(p, ahead);
  // The entry of a known service counts half-open checks, and a real connection must not hide a flood of those.
  if (areAcquainted(services, ends, portHash, p.second)) return;
  const print = pair(ends, portHash);
  const at = placeOf(words, print);
  if (isCurrent(words, at, print, p.second)) words[at + E.attempts] = 0;
};

/**
 * Counts an attempt, and returns whether the current packet or flow opens or fails a routine attempt of its client. Only internal
 * hosts have routines, because an external host that keeps scanning must stay blocked.
 */
export const followRoutine = (known: Known, view: DataView, turn: Turn): boolean => {
  const { services, segment: p } = known;
  const { words } = known.routines;
  const ahead = turn.fromInitiator;
  if (turn.completed || (turn.answered && p.protocol !== TCP)) noteSuccess(known, ahead);
  const isOpening = turn.attempt || turn.refused || turn.withdrawn;
  if (!isOpening && (p.tcpFlags & TCP_FLAG.syn) === 0) return false;
  const clientAt = ahead ? p.sourceAt : p.destinationAt;
  if (!isInternalAt(p.home, view, clientAt, ahead ? p.destinationAt : p.sourceAt)) return false;
  const ends = endsOf(p, ahead);
  const portHash = portHashOf(p, ahead);
  // Most attempts go to a service that has answered before, where failures are exempt anyway. Only half-open checks matter there.
  const isServed = areAcquainted(services, ends, portHash, p.second);
  if (isServed && !turn.withdrawn) return false;
  const print = pair(ends, portHash);
  const at = placeOf(words, print);
  if (turn.attempt || isServed) {
    const isFirst = !isServed && !isCurrent(words, at, print, p.second);
    countAttempt(words, at, print, p.second);
    if (isFirst && isOfFleet(words, p, view)) words[at + E.rounds] = ROUNDS_MIN;
  }
  return isCurrent(words, at, print, p.second) && words[at + E.rounds]! >= ROUNDS_MIN;
};
