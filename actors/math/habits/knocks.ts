/**
 * Detects C2 that is hidden in a list of legitimate sites. Ransomware reports its victim by sending the same short message over TLS
 * to a hundred sites, once each and not from a browser. People load one site after the other with its images, and feed readers
 * upload nothing.
 */

import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { networkOf } from './home.ts';
import { areAlike } from './strange-keys.ts';

/** Of one host, the newest last: when it knocked, s, at which network, and how much it brought. */
type Knock = { readonly atS: number; readonly network: string; readonly upBytes: number };
/** By host; the least recent gives way. */
export type Knocks = Map<string, Knock[]>;

export const KNOCKS = 40;
const KNOCKS_KEPT = 64;
const WITHIN_S = 900;
/** Keys and a question have less, and a file has more. */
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

/** The number of networks at which the host has knocked in this way, where they are many. */
export const heedKnock = (
  knocks: Knocks,
  hostsMax: number,
  contact: Contact,
): number | undefined => {
  if (!isKnock(contact)) return undefined;
  const { source, beganS, upBytes } = contact;
  const network = networkOf(contact.to);
  const before = (knocks.get(source) ?? []).filter(({ atS }) => isWithin(WITHIN_S, atS, contact));
  const known = [...before, { atS: beganS, network, upBytes }].slice(-KNOCKS_KEPT);
  renew(knocks, source, known, hostsMax);
  const networks = new Set(known.map((one) => one.network)).size;
  // Whoever is called twice is no mere name of a list.
  const isOnce = networks >= 0.9 * known.length;
  const isSame = networks >= KNOCKS && areAlike(known.map((one) => one.upBytes));
  return isOnce && isSame ? networks : undefined;
};
