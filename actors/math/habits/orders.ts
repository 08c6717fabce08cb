/**
 * Detects HTTP behaviour that neither people nor legitimate programs show: POSTs to random paths, an executable served under the
 * name of a page, or the same response to every request. Each needs two signs, because any single one has an innocent explanation.
 */
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { rhythmOf } from './callbacks.ts';
import { type Contact, has, isOpen } from './contact.ts';
import { type Hosts, isRare } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** What a host has asked one web server for of late; the newest last. */
type Talk = {
  /** Made-up addresses that it brought something to. */
  readonly madeUp: number[];
  readonly asked: { readonly atS: number; readonly path: number; readonly downBytes: number }[];
  /** Conversations in which it reported to a page, and in which it looked at anything. */
  reports: number;
  looks: number;
  /** In a chat: the client asked first what the server can do, as those of people do. */
  isPersons?: boolean;
};

export type Orders = { readonly talks: Kept<Talk> };
export const newOrders = (pairsMax: number): Orders => ({ talks: newKept(pairsMax) });

const SIGNS_MIN = 2;
const MADE_UP_KEPT = 4;
/** Where web servers stand; proxies and the own programs of a house have ports of their own. */
const WEB_PORTS: ReadonlySet<number> = new Set([
  80, 81, 443, 3000, 3128, 5000, 8000, 8008, 8080, 8081, 8088, 8443, 8888,
]);

/** Signs that somebody has made up what the host brings something to. */
export type MadeUp = {
  readonly addresses: number;
  readonly isNumbered: boolean;
  readonly isOddPort: boolean;
};

export const isOddPort = ({ toPort }: Contact): boolean => !WEB_PORTS.has(toPort);

const madeUpOf = (talk: Talk, contact: Contact): MadeUp | undefined => {
  if (!has(contact, CLUE.sends, CLUE.madeUp)) return undefined;
  const { madeUp } = talk;
  if (!madeUp.includes(contact.path)) madeUp.push(contact.path);
  if (madeUp.length > MADE_UP_KEPT) madeUp.shift();
  return {
    addresses: Math.max(madeUp.length, has(contact, CLUE.changing) ? 2 : 1),
    isNumbered: has(contact, CLUE.numbered),
    isOddPort: isOddPort(contact),
  };
};

const REPORTS_MIN = 4;
/** ... to a server that has no name, or in plain words at the port of TLS. */
const REPORTS_ODD_MIN = 2;
const TLS_PORT = 443;
/** Whoever fills in forms has seen them, and gets pictures with them. */
const LOOKS_PER_REPORT_MAX = 1 / 4;

export type Reports = { readonly reports: number; readonly reportsMin: number };

/** Its reports, where it hardly looks at anything of the server. */
const reportsOf = (talk: Talk, contact: Contact): Reports | undefined => {
  // Who speaks in the clear at the port of TLS wants to pass a firewall, whatever the page is called.
  const isHidden = has(contact, CLUE.sends) && contact.toPort === TLS_PORT;
  if (has(contact, CLUE.looks)) talk.looks = (talk.looks ?? 0) + 1;
  else if (isHidden || (has(contact, CLUE.reports) && !isOpen(contact)))
    talk.reports = (talk.reports ?? 0) + 1;
  const { reports = 0, looks = 0 } = talk;
  const isOdd = has(contact, CLUE.numbered) || contact.toPort === TLS_PORT;
  const reportsMin = isOdd ? REPORTS_ODD_MIN : REPORTS_MIN;
  const isBlind = reports >= reportsMin && looks <= LOOKS_PER_REPORT_MAX * reports;
  return isBlind ? { reports, reportsMin } : undefined;
};

const keyOf = ({ source, target, toPort }: Contact): string => `${source}${target}${toPort}`;

/** Whether the host brings something to a page there, and has never looked at any. */
export const isBlindAt = ({ talks }: Orders, contact: Contact): boolean => {
  if (!has(contact, CLUE.reports)) return false;
  const key = keyOf(contact);
  const talk = talks.settled.get(key) ?? talks.fresh.get(key);
  return talk !== undefined && (talk.looks ?? 0) === 0;
};

const ASKED_KEPT = 24;
export const SAME_ANSWERS = 12;
export const PATHS_MIN = 3;
export const SAME_SHARE_MIN = 0.75;
const ANSWER_BYTES_MAX = 2_048;
/** A page fetches its parts within seconds; who waits for orders goes on asking. */
const ASKED_FOR_S = 60;
/** Whoever looks after a server asks by the clock; who hides does not. */
const CLOCK_SPREAD_MAX = 0.03;
/** So many may ask for the same from one address, each by a clock of its own. */
const CLOCKS_MAX = 3;
/** Of so many times each has a next one after the same while, and of so large a share of all; clocks are set anew, too. */
const ROUNDS_MIN = 3;
const CLOCK_SHARE_MIN = 0.5;

export type SameAnswers = { readonly answers: number; readonly paths: number };

export const middleOf = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/** Whether most of the times, which are in their order, come again after the same while. */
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

/** Where each page follows the same ones, a monitor goes round; a program that hides draws lots. */
const ROUND_SHARE_MIN = 0.6;

/** One clock for all pages, which come in no order. */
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
  asked.push({ atS: beganS, path, downBytes });
  // Connections whose end the sensor has lost are told minutes later, and alone they would have no rhythm.
  asked.sort((a, b) => a.atS - b.atS);
  if (asked.length > ASKED_KEPT) asked.shift();
  if (asked.length < SAME_ANSWERS) return undefined;
  const usual = middleOf(asked.map((one) => one.downBytes));
  const same = asked.filter((one) => one.downBytes === usual);
  if (usual > ANSWER_BYTES_MAX || same.length < SAME_SHARE_MIN * asked.length) return undefined;
  if (same.at(-1)!.atS - same[0]!.atS < ASKED_FOR_S) return undefined;
  // A page counts its visits under an address of its own each time.
  const paths = [...Map.groupBy(same, (one) => one.path).values()].filter(
    (times) => times.length > 1,
  );
  const isWatched = paths.some((times) => isByTheClock(times.map(({ atS }) => atS)));
  if (paths.length < PATHS_MIN || (isWatched && !isByLot(same))) return undefined;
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

/** Whether a person sits in this chat; only its first part tells, and it may last for days. */
const isPersonsChat = ({ talks }: Orders, contact: Contact): boolean => {
  if (!isChatPort(contact.toPort)) return false;
  const key = keyOf(contact);
  if (contact.isBegun && has(contact, CLUE.hello)) {
    keptAt(talks, key, newTalk).isPersons = true;
    settleAt(talks, key);
  }
  return talks.settled.get(key)?.isPersons === true;
};

/** What the conversation shows of somebody who gives the host orders; `isInside`: he would be in the own network. */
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
    // The first words are those of a chat, or of something that nobody knows; clients of people ask first what a server can do.
    if (has(contact, CLUE.commands, CLUE.unheard) && !isPersons) return { kind: 'herd' };
    if (!has(contact, CLUE.chats)) return undefined;
    const isHerd = (contact.doubts & DOUBT.numbersMachine) !== 0;
    return isInside || (isChatPort(contact.toPort) && !isHerd) ? undefined : { kind: 'chat' };
  }
  const key = keyOf(contact);
  const talk = keptAt(talks, key, newTalk);
  // Within a network, servers have numbers, odd ports and documents with random names.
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
