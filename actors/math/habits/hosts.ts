/** What is remembered of each host that initiates conversations, and of the other hosts that contact its peers. */
import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { evict, type Lru, newLru, peek, remove, sizeOf, touch } from '#proto/lru.ts';
import { type Clock, newClock, watchedAt, watchedNow } from './clock.ts';

type Role = 'answersNames' | 'isCalled';
type Mark = Role | 'suspect';

/** A mark ends this long after its last sign, since hosts are cleaned and addresses reassigned. A weekly sign keeps it. */
export const MARK_LASTS_S = 8 * 86_400;

export type Host = {
  /** When the host was first seen, in watched time, s. */
  readonly sinceS: number;
  /** A long absence that began soon after, s. A laptop that is closed then has not shown its polling, however long it sleeps. */
  awayS?: number;
  /** The keys of the services that the host polls frequently, each with the time of the last poll, s. */
  readonly polls: Map<string, number>;
  /** Keys of its regular calls that were not new, and whether the server is rare. Their series may be evicted while the host is away. */
  routines?: Map<string, boolean>;
  /** When it last made a regular call that nothing excused, s. */
  beaconS?: number;
  /** Uploaded payload bytes in the current hour, the previous hour, and the largest earlier hour, whose value decays. */
  hour: number;
  hourBytes: number;
  lastBytes: number;
  pastBytes: number;
  /** Since when the host is suspected of being compromised, s; 0 if it is not. */
  suspectS: number;
  suspectFor: Suspicion;
  /** The host is a DNS resolver, which sends queries on behalf of others. */
  answersNames: boolean;
  /** The host accepts external connections, as a server does. */
  isCalled?: boolean;
  /** Prefixes of the domains that the host queried within an hour: those that exist, and those that do not. */
  readonly sought: { sinceS: number; found: string[]; lost: string[] };
  /** The internal hosts that it contacts on administration ports, each with the time of the first contact, s. */
  readonly administers: Map<string, number>;
  /** For the same hosts, the watched time of the latest contact, s. Habits that an earlier version saved lack it. */
  administeredS?: Map<string, number>;
  /** When `administers` began to overflow, s. */
  overflowS?: number;
  /** The watched time of the latest contact with a host that it has evicted, s. */
  evictedS?: number;
  /** When the host was last seen, and when each of its marks was last confirmed, in watched time, s. */
  seenS?: number;
  confirmedS?: { [M in Mark]?: number };
};

export const SUSPICIONS = [
  'nothing',
  'callbacks',
  'guessedPasswords',
  'suspectHost',
  'orders',
] as const;
export type Suspicion = (typeof SUSPICIONS)[number];

export type Hosts = {
  readonly known: CrowdedLru<Host>;
  /** By external address or network, the hosts that contact it, at most AUDIENCE_MAX. */
  readonly audiences: Lru<string, string[]>;
  /** Audiences of several hosts that were evicted: a flood of names or addresses must not make every service rare. */
  readonly popular: Lru<string, string[]>;
  readonly clock: Clock;
  readonly sizeMax: number;
  /** How many known hosts have left, and the watched time of that count, s. Missing until it is needed. */
  departed?: { readonly count: number; readonly atS: number };
};

export const newHosts = (sizeMax: number): Hosts => ({
  known: newCrowdedLru(),
  audiences: newLru(),
  popular: newLru(),
  clock: newClock(),
  sizeMax,
});

const confirm = (host: Host, mark: Mark): void => {
  host.confirmedS ??= {};
  host.confirmedS[mark] = host.seenS ?? host.sinceS;
};

const hasLapsed = (host: Host, mark: Mark, nowS: number): boolean => {
  const atS = host.confirmedS?.[mark];
  // A mark that was saved without a time counts from now.
  if (atS === undefined) confirm(host, mark);
  return atS !== undefined && nowS - atS > MARK_LASTS_S;
};

const NIGHT_S = 6 * 3_600;

const age = (host: Host, nowS: number): void => {
  const { sinceS, seenS = nowS } = host;
  if (nowS - seenS >= NIGHT_S && seenS - sinceS < NIGHT_S) host.awayS = nowS - seenS;
  host.seenS = nowS;
  if (host.answersNames && hasLapsed(host, 'answersNames', nowS)) host.answersNames = false;
  if (host.isCalled === true && hasLapsed(host, 'isCalled', nowS)) host.isCalled = false;
  if (host.suspectS > 0 && hasLapsed(host, 'suspect', nowS)) {
    host.suspectS = 0;
    host.suspectFor = 'nothing';
  }
};

/** A host that was seen within this time is likely to return. */
const ACTIVE_S = 3_600;

export const hostAt = ({ known, clock, sizeMax }: Hosts, key: string, atS: number): Host => {
  const host: Host = peek(known, key) ?? {
    ...{ sinceS: watchedAt(clock, atS), polls: new Map() },
    ...{ hour: 0, hourBytes: 0, lastBytes: 0, pastBytes: 0 },
    ...{ suspectS: 0, suspectFor: 'nothing', administers: new Map() },
    ...{ answersNames: false, sought: { sinceS: atS, found: [], lost: [] } },
  };
  const nowS = watchedAt(clock, clock.nowS || atS);
  age(host, nowS);
  admit(known, key, host, sizeMax, ({ seenS = 0 }) => nowS - seenS <= ACTIVE_S);
  return host;
};

/** Records that a host, which `hostAt` has just returned, acts in this role. */
export const noteRole = (host: Host, role: Role): void => {
  host[role] = true;
  confirm(host, role);
};

const AUDIENCE_MAX = 32;
/** A peer is popular if more than this share of all hosts, and more than POPULAR_FROM hosts, contact it. */
const POPULAR_SHARE = 0.1;
export const POPULAR_FROM = 2;

const rareMaxOf = (hostCount: number): number =>
  Math.min(Math.max(POPULAR_FROM, POPULAR_SHARE * hostCount), AUDIENCE_MAX - 1);

/** Records that the host contacts `place` (an address, network or domain), and returns the number of hosts that do. */
export const noteAudience = (
  { known, audiences, popular, sizeMax }: Hosts,
  place: string,
  host: string,
): number => {
  let audience = peek(audiences, place);
  if (audience === undefined) {
    audience = remove(popular, place) ?? [];
    const evicted = sizeOf(audiences) < 4 * sizeMax ? undefined : evict(audiences);
    // In a large network countless places have a few visitors, and they must not evict the popular ones.
    const few = sizeOf(popular) < sizeMax ? POPULAR_FROM : rareMaxOf(sizeOf(known));
    if (evicted && evicted[1].length > few) touch(popular, ...evicted, sizeMax);
  }
  if (audience.length < AUDIENCE_MAX && !audience.includes(host)) audience.push(host);
  touch(audiences, place, audience, 4 * sizeMax);
  return audience.length;
};

const RECOUNTED_AFTER_S = 3_600;

const hasLeft = (host: Host | undefined, nowS: number): boolean =>
  host === undefined || nowS - (host.seenS ?? nowS) > MARK_LASTS_S;

const presentIn = (audience: readonly string[], known: Hosts['known'], nowS: number): number =>
  audience.filter((key) => !hasLeft(peek(known, key), nowS)).length;

/** Guests and reassigned addresses add up over months, and would make a service rare that all remaining hosts use. */
const isPopularNow = (hosts: Hosts, audience: readonly string[]): boolean => {
  const { known, clock } = hosts;
  const nowS = watchedNow(clock);
  if (hosts.departed === undefined || Math.abs(nowS - hosts.departed.atS) > RECOUNTED_AFTER_S) {
    hosts.departed = { count: known.values.filter((one) => hasLeft(one, nowS)).length, atS: nowS };
  }
  const rareMax = rareMaxOf(sizeOf(known) - hosts.departed.count);
  if (audience.length <= rareMax) return false;
  return presentIn(audience, known, nowS) > rareMax;
};

/** Records that the host contacts `place`, and returns whether hardly any other host does. */
export const isRare = (hosts: Hosts, place: string, host: string): boolean => {
  const count = noteAudience(hosts, place, host);
  if (count <= POPULAR_FROM) return true;
  if (count > rareMaxOf(sizeOf(hosts.known))) return false;
  return !isPopularNow(hosts, peek(hosts.audiences, place)!);
};

/** The key of a host is its address in hexadecimal, with IPv4 mapped into IPv6. */
const isV4Key = (key: string): boolean => key.startsWith('00000000000000000000ffff');

/**
 * Whether `place` is popular among the present hosts that contact other networks at all. Printers, cameras and telephones that never
 * do would make the cloud storage of a whole office rare. This may visit every host, so it is asked only before an accusation.
 */
export const isPopularAmongOutbound = (
  { known, audiences, clock }: Hosts,
  place: string,
): boolean => {
  const nowS = watchedNow(clock);
  const audience = peek(audiences, place) ?? [];
  const visitors = presentIn(audience, known, nowS);
  const isV4Only = audience.every(isV4Key);
  const outbound = { v4: 0, v6: 0 };
  return known.values.every((host, slot) => {
    // Only an external contact sets the hour.
    if (host.hour !== 0 && !hasLeft(host, nowS))
      outbound[isV4Key(known.keys[slot]!) ? 'v4' : 'v6'] += 1;
    // A dual-stack machine must count once. IPv6 is never counted alone, because at many sites only a few machines have it.
    return visitors > rareMaxOf(Math.max(outbound.v4, isV4Only ? 0 : outbound.v6));
  });
};

/** Marks the host as suspect. Only the first reason is kept. */
export const suspect = (host: Host, why: Suspicion, atS: number): void => {
  confirm(host, 'suspect');
  if (host.suspectS > 0) return;
  host.suspectS = atS;
  host.suspectFor = why;
};
