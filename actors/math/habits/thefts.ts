/**
 * Detects exfiltration by points, without the day of history that uploads.ts needs. Much more data leaves than returns, and the
 * recipient, the method and the preceding activity each add points. Backups and releases get only one or two of them.
 */

import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { TCP } from '#proto/ip.ts';
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Hosts, isRare, MARK_LASTS_S } from './hosts.ts';
import { favourAt, type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { type Point, pointsIf, sumOf } from './points.ts';
import { isService, isTlsPort, WEB } from './services.ts';

type Load = {
  sinceS: number;
  upBytes: number;
  downBytes: number;
  doubts: number;
  clues: number;
  isOddPort: boolean;
  /** The destination is a file share, which is not normally exposed to the Internet. */
  isShare: boolean;
  /** The destination is a web port. */
  isWeb: boolean;
  /** The data is posted to a script on a server from which nothing was ever fetched. */
  isBlind: boolean;
  /** The server has sent data. `downBytes` does not show that if the connection began before the counted hour. */
  isAnswered?: boolean;
};

export type Thefts = {
  readonly loads: Kept<Load>;
  /** What each host has fetched from the shares of others within an hour, bytes, and when it last did, s. */
  readonly gathered: Lru<string, { readonly sinceS: number; bytes: number; lastS?: number }>;
  /** When each host last loaded a page of a public drop site, s. People do that before they upload. */
  readonly lookers: Map<string, number>;
};
export const newThefts = (pairsMax: number): Thefts => ({
  loads: newKept(pairsMax),
  gathered: newLru(),
  lookers: new Map(),
});

export const THEFT_POINTS = 6;
const HOUR_S = 3_600;
const MUCH_BYTES = 1e6;
const TIMES_MORE = 10;
/** The limits are lower if the channel itself is suspicious: a drop site, or data in URLs, where each request gets a response. */
const ODD_WAY_BYTES = 200_000;
const ODD_WAY_TIMES_MORE = 5;
/** Internal reads count from GATHERED_SHARE of the upload's size. From SAME_SHARE, they are taken to be the uploaded data. */
const GATHERED_SHARE = 1 / 10;
const SAME_SHARE = 1 / 2;
/** SMB, rsync and NFS. */
const SHARES: ReadonlySet<number> = new Set([139, 445, 873, 2049]);
const HOSTS_MAX = 256;
const UNNAMED = CLUE.numbered | CLUE.nameless;

/** Records how much a host reads from internal shares. */
export const gather = ({ gathered }: Thefts, hostsMax: number, contact: Contact): void => {
  const { source, toPort, beganS, downBytes } = contact;
  if (!SHARES.has(toPort) || !(downBytes > 0)) return;
  const known = peek(gathered, source);
  const isRecent = known !== undefined && Math.abs(beganS - known.sinceS) <= HOUR_S;
  const now = isRecent ? known : { sinceS: beganS, bytes: 0 };
  now.bytes += downBytes;
  const lastS = Math.max(contact.endedS, isRecent ? (known.lastS ?? 0) : 0);
  touch(gathered, source, { ...now, lastS }, hostsMax);
};

const gatheredBefore = (gathered: Thefts['gathered'], contact: Contact): number => {
  const read = peek(gathered, contact.source);
  return read !== undefined && isWithin(HOUR_S, read.lastS ?? read.sinceS, contact)
    ? read.bytes
    : 0;
};

const NO_SIGNS = {
  doubts: 0,
  clues: 0,
  isOddPort: false,
  isShare: false,
  isWeb: false,
  isBlind: false,
  isAnswered: false,
};

const BY_TOOL = DOUBT.tool | DOUBT.anybodys;
const PAGE_BYTES = 30_000;

/** Whether a web port carries raw data without HTTP or TLS: an archive, or any data that gets no response. */
const isBare = ({ doubts, clues, isWeb, isAnswered }: Load): boolean =>
  isWeb &&
  ((doubts & DOUBT.archive) !== 0 || isAnswered !== true) &&
  (clues & (CLUE.unheard | CLUE.hello | CLUE.asks)) === CLUE.unheard;

/** Crash reporters also upload archives, but do not claim to be browsers. */
const BLINDLY = DOUBT.archive | DOUBT.pretends;

/** Legitimate storage services have names, and their clients identify themselves. */
const isPutByNumber = ({ doubts, clues }: Load): boolean =>
  (doubts & (DOUBT.puts | DOUBT.stated)) === DOUBT.puts && (clues & CLUE.numbered) !== 0;

/** Whether a program connects by IP address, and sends no server name (TLS) or no user agent (HTTP). */
const isUnsaid = ({ doubts, clues }: Load): boolean => {
  const isTool = (doubts & (DOUBT.tool | DOUBT.blunt)) !== 0;
  const isNameless = (clues & CLUE.nameless) !== 0 && (doubts & DOUBT.unnamed) !== 0;
  return (
    (isTool && isNameless) || ((clues & CLUE.numbered) !== 0 && (doubts & DOUBT.agentless) !== 0)
  );
};

const pointsOf = (load: Load, gathered: number): Point[] => {
  const { upBytes, doubts, clues, isOddPort, isShare, isBlind } = load;
  const isDrive = (doubts & DOUBT.drive) !== 0;
  return [
    { name: 'muchSent', points: 3 },
    ...pointsIf((doubts & DOUBT.unnamed) !== 0 || (clues & UNNAMED) !== 0, 'unnamed', 1),
    ...pointsIf((clues & CLUE.lone) !== 0, 'lone', 1),
    ...pointsIf(isShare || isDrive, 'shareOutside', 2),
    ...pointsIf((doubts & DOUBT.scripted) !== 0 && !isDrive, 'scripted', 1),
    ...pointsIf(isPutByNumber(load), 'putByNumber', 2),
    ...pointsIf((doubts & DOUBT.archive) !== 0, 'archive', 1),
    ...pointsIf(isOddPort, 'oddPort', 1),
    ...pointsIf((doubts & DOUBT.dropPlace) !== 0, 'dropPlace', 2),
    // People upload their own files with a browser, to sites that need an account.
    ...pointsIf((doubts & DOUBT.dropPlace) !== 0 && (doubts & BY_TOOL) !== 0, 'byTool', 1),
    ...pointsIf(gathered >= GATHERED_SHARE * upBytes, 'gathered', 2),
    ...pointsIf((doubts & DOUBT.shell) !== 0, 'throughShell', 1),
    ...pointsIf(gathered >= SAME_SHARE * upBytes && (doubts & DOUBT.tool) !== 0, 'passedOn', 1),
    ...pointsIf((doubts & DOUBT.tellsByAsking) !== 0, 'inQuestions', 2),
    ...pointsIf((doubts & DOUBT.toItself) !== 0, 'toItself', 2),
    ...pointsIf((doubts & DOUBT.sealed) !== 0, 'sealed', 2),
    ...pointsIf(isBare(load), 'bare', 2),
    ...pointsIf((doubts & DOUBT.loot) !== 0, 'loot', 2),
    ...pointsIf(isUnsaid(load), 'unsaid', 2),
    ...pointsIf(isBlind && (doubts & BLINDLY) === BLINDLY, 'blindly', 2),
  ];
};

/** One of these signs is required, because backups and releases to named servers can collect the other points. */
const STRANGE: ReadonlySet<string> = new Set([
  ...['unnamed', 'lone', 'dropPlace', 'shareOutside', 'inQuestions', 'toItself', 'sealed'],
  ...['bare', 'blindly', 'loot'],
]);

const isMuch = ({ upBytes, downBytes, doubts }: Load): boolean => {
  const isOddWay = (doubts & (DOUBT.dropPlace | DOUBT.tellsByAsking)) !== 0;
  const [bytesMin, times] = isOddWay
    ? [ODD_WAY_BYTES, ODD_WAY_TIMES_MORE]
    : [MUCH_BYTES, TIMES_MORE];
  return upBytes >= bytesMin && upBytes >= times * downBytes;
};

/** Whether data that was read from a share is uploaded by a program. People would use a browser. */
const isPassedOn = ({ upBytes, clues, doubts }: Load, gathered: number): boolean =>
  gathered >= SAME_SHARE * upBytes && ((clues & CLUE.hello) === 0 || (doubts & DOUBT.tool) !== 0);

const ASKED_MIN = 5;

/** Whether the host also polls the drop site at fixed intervals, as malware does that is controlled through a chat bot. */
export const isInbox = (theft: readonly Point[], { beats }: Contact): boolean =>
  beats >= ASKED_MIN && theft.some(({ name }) => name === 'dropPlace');

/** For an outbound contact, returns the points for exfiltration if they reach the limit. */
export const carryOff = (
  { loads, gathered, lookers }: Thefts,
  hosts: Hosts,
  contact: Contact,
  isBlind: boolean,
): readonly Point[] | undefined => {
  const { source, target, protocol, toPort, beganS, upBytes, downBytes, doubts, clues } = contact;
  if (protocol !== TCP || (doubts & DOUBT.shares) !== 0) return undefined;
  if ((doubts & DOUBT.dropPlace) !== 0 && downBytes >= PAGE_BYTES) {
    renew(lookers, source, beganS, HOSTS_MAX);
  }
  // An FTP control connection counts too, because it names the files that the data connection carries.
  if (!(upBytes > downBytes) && (doubts & DOUBT.delivers) === 0) return undefined;
  const key = `${source}${target}`;
  const load = keptAt(loads, key, () => ({
    sinceS: beganS,
    upBytes: 0,
    downBytes: 0,
    ...NO_SIGNS,
  }));
  if (!isWithin(HOUR_S, load.sinceS, contact)) {
    Object.assign(load, { sinceS: beganS, upBytes: 0, downBytes: 0 });
    // A connection that goes on keeps its signs, because only its start shows the client and the protocol.
    if (contact.isBegun) Object.assign(load, NO_SIGNS);
  }
  load.upBytes += upBytes;
  load.downBytes += downBytes;
  // If the capture does not identify the client, it counts as a tool unless the host has lately loaded a page of a drop site.
  const hasLooked = isWithin(MARK_LASTS_S, lookers.get(source) ?? 0, contact);
  const isUnseen = (doubts & DOUBT.halfHello) !== 0 && !hasLooked;
  load.doubts |= doubts | (isUnseen ? DOUBT.tool : 0);
  load.clues |= clues;
  load.isOddPort ||= !WEB.has(toPort) && !isService(toPort) && !isTlsPort(toPort);
  load.isShare ||= SHARES.has(toPort);
  load.isWeb ||= WEB.has(toPort);
  load.isBlind ||= isBlind;
  load.isAnswered ||= load.downBytes > 0;
  if (upBytes >= ODD_WAY_TIMES_MORE * downBytes || (doubts & DOUBT.delivers) !== 0)
    favourAt(loads, key);
  if (!isMuch(load)) return undefined;
  settleAt(loads, key);
  if (!isRare(hosts, target, source)) return undefined;
  const fetched = gatheredBefore(gathered, contact);
  const points = pointsOf(load, fetched);
  const isStranger = points.some(({ name }) => STRANGE.has(name)) || isPassedOn(load, fetched);
  return isStranger && sumOf(points) >= THEFT_POINTS ? points : undefined;
};
