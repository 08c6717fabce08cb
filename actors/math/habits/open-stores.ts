/**
 * Detects an exposed data store. Databases and shares are meant for the local network, and one that is reachable from outside is
 * sooner or later read by a stranger in plain text. Servers of public files have public addresses, and backup clients authenticate.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { type Lru, remove, touch } from '#proto/lru.ts';
import { isLocal, isPrivate } from '#proto/private-networks.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** The bytes that one external host has recently exchanged with one data store. */
type Taking = { sinceS: number; upBytes: number; downBytes: number };

export type Takings = Kept<Taking>;
export const newTakings = (pairsMax: number): Takings => newKept(pairsMax);

/** Shares, and databases: SMB, rsync, SQL Server, NFS, MySQL, PostgreSQL, CouchDB, Redis, Elasticsearch, MongoDB. */
const STORES: ReadonlySet<number> = new Set([
  ...[139, 445, 873, 1433, 2049, 3306, 5432, 5984, 6379, 9200, 27017],
]);
const RSYNC = 873;
/** The period is short, because applications that use a remote database read only a little at a time. */
const WITHIN_S = 300;
export const TAKEN_BYTES = 1e6;
const TIMES_MORE = 10;

/** Long connections that began with TLS or a demand for a password, by their addresses and ports. Their later flows do not show that. */
export type Guarded = Lru<string, true>;

const isGuarded = (guarded: Guarded, sizeMax: number, contact: Contact): boolean => {
  const { source, target, fromPort, toPort, clues, doubts, isLater, isCut } = contact;
  const key = `${source}${target}${fromPort}>${toPort}`;
  const wasGuarded = remove(guarded, key) === true && isLater;
  const isAsked = toPort === RSYNC && (doubts & DOUBT.stated) !== 0;
  if (!wasGuarded && !isAsked && (clues & CLUE.hello) === 0) return false;
  if (isCut) touch(guarded, key, true, sizeMax);
  return true;
};

/** For an inbound contact, returns the bytes that the external host has read, if they reach the limit. */
export const takeAway = (
  takings: Takings,
  guarded: Guarded,
  home: HomeNetworks,
  contact: Contact,
): number | undefined => {
  const { source, target, to, toPort, beganS, upBytes, downBytes } = contact;
  if (!STORES.has(toPort) || !(downBytes > 0)) return undefined;
  // Universities and hosting providers run public mirrors with rsync in their own networks.
  if (!(toPort === RSYNC ? isPrivate(to) : isLocal(home, to))) return undefined;
  if (isGuarded(guarded, takings.sizeMax, contact)) return undefined;
  const key = `${source}${target}`;
  const taking = keptAt(takings, key, () => ({ sinceS: beganS, upBytes: 0, downBytes: 0 }));
  if (!isWithin(WITHIN_S, taking.sinceS, contact)) {
    Object.assign(taking, { sinceS: beganS, upBytes: 0, downBytes: 0 });
  }
  taking.upBytes += upBytes;
  taking.downBytes += downBytes;
  settleAt(takings, key);
  const isMuch = taking.downBytes >= Math.max(TAKEN_BYTES, TIMES_MORE * taking.upBytes);
  return isMuch ? taking.downBytes : undefined;
};
