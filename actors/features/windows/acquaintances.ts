/**
 * Pairs of hosts that have communicated before. A camera streams unanswered UDP because a second connection asked for it, so
 * unanswered packets from a known peer count less than those from a stranger. They still count, because an attacker can become a
 * known peer.
 */
import { haveOnePrefix, isLocalAt } from '#proto/private-networks.ts';
import type { Segment } from './segment.ts';
import { mix, pairOfEquals } from './sketch.ts';

/** Each set holds four pairs and evicts the oldest, so a single collision never loses a recent pair. */
const WAYS = 4;
const SETS = 1 << 14;
/** An entry holds the fingerprint of a pair and the second in which the pair was last seen. */
const ENTRY_WORDS = 2;
const SET_WORDS = WAYS * ENTRY_WORDS;
/** A pair is forgotten this long after its hosts last communicated. */
const KEPT_S = 3_600;
/** The weight of an unanswered packet from a known peer. */
export const ACQUAINTED_WEIGHT = 1 / 16;
/** The weight if the receiver has itself connected to the sender, which an attacker cannot make it do. */
export const CALLED_WEIGHT = 1 / 256;
/** The weight of a datagram to a collector of logs or flow records, for which thousands a second are normal. */
const COLLECTED_WEIGHT = 1 / 64;
/** The weight if the sender is at the collector's own site, where all routers and programs may report to one collector. */
const REPORTED_WEIGHT = 1 / 1024;
/** The weight of a SYN to a service that has answered this client before and is now down. */
export const RETRY_WEIGHT = 1 / 64;

/** Whether the ends of a packet or flow belong to one site: both are private or named, or they are in the same IPv4 /16 or IPv6 /48. */
export const isOneHouse = (
  { home, sourceAt: a, destinationAt: b }: Segment,
  view: DataView,
): boolean => (isLocalAt(home, view, a) && isLocalAt(home, view, b)) || haveOnePrefix(view, a, b);

/** The weight of a datagram to a collector. */
export const collectedWeight = (p: Segment, view: DataView): number =>
  isOneHouse(p, view) ? REPORTED_WEIGHT : COLLECTED_WEIGHT;

export type Acquaintances = { readonly words: Uint32Array };

/** `scale`: a power of two, for a table that has several entries for a pair. */
export const newAcquaintances = (scale = 1): Acquaintances => ({
  words: new Uint32Array(scale * SETS * SET_WORDS),
});

const setOf = (words: Uint32Array, print: number): number =>
  Math.imul(print, SET_WORDS) & (words.length - 1);

export const forgetAcquaintances = ({ words }: Acquaintances): void => {
  words.fill(0);
};

/** Shifts all entries by the sensor's downtime or a step of its clock, so that it does not count towards their expiry. */
export const resumeAcquaintances = ({ words }: Acquaintances, pauseS: number): void => {
  for (let at = 1; at < words.length; at += ENTRY_WORDS) {
    if (words[at] !== 0) words[at] = Math.max(0, words[at]! + pauseS);
  }
};

/** Records the pair of hashes `a` and `b`, in either order. */
export const acquaint = ({ words }: Acquaintances, a: number, b: number, second: number): void => {
  const print = pairOfEquals(a, b);
  const from = setOf(words, print);
  let place = from;
  for (let at = from; at < from + SET_WORDS; at += ENTRY_WORDS) {
    if ((words[at]! | 0) === print) {
      place = at;
      break;
    }
    if (words[at + 1]! < words[place + 1]!) place = at;
  }
  words[place] = print;
  words[place + 1] = second;
};

export const areAcquainted = (
  { words }: Acquaintances,
  a: number,
  b: number,
  second: number,
  keptS = KEPT_S,
): boolean => {
  const print = pairOfEquals(a, b);
  const from = setOf(words, print);
  for (let at = from; at < from + SET_WORDS; at += ENTRY_WORDS) {
    if ((words[at]! | 0) === print) return second - words[at + 1]! <= keptS;
  }
  return false;
};

/** Replaces the hash of a holder to mean any holder. */
const TAKEN = mix(2 ** 21);

/** Gives `place` to `holder` unless another one has used it within the hour. Returns whether `holder` has it. */
export const claim = (
  table: Acquaintances,
  place: number,
  holder: number,
  second: number,
): boolean => {
  const isTaken = areAcquainted(table, place, TAKEN, second);
  if (isTaken && !areAcquainted(table, place, holder, second)) return false;
  acquaint(table, place, TAKEN, second);
  acquaint(table, place, holder, second);
  return true;
};

/** Like `areAcquainted`, but forgets the pair, so that it excuses only one packet. */
export const spend = (
  table: Acquaintances,
  a: number,
  b: number,
  second: number,
  keptS: number,
): boolean => {
  if (!areAcquainted(table, a, b, second, keptS)) return false;
  acquaint(table, a, b, 0);
  return true;
};
