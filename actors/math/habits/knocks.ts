/**
 * Detects C2 that is hidden in a list of legitimate sites. Ransomware reports its victim by sending the same short message over TLS
 * to a hundred sites, once each and not from a browser. People load one site after the other with its images, and feed readers
 * upload nothing.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { networkOf } from './home.ts';
import { areAlike } from './strange-keys.ts';

/** One short TLS connection: its start time, s, the server's network, and the bytes sent. Lists have the newest last. */
type Knock = {
  readonly atS: number;
  readonly network: string;
  readonly upBytes: number;
  /** The server's address. Habits that an earlier version saved lack it. */
  readonly target?: string;
};
/** By host. The least recently seen host is evicted. */
export type Knocks = Lru<string, Knock[]>;

export const KNOCKS = 40;
const KNOCKS_KEPT = 64;
const WITHIN_S = 900;
/** A handshake with a plain request is smaller than this range, and a file upload is larger. */
const BROUGHT_BYTES_MIN = 900;
const BROUGHT_BYTES_MAX = 4_096;
const TLS_PORT = 443;

const isKnock = ({ toPort, clues, doubts, isBegun, upBytes }: Contact): boolean =>
  toPort === TLS_PORT &&
  isBegun &&
  (clues & (CLUE.hello | CLUE.nameless)) === CLUE.hello &&
  (doubts & DOUBT.blunt) !== 0 &&
  upBytes >= BROUGHT_BYTES_MIN &&
  upBytes <= BROUGHT_BYTES_MAX;

/** Returns the number of networks to which the host sent such a message, if it reaches the limit. */
export const heedKnock = (
  knocks: Knocks,
  hostsMax: number,
  contact: Contact,
): number | undefined => {
  if (!isKnock(contact)) return undefined;
  const { source, target, beganS, upBytes } = contact;
  const network = networkOf(contact.to);
  const before = (peek(knocks, source) ?? []).filter(({ atS }) => isWithin(WITHIN_S, atS, contact));
  // Two connections show that a server is contacted again. More would let one polling program outweigh all the other sites.
  const newest = before.findLast((one) => one.target === target);
  const others = before.filter((one) => one.target !== target || one === newest);
  const known = [...others, { atS: beganS, network, upBytes, target }].slice(-KNOCKS_KEPT);
  touch(knocks, source, known, hostsMax);
  const networks = new Set(known.map((one) => one.network)).size;
  // Malware that works through a list contacts each site only once.
  const isOnce = networks >= 0.9 * known.length;
  const isSame = networks >= KNOCKS && areAlike(known.map((one) => one.upBytes));
  return isOnce && isSame ? networks : undefined;
};
