/** What is remembered of each host that initiates conversations, and of the other hosts that contact its peers. */
import { renew } from '#proto/bounded-map.ts';
import { type Clock, newClock, watchedAt } from './clock.ts';
import { evict } from './kept.ts';

export type Host = {
  /** Watched time since which it is known, s. */
  readonly sinceS: number;
  /** What it calls often and regularly: by key, when it did so last, s. */
  readonly polls: Map<string, number>;
  /** Keys of its regular calls that were not new. Their series may be evicted while the host is away. */
  routines?: Map<string, true>;
  /** Payload that it sent out in the hour that goes on, in the one before, and in the largest earlier one, which fades; bytes. */
  hour: number;
  hourBytes: number;
  lastBytes: number;
  pastBytes: number;
  /** Since when there is reason to believe that somebody else commands it, s; 0 = there is none. */
  suspectS: number;
  suspectFor: Suspicion;
  /** Others ask it for names, and it asks for them. */
  answersNames: boolean;
  /** Strangers call it, as they do servers. */
  isCalled?: boolean;
  /** Domains that it asked for within an hour, by their first letters: those that exist, and the others. */
  readonly sought: { sinceS: number; found: string[]; lost: string[] };
  /** Hosts of the own network that it administers: since when it does, s. */
  readonly administers: Map<string, number>;
  /** Since when they are more than are remembered, s. */
  overflowS?: number;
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
  readonly known: Map<string, Host>;
  /** By address or network outside: hosts that talk with it, at most AUDIENCE_MAX. */
  readonly audiences: Map<string, string[]>;
  /** Audiences of several hosts that were evicted: a flood of names or addresses must not make every service rare. */
  readonly popular: Map<string, string[]>;
  readonly clock: Clock;
  readonly sizeMax: number;
};

export const newHosts = (sizeMax: number): Hosts => ({
  known: new Map(),
  audiences: new Map(),
  popular: new Map(),
  clock: newClock(),
  sizeMax,
});

export const hostAt = ({ known, clock, sizeMax }: Hosts, key: string, atS: number): Host => {
  const host: Host = known.get(key) ?? {
    ...{ sinceS: watchedAt(clock, atS), polls: new Map() },
    ...{ hour: 0, hourBytes: 0, lastBytes: 0, pastBytes: 0 },
    ...{ suspectS: 0, suspectFor: 'nothing', administers: new Map() },
    ...{ answersNames: false, sought: { sinceS: atS, found: [], lost: [] } },
  };
  renew(known, key, host, sizeMax);
  return host;
};

const AUDIENCE_MAX = 32;
/** A partner of this share of all hosts, and of more than so many, is everybody's. */
const POPULAR_SHARE = 0.1;
const POPULAR_FROM = 2;

/** Notes that the host talks with the place, and returns the number of hosts that do. */
export const noteAudience = (
  { audiences, popular, sizeMax }: Hosts,
  place: string,
  host: string,
): number => {
  let audience = audiences.get(place);
  if (audience === undefined) {
    audience = popular.get(place) ?? [];
    popular.delete(place);
    const evicted = evict(audiences, 4 * sizeMax);
    if (evicted && evicted[1].length > POPULAR_FROM) renew(popular, ...evicted, sizeMax);
  }
  if (audience.length < AUDIENCE_MAX && !audience.includes(host)) audience.push(host);
  renew(audiences, place, audience, 4 * sizeMax);
  return audience.length;
};

/** Notes that the host talks with the place, and says whether hardly anybody else does. */
export const isRare = (hosts: Hosts, place: string, host: string): boolean => {
  const few = Math.max(POPULAR_FROM, POPULAR_SHARE * hosts.known.size);
  return noteAudience(hosts, place, host) <= Math.min(few, AUDIENCE_MAX - 1);
};

/** The first reason stands. */
export const suspect = (host: Host, why: Suspicion, atS: number): void => {
  if (host.suspectS > 0) return;
  host.suspectS = atS;
  host.suspectFor = why;
};
