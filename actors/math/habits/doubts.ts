/**
 * Adds up points against an external server. Each sign is harmless alone, and most of them never occur together. No legitimate
 * program sends encoded data, gets binary data that is declared as text, uses no name, and also keeps the connection alive every ten
 * seconds. P2P software talks like that to everybody, so a host with many such peers is exempt.
 */

import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { TCP } from '#proto/ip.ts';
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { type Fetches, isSoonAfter } from './after-program.ts';
import { rhythmOf } from './callbacks.ts';
import { watchedAt } from './clock.ts';
import type { Contact } from './contact.ts';
import { type DeadEnds, isSearching, isStillSearching } from './dead-ends.ts';
import { type Hosts, isRare, MARK_LASTS_S } from './hosts.ts';
import { isRenewedAt, type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { isSubmission, type Readers, readsMail } from './mailings.ts';
import { type Point, pointsIf, sumOf } from './points.ts';
import { isMessenger, isService, isTlsPort, WEB } from './services.ts';

/** The traffic between one host and one server. It ends after a long silence, since hosts are cleaned and addresses reassigned. */
type Dealing = {
  seenS?: number;
  doubts: number;
  clues: number;
  upBytes: number;
  downBytes: number;
  beats: number;
  /** The start times of the newest connections, s. */
  readonly atS: number[];
  /** The first two server ports that were contacted. */
  readonly ports: number[];
  /** The host contacted the server soon after it downloaded an executable, or while it failed to reach others. */
  isAfterProgram?: boolean;
  isFound?: boolean;
  /** The time of the first contact, s. */
  metS?: number;
  /** The host keeps trying other servers, or has only just contacted this one. */
  isOneOfMany?: boolean;
  /** The host also reads mail, as people do. */
  isReader?: boolean;
  /** How often the host posted encoded data as a fake browser, and how often it fetched anything. */
  brought?: number;
  looks?: number;
  /** Bits of CONTEXT. */
  context?: number;
  /** The host accepts external connections. As a server, it contacts other servers with all kinds of names. */
  isServer?: boolean;
};

/** The suspicious servers of one host, each with the time of its latest contact, s. */
type Circle = Map<string, number>;

export type Doubts = {
  readonly dealings: Kept<Dealing>;
  readonly circles: Lru<string, Circle>;
};
export const newDoubts = (pairsMax: number): Doubts => ({
  dealings: newKept(pairsMax),
  circles: newLru(),
});

export const POINTS_MIN = 6;
/** A server with this many points adds one point to the others that the host contacts within an hour. */
const ACCOMPLICE_POINTS = 3;
const ACCOMPLICES_MAX = 2;
const SEVERAL_SERVERS = 3;
const ACCOMPLICE_S = 3_600;
/** A host with more suspicious peers than this is taken for a P2P node. */
const CIRCLE_MAX = 6;
const BEATS_MIN = 5;
const CALLS_KEPT = 16;
/** Malware that has found its C2 server stays connected or reconnects. */
const STAYS_S = 60;
/** People and VPN clients stay connected instead of reconnecting this often. */
const RETURNS_MIN = 8;
/** Malware that reports on its host sends far more than it receives, but only a limited amount. */
const TOLD_BYTES_MIN = 20_000;
const TOLD_BYTES_MAX = 2e6;
const TOLD_PER_HEARD = 10;

const isToldMore = ({ upBytes, downBytes }: Dealing): boolean =>
  upBytes >= TOLD_BYTES_MIN && upBytes <= TOLD_BYTES_MAX && upBytes >= TOLD_PER_HEARD * downBytes;

/** People fetch a form before they submit it, and open pages do not post arbitrary binary data. */
const BROUGHT_MIN = 8;
const isOnlyBringing = ({ brought = 0, looks = 0 }: Dealing): boolean =>
  brought >= BROUGHT_MIN && looks === 0;

/** Whether the posted data has the format of a known C2 framework. */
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
  // People also read pages about sinkholes, so real browsers are exempt.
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

/** VPN gateways are contacted without a name, on ports that resemble 443. Mail clients know their server's name. */
const ACCESS: ReadonlySet<number> = new Set([444, 4433, 4434, 8444]);
const isExpected = (port: number, doubts: number): boolean =>
  port % 1_000 === 443 || ACCESS.has(port) || (isTlsPort(port) && (doubts & DOUBT.unnamed) === 0);

/** The client resolved a dynamic DNS name, but does not send it as SNI. This counts only on an unusual port. */
const isSecretive = ({ doubts, clues }: Dealing): boolean =>
  (clues & CLUE.nameless) !== 0 && (doubts & DOUBT.anybodys) !== 0;

/** Points for TLS. Browsers, which offer web protocols (ALPN), are exempt: people manage self-signed devices with them. */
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

/** Update checks connect only occasionally, while malware that waits for commands connects this often within an hour. */
const HAUNTED_CALLS = 12;
const HAUNTED_S = 3_000;

const isHaunting = ({ atS, upBytes, downBytes }: Dealing): boolean => {
  const newest = atS.toSorted((a, b) => a - b).slice(-HAUNTED_CALLS);
  const isOften = newest.length === HAUNTED_CALLS && newest.at(-1)! - newest[0]! <= HAUNTED_S;
  return isOften && upBytes + downBytes <= TOLD_BYTES_MAX;
};

/**
 * Points for the server's name, which matter when a program uses TLS and the certificate is ordinary. Legitimate services do not rely
 * on cheap names, and their clients do not search for them among names that do not exist.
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

/** SSH on a web port is meant to bypass a firewall. */
const ofShell = ({ doubts, ports }: Dealing): Point[] =>
  pointsIf((doubts & DOUBT.shell) !== 0 && ports.every((port) => WEB.has(port)), 'hiddenShell', 5);

/** On a host that runs a browser, other programs normally contact their servers by name too. */
const isBesideBrowser = ({ doubts, context = 0 }: Dealing): boolean =>
  (context & CONTEXT.person) !== 0 && (doubts & (DOUBT.unnamed | DOUBT.anybodys)) === DOUBT.unnamed;

const ofWords = (dealing: Dealing): Point[] => {
  const { clues, doubts, ports } = dealing;
  // FTP sends files on separate data connections, on which nothing comes back.
  const isFile = dealing.downBytes === 0 || (doubts & DOUBT.delivers) !== 0;
  const isStrange = (clues & (CLUE.unheard | CLUE.hello)) === CLUE.unheard && !isFile;
  // Traffic in the format of known malware does not belong to the service that normally uses the port.
  const isStock = (doubts & DOUBT.stockName) !== 0;
  if (!isStrange || (ports.some(isService) && !isStock)) return [];
  const isHidden = ports.every((port) => WEB.has(port));
  // Messengers also use web ports to pass firewalls, but their servers have proper names.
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

/** Points for a mining pool. A visit to the pool's website with a browser is exempt. */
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

/** Spyware looks up its public IP address and mails what it has captured. A person who sends mail also reads some. */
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
 * Points for the host's earlier activity. Tor and P2P nodes also try many servers, so their failures do not count. Tor sends server
 * names that were never resolved, and P2P nodes use their own protocols.
 */
const ofPast = ({ clues, isAfterProgram, isFound, isOneOfMany }: Dealing): Point[] => {
  const isNameless = (clues & (CLUE.nameless | CLUE.hello)) !== CLUE.hello;
  const isNode = isOneOfMany === true && (clues & CLUE.unheard) !== 0;
  return [
    ...pointsIf(isAfterProgram === true, 'afterProgram', 2),
    ...pointsIf(isFound === true && isNameless && !isNode, 'found', 2),
  ];
};

/** Whether the messages within a connection, or the connections themselves, are periodic. */
const isRegular = ({ beats, atS }: Dealing): boolean =>
  beats >= BEATS_MIN || rhythmOf({ atS: atS.toSorted((a, b) => a - b) }) !== undefined;

/** The signs of an unknown protocol, which legitimate programs are not expected to use. */
const SPOKEN: ReadonlySet<string> = new Set(['unheard', 'hidden']);

/** All points against a server. Its address and the timing count only if the traffic itself has earned points. */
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
    // Periodicity does not count for mail, which programs send on a schedule, or for SSH, which sends keep-alives.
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

/** A long connection is split into flows, and the later ones begin in the middle of an HTTP request body. */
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

const SPEAKING = CLUE.unheard | CLUE.lone | CLUE.reports | CLUE.numbered;

/**
 * Internal servers often have no name and a self-signed certificate. So only a fake browser that posts encoded data counts, and only
 * if it gets such data back as a page, posts to a random path, or uses a known C2 format.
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

/** Returns the points against the contacted server if they reach the limit. */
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
  const seenS = watchedAt(hosts.clock, beganS);
  const isKnown = isRenewedAt(dealings, key, seenS, MARK_LASTS_S);
  if (!isKnown && doubts === 0 && (clues & SPEAKING) === 0) return undefined;
  const dealing = keptAt(dealings, key, () => ({
    ...{ seenS, doubts: 0, clues: 0, upBytes: 0, downBytes: 0, beats: 0, atS: [], ports: [] },
  }));
  if (dealing.atS.length === 0) dealing.isAfterProgram = isSoonAfter(fetches, source, beganS);
  dealing.isFound ||= isSearching(deadEnds, source, beganS);
  dealing.isReader = readsMail(readers, source, seenS);
  dealing.isServer = peek(hosts.known, source)?.isCalled === true;
  add(dealing, contact);
  dealing.metS ??= beganS;
  const isNew = contact.endedS - dealing.metS < STAYS_S;
  dealing.isOneOfMany = isNew || isStillSearching(deadEnds, source, dealing.metS);
  if (isInside) return ofOwnServer(dealing);
  const points = pointsOf(dealing);
  const sum = sumOf(points);
  if (sum < ACCOMPLICE_POINTS || !isRare(hosts, target, source)) return undefined;
  settleAt(dealings, key);
  const circle = peek(circles, source) ?? new Map<string, number>();
  // Stray peers must not add up over months. A known P2P node keeps its own, or it would be reported after each pause.
  for (const [peer, atS] of circle) {
    if (circle.size <= CIRCLE_MAX && beganS - atS > MARK_LASTS_S) circle.delete(peer);
  }
  renew(circle, target, beganS, 2 * CIRCLE_MAX);
  touch(circles, source, circle, hosts.sizeMax);
  // P2P networks do not consist of web servers that exchange encoded data, so the exemption does not apply to those.
  const isWeb = points.some(({ name }) => name === 'masked' || name === 'sealed');
  if (circle.size > CIRCLE_MAX && !isWeb) return undefined;
  const others = [...circle].filter(
    ([other, atS]) => other !== target && Math.abs(beganS - atS) <= ACCOMPLICE_S,
  );
  // Websites and proprietary protocols often have many servers, but a host rarely meets two untrusted certificates.
  const hasKeys = points.some(({ name }) => name === 'lone');
  // Tor sends server names that were never resolved, and a Tor browser uses at most three such servers.
  const isTor = (clues & CLUE.nameless) === 0 && (dealing.doubts & DOUBT.unnamed) !== 0;
  const isBand = isWeb && points.some(({ name }) => name === 'unnamed');
  const needed = isTor || isBand ? SEVERAL_SERVERS : 1;
  // Servers that volunteers run have names, and a legitimate program may contact a dozen of them.
  const isNamed = (dealing.doubts & DOUBT.unnamed) === 0 && (dealing.clues & CLUE.nameless) === 0;
  const isAlone = !((hasKeys && !isNamed) || isBand) || others.length < needed;
  const accomplices = isAlone ? 0 : Math.min(ACCOMPLICES_MAX, others.length);
  const all = [...points, ...pointsIf(accomplices > 0, 'accomplice', accomplices)];
  return sumOf(all) >= POINTS_MIN ? all : undefined;
};
