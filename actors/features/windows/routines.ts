/**
 * Monitors and load balancers try the same services round after round, including those that have been down since before the sensor
 * started. Their later rounds are no scan, because they find out nothing new. Their first ones can be told from a scan only where they
 * work with more hosts on that port than they miss.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
import { type Acquaintances, acquaint, areAcquainted } from './acquaintances.ts';
import { hashOfPort, type Segment } from './segment.ts';
import { mix, pair, pairOfEquals } from './sketch.ts';
import type { Turn } from './turn.ts';

/** A set of four entries is one line of the cache. The entry that was tried longest ago gives way. */
const WAYS = 4;
const SETS = 1 << 14;
/** The words of an entry: a client, a server and a port; the second of the newest round; the rounds; the attempts in that second. */
const E = { print: 0, second: 1, rounds: 2, attempts: 3 } as const;
const ENTRY_WORDS = 4;
const SET_WORDS = WAYS * ENTRY_WORDS;

const UDP = 17;

/** A scanner repeats a probe that got no answer once or twice. */
const ROUNDS_MIN = 4;
/** SNMP pollers and Nagios check every five minutes. */
const PAUSE_MAX_S = 400;
/** More in one second are a flood, and no check. */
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

/**
 * The sensor was away from `lastSecond` to `second`, and may have missed a round of each routine. Attempts that were no routine yet are
 * forgotten, or restarts would add up scans that are hours apart.
 */
export const resumeRoutines = ({ words }: Routines, lastSecond: number, second: number): void => {
  for (let at = 0; at < words.length; at += ENTRY_WORDS) {
    const isKept =
      words[at + E.rounds]! >= ROUNDS_MIN && lastSecond - words[at + E.second]! <= PAUSE_MAX_S;
    words[at + E.second] = isKept ? second - 1 : 0;
  }
};

/** Where the entry is, or else the one that would give way to it. */
const placeOf = (words: Uint32Array, print: number): number => {
  const from = (print & (SETS - 1)) * SET_WORDS;
  let oldest = from;
  for (let at = from; at < from + SET_WORDS; at += ENTRY_WORDS) {
    if ((words[at + E.print]! | 0) === print) return at;
    if (words[at + E.second]! < words[oldest + E.second]!) oldest = at;
  }
  return oldest;
};

const isCurrent = (words: Uint32Array, at: number, print: number, second: number): boolean =>
  (words[at + E.print]! | 0) === print && second - words[at + E.second]! <= PAUSE_MAX_S;

const countAttempt = (words: Uint32Array, at: number, print: number, second: number): void => {
  if (!isCurrent(words, at, print, second)) {
    words[at + E.print] = print;
    words[at + E.second] = words[at + E.rounds] = 0;
  }
  if (second > words[at + E.second]!) {
    words[at + E.second] = second;
    words[at + E.rounds] = words[at + E.rounds]! + 1;
    words[at + E.attempts] = 0;
  }
  words[at + E.attempts] = words[at + E.attempts]! + 1;
  if (words[at + E.attempts]! > ATTEMPTS_MAX) words[at + E.rounds] = 0;
};

/** An entry for a client and a port, whatever the server, has in place of rounds how many new attempts there are excused. */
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
  if (!isUse(p, turn) || !isPrivateAt(view, p.sourceAt) || !isPrivateAt(view, p.destinationAt))
    return;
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
};

/** Takes one of the excused attempts for the packet in hand, if any is left. */
const isOfFleet = (words: Uint32Array, p: Segment, view: DataView): boolean => {
  const print = fleetOf(p.sourceHash, hashOfPort(p.protocol, p.destinationPort));
  const at = placeOf(words, print);
  if (!isCurrent(words, at, print, p.second) || words[at + E.rounds] === 0) return false;
  if (!isPrivateAt(view, p.destinationAt)) return false;
  words[at + E.rounds] = words[at + E.rounds]! - 1;
  return true;
};

/**
 * Counts an attempt, and says whether the packet or flow in hand opens or fails one that its client makes as a routine. Only private
 * addresses have routines: a stranger who keeps scanning must stay blocked.
 */
export const followRoutine = (
  { routines: { words }, services, segment: p }: Known,
  view: DataView,
  turn: Turn,
): boolean => {
  const isOpening = turn.attempt || turn.refused || turn.withdrawn;
  if (!isOpening && (p.tcpFlags & TCP_FLAG.syn) === 0) return false;
  const ahead = turn.fromInitiator;
  if (!isPrivateAt(view, ahead ? p.sourceAt : p.destinationAt)) return false;
  const ends = ahead
    ? pair(p.sourceHash, p.destinationHash)
    : pair(p.destinationHash, p.sourceHash);
  const portHash = hashOfPort(p.protocol, ahead ? p.destinationPort : p.sourcePort);
  // Most attempts are at a service that has answered before, whose failures are excused anyway. Only its half-open checks matter here.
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
