/**
 * Detects DNS tunnels and generated domains (DGA). A tunnel needs long names below one domain, and always new ones, because repeated
 * names are answered from caches. Malware that looks for its C2 server among generated domains gets NXDOMAIN for nearly all of them.
 * Mail servers also query long names, in blocklists that mostly do not contain them. A domain that many hosts query, as virus
 * scanners do, counts as a service.
 */
import { peek } from '#proto/lru.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Host, type Hosts, isRare } from './hosts.ts';
import { favourAt, type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** The queries of one host under one domain within an hour. */
type Asked = {
  sinceS: number;
  questions: number;
  /** Queries for names that were not seen recently. */
  newNames: number;
  newBytes: number;
  failed: number;
  unusual: number;
  /** The payload of queries and responses, if the source provides it. */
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
/** The limit is lower if most queries have rare record types. */
const UNUSUAL_BYTES = 4_000;
const UNUSUAL_SHARE_MIN = 0.5;
/** The limit for long names with rare record types among them. A mostly idle tunnel has only a few of those. */
const MIXED_BYTES = 3_000;
const MIXED_SHARE_MIN = 0.1;
const LONG_NAME_BYTES = 50;
/** Names of this length serve only to carry data, so the limit is lower and applies even if several hosts use the domain. */
const LONGEST_NAME_BYTES = 80;
const LONGEST_BYTES = 4_000;
const SPEAKERS_MAX = 8;
/** Antivirus products use equally long names to look up files and sites. Only twelve characters of a domain are kept. */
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
  /** The responses carry no data, so the channel is exfiltration, not C2. */
  readonly isOneWay: boolean;
  /** The data is in the responses, and `bytes` counts those. */
  readonly isTold: boolean;
};

/** A response without data repeats the query, and adds an address or, if there is none, the zone's authority record. */
const ANSWER_PER_QUESTION_MAX = 1.3;
const NO_ANSWER_PER_QUESTION_MAX = 1.5;

const isOneWay = ({ upBytes, downBytes }: Asked, perQuestionMax: number): boolean =>
  downBytes <= perQuestionMax * upBytes;

/** Scripts and commands arrive in pieces in TXT records, each under its own name. Mail keys (DKIM) use only a few names. */
const TOLD_NAMES = 20;
const TOLD_BYTES = 5_000;
const TOLD_PER_ASKED = 2;

const isTold = ({ newNames, questions, unusual, upBytes, downBytes }: Asked): boolean =>
  newNames >= TOLD_NAMES &&
  unusual >= UNUSUAL_SHARE_MIN * questions &&
  downBytes >= Math.max(TOLD_BYTES, TOLD_PER_ASKED * upBytes);

/** Adds the flow's queries, and returns the tunnel that they belong to, if any. */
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
    (peek(hosts.audiences, domain)?.length ?? 0) <= SPEAKERS_MAX;
  if (host.answersNames || !(rare || isLongest) || !isAnswered) return undefined;
  if (isLong || unusual > 0) favourAt(kept, key);
  const unusualShare = asked.unusual / asked.questions;
  const { questions: count, downBytes: bytes } = asked;
  if (!isLong && isTold(asked)) {
    const told = { bytes, bytesMin: TOLD_BYTES, isOneWay: false, isTold: true };
    return { domain, questions: count, unusualShare, ...told };
  }
  if (!isLong) return undefined;
  const isMixed =
    unusualShare >= MIXED_SHARE_MIN && asked.newBytes >= LONG_NAME_BYTES * asked.newNames;
  const bytesMin = Math.min(
    isMixed ? MIXED_BYTES : CHANNEL_BYTES,
    isLongest ? LONGEST_BYTES : CHANNEL_BYTES,
    unusualShare >= UNUSUAL_SHARE_MIN ? UNUSUAL_BYTES : CHANNEL_BYTES,
  );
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

/** A host that resolves more existing domains than this in an hour is not accused. Browsing stays below it, and a crawler does not. */
const FOUND_MAX = 256;
/** The limit is lower for a server, because a mail server looks up the made-up senders of spam beside its real correspondents. */
const FOUND_BY_SERVER_MAX = 40;

const note = (domains: string[], domain: string, sizeMax: number): void => {
  if (domains.length < sizeMax && !domains.includes(domain)) domains.push(domain);
};

/** Detects a host that queries many nonexistent domains, as a DGA does. */
export const search = (host: Host, contact: Contact): Search | undefined => {
  const { sought, answersNames, isCalled } = host;
  const { beganS, asks } = contact;
  if (asks === undefined) return undefined;
  const { domain, failed } = asks;
  if (!isWithin(HOUR_S, sought.sinceS, contact))
    Object.assign(sought, { sinceS: beganS, found: [], lost: [] });
  const { found, lost } = sought;
  if (failed === 0) note(found, domain, FOUND_MAX + 1);
  else if (!found.includes(domain)) note(lost, domain, 2 * FOUND_MAX);
  if (found.length > (isCalled === true ? FOUND_BY_SERVER_MAX : FOUND_MAX)) return undefined;
  const lostShare = lost.length / (lost.length + found.length);
  const isSearch = lost.length >= LOST_DOMAINS && lostShare >= LOST_SHARE_MIN && !answersNames;
  return isSearch ? { domains: lost.length, lostShare } : undefined;
};
