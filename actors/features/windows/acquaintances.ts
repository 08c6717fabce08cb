/**
 * Pairs of hosts that have communicated before. A camera streams unanswered UDP because a second connection asked for it, so
 * unanswered packets from a known peer count less than those from a stranger. They still count, because an attacker can become a
 * known peer.
 */
import { isPrivateAt } from '#proto/private-networks.ts';
import { pairOfEquals } from './sketch.ts';

/** Pairs share a place with three others, of which the oldest gives way: one that was seen lately is never lost by chance. */
const WAYS = 4;
const SETS = 1 << 14;
/** Of a pair: its print, and the second in which it was seen last. */
const ENTRY_WORDS = 2;
const SET_WORDS = WAYS * ENTRY_WORDS;
/** So long after they have talked, two hosts are strangers again. */
const KEPT_S = 3_600;
/** Of one packet. */
export const ACQUAINTED_WEIGHT = 1 / 16;
/** The same where the receiver has called the sender itself, which no attacker can make it do. */
export const CALLED_WEIGHT = 1 / 256;
/** The same of what a collector of logs or flow records gets: thousands a second are ordinary. */
const COLLECTED_WEIGHT = 1 / 64;
/** Of its own house, where all routers and programs may report to one. */
const REPORTED_WEIGHT = 1 / 1024;
/** Of a SYN to a service that has answered this client before, and is away now. */
export const RETRY_WEIGHT = 1 / 64;

const V4_MAPPED = 0xffff;

/** Both addresses are private, or of the same 65,536 (IPv6: of the same site). */
export const isOneHouse = (view: DataView, a: number, b: number): boolean => {
  if (isPrivateAt(view, a) && isPrivateAt(view, b)) return true;
  if (view.getUint32(a) !== view.getUint32(b) || view.getUint16(a + 4) !== view.getUint16(b + 4)) {
    return false;
  }
  const isV4 = view.getUint32(a) === 0 && view.getUint16(a + 10) === V4_MAPPED;
  return !isV4 || view.getUint16(a + 12) === view.getUint16(b + 12);
};

/** Of a datagram to a collector; the addresses of its sender and of the collector are at `from` and `to`. */
export const collectedWeight = (view: DataView, from: number, to: number): number =>
  isOneHouse(view, from, to) ? REPORTED_WEIGHT : COLLECTED_WEIGHT;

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

/** The sensor was away for so long, which does not count towards the hour. */
export const resumeAcquaintances = ({ words }: Acquaintances, pauseS: number): void => {
  for (let at = 1; at < words.length; at += ENTRY_WORDS) {
    if (words[at] !== 0) words[at] = words[at]! + pauseS;
  }
};

/** Both are hashes of addresses. */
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
): boolean => {
  const print = pairOfEquals(a, b);
  const from = setOf(words, print);
  for (let at = from; at < from + SET_WORDS; at += ENTRY_WORDS) {
    if ((words[at]! | 0) === print) return second - words[at + 1]! <= KEPT_S;
  }
  return false;
};
