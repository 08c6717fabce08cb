/**
 * Distributed password guessing and slow requests at a busy public server. The rules need such an attack to be most of the server's
 * traffic, because a busy server always has some clients with a wrong password or a bad link. Here their number is compared with what
 * that server usually has.
 */
import { renew } from '#proto/bounded-map.ts';
import { LOGIN_DOUBT, WINDOW, windowSide } from '#proto/flow-batch.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { entriesOf, type Lru, newLru, remove, touch } from '#proto/lru.ts';
import { WEB_PORTS } from '#proto/service-ports.ts';
import type { Contact } from '../habits/contact.ts';
import type { Accusation } from '../habits/habits.ts';
import { type Home, isHome } from '../habits/home.ts';

const { get, address, size, offset } = WINDOW;

type Symptom = {
  readonly threat: Accusation['threat'];
  readonly feature: string;
  /** Counts the symptom in a window of one minute. */
  readonly countOf: (view: DataView, row: number) => number;
  /** One client counts no more than this. One that has more is left to the rules, which name it. */
  readonly perClientMax: number;
  /** Added to the limit, so that it takes several clients where the server usually has none. */
  readonly margin: number;
};

/** Most visitors of a web server do not log in, so a rush of real logins with their typos would look the same there. */
const heardRefusals = (view: DataView, row: number): number =>
  get.presumedLogins(view, row) === LOGIN_DOUBT.inferred ||
  get.presumedLogins(view, row) === LOGIN_DOUBT.repeated ||
  get.datagramLogins(view, row) === 1 ||
  WEB_PORTS.has(get.authPort(view, row))
    ? 0
    : get.authSessions(view, row);

const SYMPTOMS: readonly Symptom[] = [
  {
    threat: 'brute_force',
    feature: 'habit.loginSurge',
    countOf: heardRefusals,
    perClientMax: 3,
    margin: 25,
  },
  {
    threat: 'ddos',
    feature: 'habit.slowSurge',
    countOf: get.slowRequests,
    perClientMax: 26,
    margin: 133,
  },
];

const MINUTE_MS = 60_000;
/** The clients in a minute of a server that counts as busy. */
const CLIENTS_MIN = 30;
const SURGE_FACTOR = 3;
/** The usual peak halves in an hour, so a burst that comes every hour stays below the limit. */
const KEPT_PER_MINUTE = 0.5 ** (1 / 60);
/** The window of a client may follow that of its server, and only then is its surplus known. */
const CONFIRMED_AFTER_MS = 5_000;
const FORGOTTEN_AFTER_MS = 10 * MINUTE_MS;
const SERVERS_MAX = 512;

/** One symptom at one server. */
type Level = {
  readonly symptom: Symptom;
  /** The peaks of this minute, of the last one, and of those before. An attack that is still growing must not raise its own limit. */
  current: number;
  previous: number;
  usual: number;
  /** When the count was last below its limit. */
  calmMs: number;
  /** By client, the part of the server's count that is left out. All hosts of the network may fail at once. */
  readonly surpluses: Lru<string, { readonly count: number; readonly atMs: number }>;
};

type Server = {
  readonly levels: readonly Level[];
  minuteBeganMs: number;
  /** The mean of its connections in a minute; 0 in its first minute. */
  usualVisits: number;
  /** Finished connections of external clients in this minute. */
  externalVisits: number;
  /** Most connections of its last minute were external. */
  isPublic: boolean;
};

/** By address. */
export type Surges = Map<string, Server>;

const newServer = (atMs: number): Server => ({
  levels: SYMPTOMS.map((symptom) => ({
    symptom,
    current: 0,
    previous: 0,
    usual: 0,
    calmMs: atMs,
    surpluses: newLru(),
  })),
  minuteBeganMs: atMs,
  usualVisits: 0,
  externalVisits: 0,
  isPublic: false,
});

/** The server at this address, unless it has not been busy for a long time. */
const serverAt = (surges: Surges, key: string, atMs: number): Server | undefined => {
  const known = surges.get(key);
  return known && Math.abs(atMs - known.minuteBeganMs) <= FORGOTTEN_AFTER_MS ? known : undefined;
};

/** Windows do not show where a server's many clients are, so its flows are counted. */
export const noteExternalVisit = (surges: Surges, { target }: Contact): void => {
  const server = surges.get(target);
  if (server !== undefined) server.externalVisits += 1;
};

/** An internal client that keeps failing does not count at all: a changed password makes all of them fail at once. */
const noteClient = (
  surges: Surges,
  home: Home,
  view: DataView,
  row: number,
  hostsMax: number,
): void => {
  if (get.authSessions(view, row) + get.slowRequests(view, row) === 0) return;
  const atMs = get.lastMs(view, row);
  const server = serverAt(surges, digitsAt(view, row * size + offset.topPeer), atMs);
  if (server === undefined) return;
  const client = digitsAt(view, row * size + offset.address);
  const isInternal = isHome(home, address.address(view, row));
  for (const { symptom, surpluses } of server.levels) {
    const count = symptom.countOf(view, row) - (isInternal ? 0 : symptom.perClientMax);
    if (count > 0) touch(surpluses, client, { count, atMs }, hostsMax);
  }
};

const surplusAt = ({ surpluses }: Level, nowMs: number): number => {
  let sum = 0;
  for (const [client, { count, atMs }] of entriesOf(surpluses)) {
    if (Math.abs(nowMs - atMs) > MINUTE_MS) remove(surpluses, client);
    else sum += count;
  }
  return sum;
};

const closeMinute = (server: Server, visits: number, atMs: number): void => {
  const isFirst = server.usualVisits === 0;
  for (const level of server.levels) {
    level.usual = Math.max(KEPT_PER_MINUTE * level.usual, isFirst ? level.current : level.previous);
    level.previous = level.current;
    level.current = 0;
  }
  server.usualVisits += (isFirst ? 1 : 1 - KEPT_PER_MINUTE) * (visits - server.usualVisits);
  server.isPublic = server.externalVisits >= visits / 2;
  server.externalVisits = 0;
  server.minuteBeganMs = atMs;
};

type Surge = Omit<Accusation, 'subject'>;

const judgeServer = (server: Server, view: DataView, row: number): Surge | undefined => {
  const atMs = get.lastMs(view, row);
  const visits = get.handshakes(view, row);
  if (atMs - server.minuteBeganMs >= MINUTE_MS) closeMinute(server, visits, atMs);
  // The limit rises with the number of visitors, because more visitors cause more failures.
  const crowd = Math.max(1, visits / Math.max(1, server.usualVisits));
  let surge: Surge | undefined;
  for (const level of server.levels) {
    const { threat, feature, countOf, margin } = level.symptom;
    const value = countOf(view, row) - surplusAt(level, atMs);
    const limit = Math.round(margin + SURGE_FACTOR * crowd * Math.max(1, level.usual));
    level.current = Math.max(level.current, value);
    if (value < limit || !server.isPublic) level.calmMs = atMs;
    else if (atMs - level.calmMs >= CONFIRMED_AFTER_MS) {
      surge = { threat, about: 'both', reasons: [{ feature, value, limit }] };
    }
  }
  return surge;
};

/** Learns from the window in `row`, and says whether it is that of a server with a surge. */
export const judgeSurge = (
  surges: Surges,
  home: Home,
  view: DataView,
  row: number,
  hostsMax: number,
): Surge | undefined => {
  if (get.spanMs(view, row) !== MINUTE_MS) return undefined;
  if (windowSide(view, row) === 'source') {
    noteClient(surges, home, view, row, hostsMax);
    return undefined;
  }
  const isBusy = Math.min(get.distinctPeers(view, row), get.handshakes(view, row)) >= CLIENTS_MIN;
  if (!isBusy) return undefined;
  const key = digitsAt(view, row * size + offset.address);
  const atMs = get.lastMs(view, row);
  const server = serverAt(surges, key, atMs) ?? newServer(atMs);
  renew(surges, key, server, SERVERS_MAX);
  return judgeServer(server, view, row);
};
