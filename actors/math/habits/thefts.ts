/**
 * Detects exfiltration by points, without the day of history that uploads.ts needs. Much more data leaves than returns, and the
 * recipient, the method and the preceding activity each add points. Backups and releases get only one or two of them.
 */

import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Hosts, isRare } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { type Point, pointsIf, sumOf } from './points.ts';
import { isService, isTlsPort, WEB } from './services.ts';

type Load = {
  sinceS: number;
  upBytes: number;
  downBytes: number;
  doubts: number;
  clues: number;
  isOddPort: boolean;
  /** It is a share, which nobody has on the Internet on purpose. */
  isShare: boolean;
  /** It goes to a port of the web. */
  isWeb: boolean;
  /** It goes to a page that a program makes, at a server of which nothing was ever looked at. */
  isBlind: boolean;
};

export type Thefts = {
  readonly loads: Kept<Load>;
  /** What each host has fetched from the shares of others within an hour, bytes. */
  readonly gathered: Map<string, { readonly sinceS: number; bytes: number }>;
  /** Hosts that have looked at a page of a place where anybody may leave files, as people do before they leave some; when, s. */
  readonly lookers: Map<string, number>;
};
export const newThefts = (pairsMax: number): Thefts => ({
  loads: newKept(pairsMax),
  gathered: new Map(),
  lookers: new Map(),
});

export const THEFT_POINTS = 6;
const HOUR_S = 3_600;
const MUCH_BYTES = 1e6;
const TIMES_MORE = 10;
/** Where the way alone is odd: texts left at a drop place, and data put into questions, of which each is answered. */
const ODD_WAY_BYTES = 200_000;
const ODD_WAY_TIMES_MORE = 5;
/** Of what leaves, so much was fetched within the own network before; and so much, where it is the same that leaves. */
const GATHERED_SHARE = 1 / 10;
const SAME_SHARE = 1 / 2;
/** Of Windows (SMB), of Unix (NFS), and what copies folders in the clear (rsync). */
const SHARES: ReadonlySet<number> = new Set([139, 445, 873, 2049]);
const HOSTS_MAX = 256;
const UNNAMED = CLUE.numbered | CLUE.nameless;

/** Hears what a host fetches within its own network. */
export const gather = ({ gathered }: Thefts, contact: Contact): void => {
  const { source, toPort, beganS, downBytes } = contact;
  if (!SHARES.has(toPort) || !(downBytes > 0)) return;
  const known = gathered.get(source);
  const isRecent = known !== undefined && Math.abs(beganS - known.sinceS) <= HOUR_S;
  const now = isRecent ? known : { sinceS: beganS, bytes: 0 };
  now.bytes += downBytes;
  renew(gathered, source, now, HOSTS_MAX);
};

const BY_TOOL = DOUBT.tool | DOUBT.anybodys;
const PAGE_BYTES = 30_000;

/** A line of the web or of TLS carries an archive, or anything to which not a word is answered, and nothing that speaks to a server. */
const isBare = ({ doubts, clues, isWeb, downBytes }: Load): boolean =>
  isWeb &&
  ((doubts & DOUBT.archive) !== 0 || downBytes === 0) &&
  (clues & (CLUE.unheard | CLUE.hello | CLUE.asks)) === CLUE.unheard;

/** Programs that report their crashes do not say that they are browsers. */
const BLINDLY = DOUBT.archive | DOUBT.pretends;

/** Stores of files have names, and programs that keep something there say their own. */
const isPutByNumber = ({ doubts, clues }: Load): boolean =>
  (doubts & (DOUBT.puts | DOUBT.stated)) === DOUBT.puts && (clues & CLUE.numbered) !== 0;

/** A program does not tell a server with a number whom it wants over TLS, or on the web who it is. */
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
    // Who takes what he has himself drops it with a browser, and needs an account.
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

/** Backups and releases go to servers that have a name, whatever else speaks against them. */
const STRANGE: ReadonlySet<string> = new Set([
  ...['unnamed', 'lone', 'dropPlace', 'shareOutside', 'inQuestions', 'toItself', 'sealed'],
  ...['bare', 'blindly', 'loot'],
]);
const TCP = 6;

const isMuch = ({ upBytes, downBytes, doubts }: Load): boolean => {
  const isOddWay = (doubts & (DOUBT.dropPlace | DOUBT.tellsByAsking)) !== 0;
  const [bytesMin, times] = isOddWay
    ? [ODD_WAY_BYTES, ODD_WAY_TIMES_MORE]
    : [MUCH_BYTES, TIMES_MORE];
  return upBytes >= bytesMin && upBytes >= times * downBytes;
};

/** What was fetched from a share leaves at once, and no browser sends it, as people do. */
const isPassedOn = ({ upBytes, clues, doubts }: Load, gathered: number): boolean =>
  gathered >= SAME_SHARE * upBytes && ((clues & CLUE.hello) === 0 || (doubts & DOUBT.tool) !== 0);

const ASKED_MIN = 5;

/** Where loot is left, the next order is asked for by the clock: bots of chats are led in this way. */
export const isInbox = (theft: readonly Point[], { beats }: Contact): boolean =>
  beats >= ASKED_MIN && theft.some(({ name }) => name === 'dropPlace');

/** What speaks for a theft, where it is enough; the host has called somebody outside. */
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
  // Files have a connection of their own, beside the one that names them.
  if (!(upBytes > downBytes) && (doubts & DOUBT.delivers) === 0) return undefined;
  const key = `${source}${target}`;
  const load = keptAt(loads, key, () => ({
    ...{ sinceS: beganS, upBytes: 0, downBytes: 0, doubts: 0, clues: 0 },
    ...{ isOddPort: false, isShare: false, isWeb: false, isBlind: false },
  }));
  if (!isWithin(HOUR_S, load.sinceS, contact)) {
    Object.assign(load, { sinceS: beganS, upBytes: 0, downBytes: 0 });
  }
  load.upBytes += upBytes;
  load.downBytes += downBytes;
  // Where the capture does not tell who is at work, a page that nobody has looked at does.
  const isUnseen = (doubts & DOUBT.halfHello) !== 0 && !lookers.has(source);
  load.doubts |= doubts | (isUnseen ? DOUBT.tool : 0);
  load.clues |= clues;
  load.isOddPort ||= !WEB.has(toPort) && !isService(toPort) && !isTlsPort(toPort);
  load.isShare ||= SHARES.has(toPort);
  load.isWeb ||= WEB.has(toPort);
  load.isBlind ||= isBlind;
  if (!isMuch(load)) return undefined;
  settleAt(loads, key);
  if (!isRare(hosts, target, source)) return undefined;
  const fetched = gathered.get(source)?.bytes ?? 0;
  const points = pointsOf(load, fetched);
  const isStranger = points.some(({ name }) => STRANGE.has(name)) || isPassedOn(load, fetched);
  return isStranger && sumOf(points) >= THEFT_POINTS ? points : undefined;
};
