/**
 * Detects spam bots, which deliver mail to servers all over the world. A mail server does that too, but it resolves their names
 * first and greets them with its own. A person's mail client has accounts at only a few providers.
 */

import { DOUBT } from '#proto/doubts.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import type { Contact } from './contact.ts';
import { networkOf } from './home.ts';
import { MARK_LASTS_S } from './hosts.ts';

/** The networks to which one host has sent mail within an hour. */
type Mailing = { readonly sinceS: number; readonly servers: string[]; readonly accounts: string[] };

/** By host. The least recently seen host is evicted. */
export type Mailings = Lru<string, Mailing>;

/** Hosts that fetch mail from any server, each with the watched time of its last fetch, s. */
export type Readers = Lru<string, number>;

const HOUR_S = 3_600;
const FETCHES_MAIL: ReadonlySet<number> = new Set([110, 143, 993, 995]);
const MAIL = 25;
const SUBMISSION: ReadonlySet<number> = new Set([465, 587]);
export const MAIL_SERVERS = 12;

export const heedReader = (
  readers: Readers,
  hostsMax: number,
  contact: Contact,
  nowS: number,
): void => {
  if (FETCHES_MAIL.has(contact.toPort)) touch(readers, contact.source, nowS, hostsMax);
};

/** Whether the host has fetched mail lately. Its address may have been another machine's before. */
export const readsMail = (readers: Readers, host: string, nowS: number): boolean =>
  nowS - (peek(readers, host) ?? Number.NEGATIVE_INFINITY) <= MARK_LASTS_S;

/** Whether the port is for authenticated mail submission. */
export const isSubmission = (port: number): boolean => SUBMISSION.has(port);

/** Returns the number of networks that got mail, if it is too high for a host that is not a mail server. */
export const heedMail = (
  mailings: Mailings,
  hostsMax: number,
  contact: Contact,
): number | undefined => {
  const { source, toPort, doubts, beganS } = contact;
  const isUnnamed = toPort === MAIL && (doubts & (DOUBT.unnamed | DOUBT.bareGreeting)) !== 0;
  if (!isUnnamed && !SUBMISSION.has(toPort)) return undefined;
  const known = peek(mailings, source);
  const isRecent = known !== undefined && Math.abs(beganS - known.sinceS) <= HOUR_S;
  const now: Mailing = isRecent ? known : { sinceS: beganS, servers: [], accounts: [] };
  touch(mailings, source, now, hostsMax);
  const met = isUnnamed ? now.servers : now.accounts;
  // Large providers answer from hundreds of addresses.
  const network = networkOf(contact.to);
  if (met.length < 4 * MAIL_SERVERS && !met.includes(network)) met.push(network);
  return met.length >= MAIL_SERVERS ? met.length : undefined;
};
