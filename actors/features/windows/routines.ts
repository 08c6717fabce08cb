/**
 * Monitors and load balancers try the same services round after round, including those that have been down since before the sensor
 * started. Their first rounds cannot be told from a scan. The later ones can, because they find out nothing new.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
import { hashOfPort, type Segment } from './segment.ts';
import { pair } from './sketch.ts';
import type { Turn } from './turn.ts';

/** A set of four entries is one line of the cache. The entry that was tried longest ago gives way. */
const WAYS = 4;
const SETS = 1 << 14;
/** The words of an entry: a client, a server and a port; the second of the newest round; the rounds; the attempts in that second. */
const E = { print: 0, second: 1, rounds: 2, attempts: 3 } as const;
const ENTRY_WORDS = 4;
const SET_WORDS = WAYS * ENTRY_WORDS;

/** A scanner repeats a probe that got no answer once or twice. */
const ROUNDS_MIN = 4;
/** SNMP pollers and Nagios check every five minutes. */
const PAUSE_MAX_S = 400;
/** More in one second are a flood, and no check. */
const ATTEMPTS_MAX = 4;

export type Routines = { readonly words: Uint32Array };

export const newRoutines = (): Routines => ({ words: new Uint32Array(SETS * SET_WORDS) });

export const forgetRoutines = ({ words }: Routines): void => {
  words.fill(0);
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

/**
 * Counts an attempt, and says whether the packet or flow in hand opens or fails one that its client makes as a routine. Only private
 * addresses have routines: a stranger who keeps scanning must stay blocked.
 */
export const followRoutine = (
  { words }: Routines,
  p: Segment,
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
  const print = pair(ends, hashOfPort(p.protocol, ahead ? p.destinationPort : p.sourcePort));
  const at = placeOf(words, print);
  if (turn.attempt) countAttempt(words, at, print, p.second);
  return isCurrent(words, at, print, p.second) && words[at + E.rounds]! >= ROUNDS_MIN;
};
