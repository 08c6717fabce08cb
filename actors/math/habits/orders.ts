/**
 * Detects HTTP behaviour that neither people nor legitimate programs show: POSTs to random paths, an executable served under the
 * name of a page, or the same response to every request. Each needs two signs, because any single one has an innocent explanation.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { peek } from '#proto/lru.ts';
import { rhythmOf } from './callbacks.ts';
import { type Contact, has, isOpen } from './contact.ts';
import { type Hosts, isRare } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { isFresh, withSigns } from './signs.ts';

/** A host's recent requests to one web server, newest last. */
type Talk = {
  /** Hashes of the random-looking paths that the host posted to. */
  readonly madeUp: number[];
  /** When it last did so, s. Habits that an earlier version saved lack it. */
  madeUpS?: number;
  readonly asked: { readonly atS: number; readonly path: number; readonly downBytes: number }[];
  /** The numbers of connections in which the host posted to a script, and in which it fetched anything. */
  reports: number;
  looks: number;
  /** The times of the newest of these posts, s. Those that were saved without a time count from the next request. */
  reportedS?: readonly number[];
  /** The IRC client began with capability negotiation, as people's clients do. */
  isPersons?: boolean;
};

export type Orders = { readonly talks: Kept<Talk> };
export const newOrders = (pairsMax: number): Orders => ({ talks: newKept(pairsMax) });

const SIGNS_MIN = 2;
const MADE_UP_KEPT = 4;
/** The usual HTTP ports, including those of proxies and in-house applications. */
const WEB_PORTS: ReadonlySet<number> = new Set([
  80, 81, 443, 3000, 3128, 5000, 8000, 8008, 8080, 8081, 8088, 8443, 8888,
]);

/** The signs that accompany a POST to a random-looking path. */
export type MadeUp = {
  readonly addresses: number;
  readonly isNumbered: boolean;
  readonly isOddPort: boolean;
};

export const isOddPort = ({ toPort }: Contact): boolean => !WEB_PORTS.has(toPort);

const madeUpOf = (talk: Talk, contact: Contact): MadeUp | undefined => {
  if (!has(contact, CLUE.sends, CLUE.madeUp)) return undefined;
  const { madeUp, madeUpS = contact.beganS } = talk;
  if (!isFresh(madeUpS, contact)) madeUp.length = 0;
  talk.madeUpS = contact.beganS;
  if (!madeUp.includes(contact.path)) madeUp.push(contact.path);
  if (madeUp.length > MADE_UP_KEPT) madeUp.shift();
  return {
    addresses: Math.max(madeUp.length, has(contact, CLUE.changing) ? 2 : 1),
    isNumbered: has(contact, CLUE.numbered),
    isOddPort: isOddPort(contact),
  };
};

const REPORTS_MIN = 4;
/** The limit is lower for a server without a name, and for plain HTTP on the TLS port. */
const REPORTS_ODD_MIN = 2;
const TLS_PORT = 443;
/** A person who submits forms has also fetched them and their images. */
const LOOKS_PER_REPORT_MAX = 1 / 4;

export type Reports = { readonly reports: number; readonly reportsMin: number };

/** Returns the number of posts if the host fetches hardly anything from the server. */
const reportsOf = (talk: Talk, contact: Contact): Reports | undefined => {
  // Plain HTTP on the TLS port is meant to bypass a firewall, so the path does not matter.
  const isHidden = has(contact, CLUE.sends) && contact.toPort === TLS_PORT;
  const before = talk.reports ?? 0;
  if (has(contact, CLUE.looks)) talk.looks = (talk.looks ?? 0) + 1;
  else if (isHidden || (has(contact, CLUE.reports) && !isOpen(contact))) talk.reports = before + 1;
  const { reports = 0, looks = 0, reportedS } = talk;
  if (reports === 0) return undefined;
  talk.reportedS = withSigns(reportedS ?? [], reportedS ? reports - before : reports, contact);
  const isOdd = has(contact, CLUE.numbered) || contact.toPort === TLS_PORT;
  const reportsMin = isOdd ? REPORTS_ODD_MIN : REPORTS_MIN;
  // The share is taken of the totals, because a page that was loaded long ago may still be open.
  const isBlind = talk.reportedS.length >= reportsMin && looks <= LOOKS_PER_REPORT_MAX * reports;
  return isBlind ? { reports, reportsMin } : undefined;
};

const keyOf = ({ source, target, toPort }: Contact): string => `${source}${target}${toPort}`;

/** Whether the host posts to a script on a server from which it has never fetched anything. */
export const isBlindAt = ({ talks }: Orders, contact: Contact): boolean => {
  if (!has(contact, CLUE.reports)) return false;
  const key = keyOf(contact);
  const talk = peek(talks.settled, key) ?? peek(talks.fresh, key);
  return talk !== undefined && (talk.looks ?? 0) === 0;
};

const ASKED_KEPT = 24;
export const SAME_ANSWERS = 12;
export const PATHS_MIN = 3;
export const SAME_SHARE_MIN = 0.75;
const ANSWER_BYTES_MAX = 2_048;
/** A page loads its resources within seconds, while malware keeps polling for commands. */
const ASKED_FOR_S = 60;
/** A monitor polls at exact intervals, while malware that hides does not. */
const CLOCK_SPREAD_MAX = 0.03;
/** Up to this many monitors behind one address may poll the same path, each with its own timer. */
const CLOCKS_MAX = 3;
/** At least this number and this share of the requests must recur after one period. Not all do, because timers get reset. */
const ROUNDS_MIN = 3;
const CLOCK_SHARE_MIN = 0.5;

export type SameAnswers = { readonly answers: number; readonly paths: number };

export const middleOf = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/** Whether most of the sorted times recur after the same period. */
export const isByTheClock = (times: readonly number[]): boolean => {
  const repeated = (periodS: number): number =>
    times.filter((at) =>
      times.some((next) => Math.abs(next - at - periodS) < CLOCK_SPREAD_MAX * periodS),
    ).length;
  const roundsMin = Math.max(ROUNDS_MIN, CLOCK_SHARE_MIN * times.length);
  return times.some((at, i) =>
    times.slice(i + 1, i + 1 + CLOCKS_MAX).some((next) => repeated(next - at) >= roundsMin),
  );
};

type Asked = Talk['asked'][number];

/** Two gaps are equal within this share, or within the time by which the duration of a request varies. */
const STEP_SPREAD_MAX = 0.002;
const STEP_SLACK_S = 0.1;
const STEP_SHARE_MIN = 0.7;

const gapsOf = (times: readonly number[]): number[] =>
  times.slice(1).map((at, i) => at - times[i]!);

const isSameGap = (gapS: number, otherS: number): boolean =>
  Math.abs(otherS - gapS) <= Math.max(STEP_SLACK_S, STEP_SPREAD_MAX * gapS);

/**
 * Whether most gaps between two requests for one path occur twice. A monitor's paths share their gaps, while malware sleeps anew
 * before each request. Unlike a period, this shows after two rounds, and also if timers overlap or restart.
 */
const areInStep = (gaps: readonly number[]): boolean =>
  gaps.filter((gapS, i) => gaps.some((otherS, k) => k !== i && isSameGap(gapS, otherS))).length >=
  STEP_SHARE_MIN * gaps.length;

/** A monitor requests its paths in a fixed order, while malware picks them at random. */
const ROUND_SHARE_MIN = 0.6;

/** Whether the requests are periodic, but their paths come in random order. */
const isByLot = (asked: readonly Asked[]): boolean => {
  if (rhythmOf({ atS: asked.map(({ atS }) => atS) }) === undefined) return false;
  // Neighbours are compared, and not whole rounds, so that a check that failed does not shift the following ones.
  const after = new Map<Asked['path'], Asked['path']>();
  const isAgain = asked.slice(1).flatMap(({ path }, i) => {
    const before = after.get(asked[i]!.path);
    after.set(asked[i]!.path, path);
    return before === undefined ? [] : [before === path];
  });
  return isAgain.filter(Boolean).length < ROUND_SHARE_MIN * isAgain.length;
};

const sameAnswersOf = ({ asked }: Talk, contact: Contact): SameAnswers | undefined => {
  const { beganS, path, downBytes } = contact;
  if (!has(contact, CLUE.asks) || !contact.isBegun) return undefined;
  asked.splice(0, asked.findLastIndex(({ atS }) => !isFresh(atS, contact)) + 1);
  asked.push({ atS: beganS, path, downBytes });
  // A connection whose end the sensor missed is reported minutes late, and would break the rhythm if it stayed out of order.
  asked.sort((a, b) => a.atS - b.atS);
  if (asked.length > ASKED_KEPT) asked.shift();
  if (asked.length < SAME_ANSWERS) return undefined;
  const usual = middleOf(asked.map((one) => one.downBytes));
  const same = asked.filter((one) => one.downBytes === usual);
  if (usual > ANSWER_BYTES_MAX || same.length < SAME_SHARE_MIN * asked.length) return undefined;
  if (same.at(-1)!.atS - same[0]!.atS < ASKED_FOR_S) return undefined;
  // Paths that occur only once are ignored, because visit counters use a new path each time.
  const paths = [...Map.groupBy(same, (one) => one.path).values()]
    .map((requests) => requests.map(({ atS }) => atS))
    .filter((times) => times.length > 1);
  const gaps = paths.map(gapsOf);
  // If each path has a timer of its own, their order looks random. A single gap shows no timer.
  const isEachTimed =
    gaps.some((own) => own.length > 1) &&
    gaps.every((own) => own.every((gapS) => isSameGap(gapS, own[0]!)));
  if (paths.length < PATHS_MIN || isEachTimed) return undefined;
  const isWatched = paths.some(isByTheClock) || areInStep(gaps.flat());
  if (isWatched && !isByLot(same)) return undefined;
  return { answers: same.length, paths: paths.length };
};

export type Order =
  | ({ readonly kind: 'madeUp' } & MadeUp)
  | ({ readonly kind: 'sameAnswers' } & SameAnswers)
  | { readonly kind: 'program'; readonly isDisguised: boolean }
  | ({ readonly kind: 'reports' } & Reports)
  | { readonly kind: 'pushed' }
  | { readonly kind: 'chat' }
  | { readonly kind: 'herd' }
  | { readonly kind: 'tells' };

/** IRC, and IRC over TLS. */
const CHAT_PORTS: ReadonlySet<number> = new Set([194, 994, 6697, 7000]);
const isChatPort = (port: number): boolean =>
  CHAT_PORTS.has(port) || (port >= 6_660 && port <= 6_669);

const newTalk = (): Talk => ({ madeUp: [], asked: [], reports: 0, looks: 0 });

/** Whether a person uses this IRC session. The result is kept, because only the first flow shows it and a session can last days. */
const isPersonsChat = ({ talks }: Orders, contact: Contact): boolean => {
  if (!isChatPort(contact.toPort)) return false;
  const key = keyOf(contact);
  if (contact.isBegun && has(contact, CLUE.hello)) {
    keptAt(talks, key, newTalk).isPersons = true;
    settleAt(talks, key);
  }
  return peek(talks.settled, key)?.isPersons === true;
};

/** Returns the contact's signs of C2, if any. `isInside` means that the server is internal. */
export const heedOrders = (
  orders: Orders,
  hosts: Hosts,
  contact: Contact,
  isInside: boolean,
): Order | undefined => {
  const { talks } = orders;
  const isPersons = isPersonsChat(orders, contact);
  const isHeard =
    (contact.clues & (CLUE.asks | CLUE.pushed | CLUE.chats | CLUE.commands | CLUE.tells)) !== 0;
  if (!isHeard || !isRare(hosts, contact.target, contact.source)) return undefined;
  if (has(contact, CLUE.pushed) && contact.isBegun) return { kind: 'pushed' };
  if (has(contact, CLUE.tells) && !isInside) return { kind: 'tells' };
  if (!has(contact, CLUE.asks)) {
    // The connection begins as IRC or in an unknown protocol. People's IRC clients negotiate capabilities first, and are exempt.
    if (has(contact, CLUE.commands, CLUE.unheard) && !isPersons) return { kind: 'herd' };
    if (!has(contact, CLUE.chats)) return undefined;
    const isHerd = (contact.doubts & DOUBT.numbersMachine) !== 0;
    return isInside || (isChatPort(contact.toPort) && !isHerd) ? undefined : { kind: 'chat' };
  }
  const key = keyOf(contact);
  const talk = keptAt(talks, key, newTalk);
  // Internal servers often have no name, unusual ports, and documents with random names.
  const madeUp = isInside ? undefined : madeUpOf(talk, contact);
  if (madeUp !== undefined) {
    settleAt(talks, key);
    const { addresses, isNumbered, isOddPort: isOdd } = madeUp;
    const signs = 1 + Number(addresses > 1) + Number(isNumbered) + Number(isOdd);
    if (signs >= SIGNS_MIN) return { kind: 'madeUp', ...madeUp };
  }
  const reports = isInside ? undefined : reportsOf(talk, contact);
  if (reports !== undefined) return { kind: 'reports', ...reports };
  const isDisguised = has(contact, CLUE.disguised);
  const isNamed = (contact.clues & (CLUE.program | CLUE.fetches)) !== 0;
  const isProgram = isDisguised || (isNamed && has(contact, CLUE.numbered));
  if (isProgram && !isInside) return { kind: 'program', isDisguised };
  const same = sameAnswersOf(talk, contact);
  return same && { kind: 'sameAnswers', ...same };
};
