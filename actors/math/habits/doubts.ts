/**
 * Adds up points against an external server. Each sign is harmless alone, and most of them never occur together. No legitimate
 * program sends encoded data, gets binary data that is declared as text, uses no name, and also keeps the connection alive every ten
 * seconds. P2P software talks like that to everybody, so a host with many such peers is exempt.
 */
import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { type Fetches, isSoonAfter } from './after-program.ts';
import { rhythmOf } from './callbacks.ts';
import type { Contact } from './contact.ts';
import { type DeadEnds, isSearching, isStillSearching } from './dead-ends.ts';
import { type Hosts, isRare } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { isSubmission, type Readers } from './mailings.ts';
import { type Point, pointsIf, sumOf } from './points.ts';
import { isMessenger, isService, isTlsPort, WEB } from './services.ts';

/** What one host has shown of its dealings with one address. */
type Dealing = {
  doubts: number;
  clues: number;
  upBytes: number;
  downBytes: number;
  beats: number;
  /** Begin of the newest calls, s. */
  readonly atS: number[];
  /** Ports where the other one was called; the first two. */
  readonly ports: number[];
  /** They met soon after the host had fetched a program, or while it tried others in vain. */
  isAfterProgram?: boolean;
  isFound?: boolean;
  /** When they met first, s. */
  metS?: number;
  /** The host goes on trying others, or has only just met this one. */
  isOneOfMany?: boolean;
  /** The host also reads mail, as people do. */
  isReader?: boolean;
  /** How often it brought coded bytes as a false browser, and looked at anything. */
  brought?: number;
  looks?: number;
  /** Bits of CONTEXT. */
  context?: number;
  /** Strangers call the host itself: as a server it has dealings with others of its kind, whatever their names. */
  isServer?: boolean;
};

/** Strangers of whom a host has reason to doubt: since when, s. */
type Circle = Map<string, number>;

export type Doubts = {
  readonly dealings: Kept<Dealing>;
  readonly circles: Map<string, Circle>;
};
export const newDoubts = (pairsMax: number): Doubts => ({
  dealings: newKept(pairsMax),
  circles: new Map(),
});

export const POINTS_MIN = 6;
/** A stranger with so many is one more point against the others that are met within an hour. */
const ACCOMPLICE_POINTS = 3;
const ACCOMPLICES_MAX = 2;
const SEVERAL_SERVERS = 3;
const ACCOMPLICE_S = 3_600;
/** Beyond this it is a net of equals. */
const CIRCLE_MAX = 6;
const BEATS_MIN = 5;
const CALLS_KEPT = 16;
/** Whoever has found his master stays with him, or comes back. */
const STAYS_S = 60;
/** People and remote accesses (VPN) stay on the line. */
const RETURNS_MIN = 8;
/** Whoever reports says far more than he hears, but what he says has an end. */
const TOLD_BYTES_MIN = 20_000;
const TOLD_BYTES_MAX = 2e6;
const TOLD_PER_HEARD = 10;

const isToldMore = ({ upBytes, downBytes }: Dealing): boolean =>
  upBytes >= TOLD_BYTES_MIN && upBytes <= TOLD_BYTES_MAX && upBytes >= TOLD_PER_HEARD * downBytes;

/** Forms are looked at before they are filled in, and pages that are open bring no bytes of any kind. */
const BROUGHT_MIN = 8;
const isOnlyBringing = ({ brought = 0, looks = 0 }: Dealing): boolean =>
  brought >= BROUGHT_MIN && looks === 0;

/** What it brings to a web server has the form of a known program. */
const isStockWord = ({ doubts, clues }: Pick<Dealing, 'doubts' | 'clues'>): boolean => {
  const both = DOUBT.sealed | DOUBT.stockName;
  return (doubts & both) === both && (clues & CLUE.sends) !== 0;
};

const ofWeb = (dealing: Dealing): Point[] => {
  const { doubts, clues } = dealing;
  const { sealed, masked, agentless, pretends, archive, misplaced, numbersMachine } = DOUBT;
  const isNumbered = (clues & CLUE.numbered) !== 0;
  const isAnonymous = isNumbered || (doubts & agentless) !== 0;
  const isNumbering = (doubts & numbersMachine) !== 0;
  const isNobody = isNumbered && (doubts & agentless) !== 0;
  // People read about sinkholes, too.
  const isLooking = (doubts & (agentless | pretends)) !== 0;
  const isCheap = ((dealing.context ?? 0) & CONTEXT.cheap) !== 0 && (doubts & pretends) !== 0;
  return [
    ...pointsIf(isNumbering, 'numbersMachine', 2),
    ...pointsIf((isNumbering || isNobody || isCheap) && isToldMore(dealing), 'toldMore', 2),
    ...pointsIf(isCheap, 'cheapName', 2),
    ...pointsIf(isCheap && ((dealing.context ?? 0) & CONTEXT.searched) !== 0, 'searched', 2),
    ...pointsIf(isLooking && ((dealing.context ?? 0) & CONTEXT.sinkhole) !== 0, 'sinkhole', 4),
    ...pointsIf((doubts & sealed) !== 0, 'sealed', 2),
    ...pointsIf((doubts & masked) !== 0, 'masked', 2),
    ...pointsIf((doubts & sealed) !== 0 && (doubts & masked) !== 0, 'bothWays', 1),
    ...pointsIf((doubts & agentless) !== 0, 'agentless', 2),
    ...pointsIf((doubts & pretends) !== 0, 'pretends', 1),
    ...pointsIf((clues & CLUE.reports) !== 0, 'reports', 1),
    ...pointsIf((doubts & misplaced) !== 0, 'toPicture', 1),
    ...pointsIf(isOnlyBringing(dealing), 'onlyBrings', 2),
    ...pointsIf(isStockWord(dealing), 'stockWord', 4),
    ...pointsIf((doubts & archive) !== 0 && isAnonymous, 'archive', 2),
    ...pointsIf((clues & CLUE.sends) !== 0 && isNumbered, 'brings', 1),
  ];
};

/** Servers without a name are those of remote accesses, at ports like the web's; whoever reads his mail knows the name. */
const ACCESS: ReadonlySet<number> = new Set([444, 4433, 4434, 8444]);
const isExpected = (port: number, doubts: number): boolean =>
  port % 1_000 === 443 || ACCESS.has(port) || (isTlsPort(port) && (doubts & DOUBT.unnamed) === 0);

/** It knows a name that anybody gets, and does not say it to the server, which stands where no others do. */
const isSecretive = ({ doubts, clues }: Dealing): boolean =>
  (clues & CLUE.nameless) !== 0 && (doubts & DOUBT.anybodys) !== 0;

/** Browsers offer protocols of the web; with them people look after machines that have certificates of their own. */
const ofKeys = (dealing: Dealing): Point[] => {
  const { doubts, clues, upBytes, downBytes, ports, atS } = dealing;
  const isOdd = !ports.some((port) => isExpected(port, doubts));
  if (upBytes + downBytes > TOLD_BYTES_MAX) return [];
  if ((clues & CLUE.lone) === 0) {
    const isTool = (doubts & (DOUBT.blunt | DOUBT.tool)) !== 0;
    return pointsIf(isTool && isOdd && isSecretive(dealing), 'secretive', 3);
  }
  if ((doubts & DOUBT.blunt) === 0) return [];
  return [
    { name: 'lone', points: 2 },
    ...pointsIf((doubts & DOUBT.selfMade) !== 0, 'selfMade', 1),
    ...pointsIf((doubts & DOUBT.stockName) !== 0, 'stockName', 2),
    ...pointsIf(isOdd, 'oddPort', 1),
    ...pointsIf(atS.length >= RETURNS_MIN, 'comesBack', 1),
  ];
};

/** Programs that look for news call now and then, and those that wait for orders so often within the hour. */
const HAUNTED_CALLS = 12;
const HAUNTED_S = 3_000;

const isHaunting = ({ atS, upBytes, downBytes }: Dealing): boolean => {
  const newest = atS.toSorted((a, b) => a - b).slice(-HAUNTED_CALLS);
  const isOften = newest.length === HAUNTED_CALLS && newest.at(-1)! - newest[0]! <= HAUNTED_S;
  return isOften && upBytes + downBytes <= TOLD_BYTES_MAX;
};

/**
 * A program calls a server over TLS whose certificate is like any other: then it matters how it came to know that name. Nobody builds on
 * a name that costs nothing, or looks for his own server among others that do not exist.
 */
const ofName = (dealing: Dealing): Point[] => {
  const { doubts, clues, context = 0 } = dealing;
  const isProgram = (clues & CLUE.hello) !== 0 && (doubts & (DOUBT.blunt | DOUBT.tool)) !== 0;
  const isStrange = (context & (CONTEXT.cheap | CONTEXT.searched)) !== 0;
  if (!isProgram || !isStrange || (context & CONTEXT.maker) !== 0 || dealing.isServer === true)
    return [];
  return [
    { name: 'program', points: 1 },
    ...pointsIf((context & CONTEXT.searched) !== 0, 'searched', 3),
    ...pointsIf((context & CONTEXT.cheap) !== 0, 'cheapName', 3),
    ...pointsIf(isToldMore(dealing), 'toldMore', 2),
    ...pointsIf(isHaunting(dealing), 'haunts', 2),
  ];
};

/** A shell at a port of the web is meant to pass a firewall. */
const ofShell = ({ doubts, ports }: Dealing): Point[] =>
  pointsIf((doubts & DOUBT.shell) !== 0 && ports.every((port) => WEB.has(port)), 'hiddenShell', 5);

/** Where somebody has a browser, the other programs have names for their servers, too. */
const isBesideBrowser = ({ doubts, context = 0 }: Dealing): boolean =>
  (context & CONTEXT.person) !== 0 && (doubts & (DOUBT.unnamed | DOUBT.anybodys)) === DOUBT.unnamed;

const ofWords = (dealing: Dealing): Point[] => {
  const { clues, doubts, ports } = dealing;
  // Files have lines of their own (FTP), on which nothing ever comes back.
  const isFile = dealing.downBytes === 0 || (doubts & DOUBT.delivers) !== 0;
  const isStrange = (clues & (CLUE.unheard | CLUE.hello)) === CLUE.unheard && !isFile;
  // Whose words have the form of a known program is none of the services that stand there otherwise.
  const isStock = (doubts & DOUBT.stockName) !== 0;
  if (!isStrange || (ports.some(isService) && !isStock)) return [];
  const isHidden = ports.every((port) => WEB.has(port));
  // Messengers pass firewalls there, too, but have names of their own.
  if (isHidden && !isStock) {
    const isSearched = ((dealing.context ?? 0) & CONTEXT.searched) !== 0;
    const isOdd = (doubts & DOUBT.anybodys) !== 0 || isBesideBrowser(dealing) || isSearched;
    if (!isOdd || (clues & CLUE.asks) !== 0) return [];
    return [{ name: 'hidden', points: 3 }, ...pointsIf(isSearched, 'searched', 3)];
  }
  return [
    { name: isHidden ? 'hidden' : 'unheard', points: 3 },
    ...pointsIf(isStock, 'stockForm', 3),
    ...pointsIf(isToldMore(dealing), 'toldMore', 2),
  ];
};

/** Who looks at a site of such a place has a browser for it. */
const ofMine = ({ doubts, ports }: Dealing): Point[] => {
  if ((doubts & DOUBT.mine) === 0) return [];
  const isBrowser = (doubts & DOUBT.tool) === 0 && ports.every((port) => WEB.has(port));
  return isBrowser ? [] : [{ name: 'mine', points: 6 }];
};

const ofPlace = ({ doubts, clues }: Dealing): Point[] => {
  const isNamed = (doubts & DOUBT.anybodys) !== 0;
  const isUnnamed =
    (!isNamed && (doubts & DOUBT.unnamed) !== 0) || (clues & (CLUE.numbered | CLUE.nameless)) !== 0;
  return [
    ...pointsIf(isUnnamed, 'unnamed', 1),
    ...pointsIf(isNamed, 'anybodys', 2),
    ...pointsIf((doubts & DOUBT.knowsItself) !== 0, 'knowsItself', 1),
  ];
};

/** Programs that look over somebody's shoulder ask where they are, and mail what they saw; who writes mail himself reads some. */
const isOnlyWriting = ({ doubts, ports, atS, isReader }: Dealing): boolean =>
  (doubts & DOUBT.knowsItself) !== 0 &&
  atS.length > 1 &&
  ports.every(isSubmission) &&
  isReader !== true;

const ofDelivery = (dealing: Dealing): Point[] => {
  const { doubts } = dealing;
  return [
    ...pointsIf(isOnlyWriting(dealing), 'onlyWrites', 5),
    ...pointsIf((doubts & DOUBT.delivers) !== 0, 'delivers', 1),
    ...pointsIf((doubts & DOUBT.loot) !== 0, 'loot', 4),
    ...pointsIf((doubts & DOUBT.toItself) !== 0, 'toItself', 1),
  ];
};

/**
 * What the host did before. Tor says names that nobody has asked for, and tries many servers; nodes of a net (P2P) do so in a language
 * of their own.
 */
const ofPast = ({ clues, isAfterProgram, isFound, isOneOfMany }: Dealing): Point[] => {
  const isNameless = (clues & (CLUE.nameless | CLUE.hello)) !== CLUE.hello;
  const isNode = isOneOfMany === true && (clues & CLUE.unheard) !== 0;
  return [
    ...pointsIf(isAfterProgram === true, 'afterProgram', 2),
    ...pointsIf(isFound === true && isNameless && !isNode, 'found', 2),
  ];
};

/** By words within one conversation, or by several of them. */
const isRegular = ({ beats, atS }: Dealing): boolean =>
  beats >= BEATS_MIN || rhythmOf({ atS: atS.toSorted((a, b) => a - b) }) !== undefined;

/** What no program says that somebody has installed. */
const SPOKEN: ReadonlySet<string> = new Set(['unheard', 'hidden']);

/** Points that say what kind of talk it is; without any, its place and its rhythm mean nothing. */
const pointsOf = (dealing: Dealing): Point[] => {
  const isSharer = (dealing.doubts & DOUBT.shares) !== 0;
  const own = isSharer ? [] : [...ofKeys(dealing), ...ofWords(dealing)];
  const [delivered, others] = [
    ofDelivery(dealing),
    [...ofWeb(dealing), ...own, ...ofName(dealing), ...ofShell(dealing), ...ofMine(dealing)],
  ];
  if (delivered.length + others.length === 0) return [];
  return [
    ...others,
    ...delivered,
    ...ofPlace(dealing),
    ...(others.length > 0 ? ofPast(dealing) : []),
    // Mail goes out by the clock wherever programs write it.
    // ... and SSH keeps its lines open by it.
    ...pointsIf(
      others.some(({ name }) => name !== 'hiddenShell') && isRegular(dealing),
      'beats',
      1,
    ),
    ...pointsIf(
      others.some(({ name }) => SPOKEN.has(name)) && isBesideBrowser(dealing),
      'besideBrowser',
      1,
    ),
    ...pointsIf(dealing.ports.length > 1, 'twoPorts', 1),
  ];
};

/** A long connection is cut into flows, and the later ones begin in the middle of what a web request brings. */
const isRestOfRequest = ({ clues, ports }: Dealing, { isBegun, toPort }: Contact): boolean =>
  !isBegun && (clues & CLUE.asks) !== 0 && ports.includes(toPort);

const add = (dealing: Dealing, contact: Contact): void => {
  dealing.doubts |= contact.doubts;
  dealing.clues |= isRestOfRequest(dealing, contact)
    ? contact.clues & ~CLUE.unheard
    : contact.clues;
  dealing.context = (dealing.context ?? 0) | contact.context;
  dealing.upBytes += contact.upBytes;
  dealing.downBytes += contact.downBytes;
  dealing.beats += contact.beats;
  if ((contact.clues & CLUE.looks) !== 0) dealing.looks = (dealing.looks ?? 0) + 1;
  else if ((contact.doubts & DOUBT.anyBytes) !== 0) dealing.brought = (dealing.brought ?? 0) + 1;
  const { ports, atS } = dealing;
  if (contact.isBegun) atS.push(contact.beganS);
  if (atS.length > CALLS_KEPT) atS.shift();
  if (ports.length < 2 && !ports.includes(contact.toPort)) ports.push(contact.toPort);
};

const TCP = 6;
const SPEAKING = CLUE.unheard | CLUE.lone | CLUE.reports | CLUE.numbered;

/**
 * Within a network servers have numbers and certificates of their own. Nobody's habit is a false browser that brings coded bytes, and
 * gets such bytes as a page, or brings them to an address that somebody has made up.
 */
const ofOwnServer = (dealing: Dealing): readonly Point[] | undefined => {
  const { doubts, clues } = dealing;
  const { sealed, masked, pretends } = DOUBT;
  if ((doubts & sealed) === 0 || (doubts & pretends) === 0) return undefined;
  const isMadeUp = (clues & (CLUE.madeUp | CLUE.numbered)) === (CLUE.madeUp | CLUE.numbered);
  if ((doubts & masked) === 0 && !isMadeUp && !isStockWord(dealing)) return undefined;
  const points = [...ofWeb(dealing), ...pointsIf(isMadeUp, 'madeUp', 2)];
  return sumOf(points) >= POINTS_MIN ? points : undefined;
};

/** What the host has done before. */
export type Past = {
  readonly fetches: Fetches;
  readonly deadEnds: DeadEnds;
  readonly readers: Readers;
};

/** What speaks against the one that the host has called, where it is enough. */
export const doubt = (
  { dealings, circles }: Doubts,
  hosts: Hosts,
  contact: Contact,
  isInside: boolean,
  { fetches, deadEnds, readers }: Past,
): readonly Point[] | undefined => {
  const { source, target, doubts, clues, protocol, beganS } = contact;
  const key = `${source}${target}`;
  if (protocol !== TCP || isMessenger(contact.to)) return undefined;
  const isKnown = dealings.settled.has(key) || dealings.fresh.has(key);
  if (!isKnown && doubts === 0 && (clues & SPEAKING) === 0) return undefined;
  const dealing = keptAt(dealings, key, () => ({
    ...{ doubts: 0, clues: 0, upBytes: 0, downBytes: 0, beats: 0, atS: [], ports: [] },
  }));
  if (dealing.atS.length === 0) dealing.isAfterProgram = isSoonAfter(fetches, source, beganS);
  dealing.isFound ||= isSearching(deadEnds, source, beganS);
  dealing.isReader = readers.has(source);
  dealing.isServer = hosts.known.get(source)?.isCalled === true;
  add(dealing, contact);
  dealing.metS ??= beganS;
  const isNew = contact.endedS - dealing.metS < STAYS_S;
  dealing.isOneOfMany = isNew || isStillSearching(deadEnds, source, dealing.metS);
  if (isInside) return ofOwnServer(dealing);
  const points = pointsOf(dealing);
  const sum = sumOf(points);
  if (sum < ACCOMPLICE_POINTS || !isRare(hosts, target, source)) return undefined;
  settleAt(dealings, key);
  const circle = circles.get(source) ?? new Map<string, number>();
  renew(circle, target, beganS, 2 * CIRCLE_MAX);
  renew(circles, source, circle, hosts.sizeMax);
  // Nobody has a net of web servers without names that answer in bytes.
  const isWeb = points.some(({ name }) => name === 'masked' || name === 'sealed');
  if (circle.size > CIRCLE_MAX && !isWeb) return undefined;
  const others = [...circle].filter(
    ([other, atS]) => other !== target && Math.abs(beganS - atS) <= ACCOMPLICE_S,
  );
  // Sites and programs with a language of their own have many servers; a certificate of one's own is seldom met twice.
  const hasKeys = points.some(({ name }) => name === 'lone');
  // Tor says names that nobody has asked for; a browser for it has three such servers at most.
  const isTor = (clues & CLUE.nameless) === 0 && (dealing.doubts & DOUBT.unnamed) !== 0;
  const isBand = isWeb && points.some(({ name }) => name === 'unnamed');
  const needed = isTor || isBand ? SEVERAL_SERVERS : 1;
  // Volunteers have names for their servers, and a program calls a dozen of them.
  const isNamed = (dealing.doubts & DOUBT.unnamed) === 0 && (dealing.clues & CLUE.nameless) === 0;
  const isAlone = !((hasKeys && !isNamed) || isBand) || others.length < needed;
  const accomplices = isAlone ? 0 : Math.min(ACCOMPLICES_MAX, others.length);
  const all = [...points, ...pointsIf(accomplices > 0, 'accomplice', accomplices)];
  return sumOf(all) >= POINTS_MIN ? all : undefined;
};
