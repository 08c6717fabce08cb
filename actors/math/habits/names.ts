/**
 * Detects DNS tunnels and generated domains (DGA). A tunnel needs long names below one domain, and always new ones, because repeated
 * names are answered from caches. Malware that looks for its C2 server among generated domains gets NXDOMAIN for nearly all of them.
 * Mail servers also query long names, in blocklists that mostly do not contain them. A domain that many hosts query, as virus
 * scanners do, counts as a service.
 */
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Host, type Hosts, isRare } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** What one host has asked below one domain within an hour. */
type Asked = {
  sinceS: number;
  questions: number;
  /** With a name that was new. */
  newNames: number;
  newBytes: number;
  failed: number;
  unusual: number;
  /** Payload of questions and answers, as far as the source tells it. */
  upBytes: number;
  downBytes: number;
  /** Hashes of the newest names. */
  hashes: number[];
};

export type Names = { readonly asked: Kept<Asked> };
export const newNames = (pairsMax: number): Names => ({ asked: newKept(pairsMax) });

const HOUR_S = 3_600;
const HASHES_MAX = 32;
export const CHANNEL_BYTES = 10_000;
/** Of questions that clients seldom ask, less is enough. */
const UNUSUAL_BYTES = 4_000;
const UNUSUAL_SHARE_MIN = 0.5;
/** Of a few of those among names that are as long as they can be, as programs ask that wait most of the time. */
const MIXED_BYTES = 3_000;
const MIXED_SHARE_MIN = 0.1;
const LONG_NAME_BYTES = 50;
/** Of names so long, which nobody asks for but to say something, less is enough, and several hosts may say it. */
const LONGEST_NAME_BYTES = 80;
const LONGEST_BYTES = 4_000;
const SPEAKERS_MAX = 8;
/** Guards against malware ask their makers for files and sites by names as long (by the twelve letters that are kept). */
const GUARDS: ReadonlySet<string> = new Set(
  ['mcafee.com', 'sophosxl.net', 'sophosxl.com', 'trendmicro.com', 'e5.sk', 'cymru.com'].map(
    (domain) => domain.slice(0, 12),
  ),
);
const NAME_BYTES_MIN = 20;
const ANSWERED_SHARE_MIN = 0.5;
export const LOST_DOMAINS = 40;
const LOST_SHARE_MIN = 2 / 3;

const begun = (sinceS: number): Asked => ({
  ...{ sinceS, questions: 0, newNames: 0, newBytes: 0, failed: 0, unusual: 0, hashes: [] },
  ...{ upBytes: 0, downBytes: 0 },
});

export type Channel = {
  readonly domain: string;
  readonly bytes: number;
  readonly bytesMin: number;
  readonly questions: number;
  readonly unusualShare: number;
  /** The answers say nothing: names carry something away, and bring no orders. */
  readonly isOneWay: boolean;
  /** It is the answers that carry something, and these are their bytes. */
  readonly isTold: boolean;
};

/** An answer repeats the question, and has an address; or the name of whoever has none. */
const ANSWER_PER_QUESTION_MAX = 1.3;
const NO_ANSWER_PER_QUESTION_MAX = 1.5;

const isOneWay = ({ upBytes, downBytes }: Asked, perQuestionMax: number): boolean =>
  downBytes <= perQuestionMax * upBytes;

/** Scripts and orders come in answers (TXT), piece by piece, each under a name of its own; keys of mail have a few names. */
const TOLD_NAMES = 20;
const TOLD_BYTES = 5_000;
const TOLD_PER_ASKED = 2;

const isTold = ({ newNames, questions, unusual, upBytes, downBytes }: Asked): boolean =>
  newNames >= TOLD_NAMES &&
  unusual >= UNUSUAL_SHARE_MIN * questions &&
  downBytes >= Math.max(TOLD_BYTES, TOLD_PER_ASKED * upBytes);

/** The channel that the questions of this flow belong to, if they are one. */
export const overhear = (
  { asked: kept }: Names,
  hosts: Hosts,
  host: Host,
  contact: Contact,
): Channel | undefined => {
  const { source, beganS, asks, upBytes, downBytes } = contact;
  if (asks === undefined || GUARDS.has(asks.domain)) return undefined;
  const { domain, questions, nameBytes, nameHash, unusual, failed } = asks;
  const key = `${source}${domain}`;
  const asked = keptAt(kept, key, () => begun(beganS));
  if (!isWithin(HOUR_S, asked.sinceS, contact)) Object.assign(asked, begun(beganS));
  const rare = isRare(hosts, domain, source);
  asked.questions += questions;
  asked.failed += failed;
  asked.unusual += unusual;
  asked.upBytes = (asked.upBytes ?? Number.NaN) + upBytes;
  asked.downBytes = (asked.downBytes ?? Number.NaN) + downBytes;
  if (!asked.hashes.includes(nameHash)) {
    asked.hashes.push(nameHash);
    if (asked.hashes.length > HASHES_MAX) asked.hashes.shift();
    asked.newNames += questions;
    asked.newBytes += nameBytes;
  }
  if (asked.newBytes > CHANNEL_BYTES / 10) settleAt(kept, key);
  const isAnswered = asked.failed <= (1 - ANSWERED_SHARE_MIN) * asked.questions;
  const isLong = asked.newBytes >= NAME_BYTES_MIN * asked.newNames;
  const isLongest =
    asked.newBytes >= LONGEST_NAME_BYTES * asked.newNames &&
    isOneWay(asked, NO_ANSWER_PER_QUESTION_MAX) &&
    (hosts.audiences.get(domain)?.length ?? 0) <= SPEAKERS_MAX;
  if (host.answersNames || !(rare || isLongest) || !isAnswered) return undefined;
  const unusualShare = asked.unusual / asked.questions;
  const { questions: count, downBytes: bytes } = asked;
  if (!isLong && isTold(asked)) {
    const told = { bytes, bytesMin: TOLD_BYTES, isOneWay: false, isTold: true };
    return { domain, questions: count, unusualShare, ...told };
  }
  if (!isLong) return undefined;
  const isMixed =
    unusualShare >= MIXED_SHARE_MIN && asked.newBytes >= LONG_NAME_BYTES * asked.newNames;
  const usualMin = isMixed ? MIXED_BYTES : isLongest ? LONGEST_BYTES : CHANNEL_BYTES;
  const bytesMin = unusualShare >= UNUSUAL_SHARE_MIN ? UNUSUAL_BYTES : usualMin;
  if (asked.newBytes < bytesMin) return undefined;
  return {
    domain,
    bytes: asked.newBytes,
    bytesMin,
    questions: asked.questions,
    unusualShare,
    isOneWay: isLongest || isOneWay(asked, ANSWER_PER_QUESTION_MAX),
    isTold: false,
  };
};

export type Search = { readonly domains: number; readonly lostShare: number };

const note = (domains: string[], domain: string): void => {
  if (domains.length < 2 * LOST_DOMAINS && !domains.includes(domain)) domains.push(domain);
};

/** Whether the host looks for somebody under many names that do not exist. */
export const search = ({ sought, answersNames }: Host, contact: Contact): Search | undefined => {
  const { beganS, asks } = contact;
  if (asks === undefined) return undefined;
  const { domain, failed } = asks;
  if (!isWithin(HOUR_S, sought.sinceS, contact))
    Object.assign(sought, { sinceS: beganS, found: [], lost: [] });
  const { found, lost } = sought;
  if (failed === 0) note(found, domain);
  else if (!found.includes(domain)) note(lost, domain);
  const lostShare = lost.length / (lost.length + found.length);
  const isSearch = lost.length >= LOST_DOMAINS && lostShare >= LOST_SHARE_MIN && !answersNames;
  return isSearch ? { domains: lost.length, lostShare } : undefined;
};
