/**
 * Detects attempts that are repeated over minutes to an hour. Each finished flow is examined once, and is flagged if it takes a
 * count over its limit.
 */

import { DOUBT } from '#proto/doubts.ts';
import { FLOW, floatsOf, recordsOf, WINDOW, windowSide } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { newLru } from '#proto/lru.ts';
import { isLocal, isLocalAt } from '#proto/private-networks.ts';
import type { MathConfig } from '../config.ts';
import { watchedNow } from '../habits/clock.ts';
import { type Contact, contactOf } from '../habits/contact.ts';
import type { Accusation, Habits } from '../habits/habits.ts';
import { isHome } from '../habits/home.ts';
import type { Reason, Reasons } from '../habits/reasons.ts';
import { type Alike, LOGIN_PORTS, newAlike, repeat } from './alike.ts';
import { CENSUS_HOSTS, CENSUS_PORTS, type Census, newCensus, takeStock } from './census.ts';
import { CHAIN_LOGINS, type Chains, goThrough, newChains, SESSION_PORTS } from './chains.ts';
import { type Colleagues, PERSISTENT_LOGINS, persist } from './colleagues.ts';
import {
  COPIED_BYTES,
  collectTickets,
  copyDirectory,
  DOMAIN_PORTS,
  type Domain,
  newDomain,
  TICKETS,
} from './domain.ts';
import { type InVain, newInVain, PORTS_IN_VAIN, tryPort } from './in-vain.ts';
import { LOOKED_AT, type Looks, look, newLooks } from './looks.ts';
import {
  besiege,
  callFromInside,
  callLogin,
  HERD_LOGINS,
  HERD_MIN,
  newRefused,
  noteInternal,
  type Refused,
} from './refused.ts';
import { newRotations, ROTATED_SERVICES, type Rotations, tryFromNetwork } from './rotation.ts';
import { judgeSurge, noteExternalVisit, type Surges } from './surges.ts';

export type Tries = {
  readonly alike: Alike;
  readonly inVain: InVain;
  readonly rotations: Rotations;
  readonly refused: Refused;
  readonly census: Census;
  readonly looks: Looks;
  readonly domain: Domain;
  readonly colleagues: Colleagues;
  readonly chains: Chains;
  readonly surges: Surges;
};

export const newTries = ({ habitHostsMax, habitPairsMax }: MathConfig): Tries => ({
  alike: newAlike(habitPairsMax),
  inVain: newInVain(habitPairsMax),
  rotations: newRotations(),
  refused: newRefused(),
  census: newCensus(habitHostsMax),
  looks: newLooks(habitPairsMax),
  domain: newDomain(),
  colleagues: newLru(),
  chains: newChains(habitHostsMax),
  surges: new Map(),
});

type Batch = {
  readonly flows: number;
  readonly windows: number;
  readonly vectors: Uint8Array;
  readonly columns: Uint8Array;
  readonly aggregates: Uint8Array;
};

const reason = (feature: string, value: number, limit: number): Reason => ({
  feature: `habit.${feature}`,
  value,
  limit,
});

/** What these detectors use of the habits, which outlast a restart. */
type Known = Pick<Habits, 'home' | 'hosts'>;

type Judged = Omit<Accusation, 'subject'>;

const accused = (
  threat: Accusation['threat'],
  about: Accusation['about'],
  ...reasons: Reasons
): Judged => ({ threat, reasons, about });

/** Runs the detectors for attacks within a corporate network. */
const judgeDomain = (
  { census, domain, chains }: Tries,
  { home, hosts: { clock } }: Known,
  contact: Contact,
): Judged | undefined => {
  const hosts = takeStock(census, contact);
  const copied = copyDirectory(home, contact, watchedNow(clock));
  const tickets = collectTickets(domain, contact);
  const logins = goThrough(chains, contact);
  const reasons =
    (hosts !== undefined && reason('censusHosts', hosts, CENSUS_HOSTS)) ||
    (copied !== undefined && reason('copiedDirectory', copied, COPIED_BYTES)) ||
    (tickets !== undefined && reason('ticketsAtOnce', tickets, TICKETS)) ||
    (logins !== undefined && reason('chainedLogins', logins, CHAIN_LOGINS));
  return reasons ? accused('malware_c2', 'source', reasons) : undefined;
};

const judgeContact = (tries: Tries, known: Known, contact: Contact): Judged | undefined => {
  const { home } = known;
  const isStranger = !isHome(home, contact.from) && isHome(home, contact.to);
  if (isStranger) {
    callLogin(tries.refused, contact);
    noteExternalVisit(tries.surges, contact);
  }
  const looked = isStranger ? look(tries.looks, contact) : undefined;
  if (looked !== undefined) {
    return accused('port_scan', 'source', reason('lookedAt', looked, LOOKED_AT));
  }
  const repeated = repeat(tries.alike, contact, isStranger);
  if (repeated !== undefined) {
    const { sessions, sessionsMin } = repeated;
    return accused('brute_force', 'both', reason('alikeSessions', sessions, sessionsMin));
  }
  return isLocal(home.named, contact.from) ? judgeDomain(tries, known, contact) : undefined;
};

/** Internal hosts are examined only on these ports, because most of their traffic is web browsing. */
const PORTS_INSIDE: ReadonlySet<number> = new Set([
  ...LOGIN_PORTS,
  ...CENSUS_PORTS,
  ...DOMAIN_PORTS,
  ...SESSION_PORTS,
]);

const isOfInterest = ({ home }: Known, columns: DataView, row: number): boolean =>
  PORTS_INSIDE.has(FLOW.get.destinationPort(columns, row)) ||
  (FLOW.get.doubts(columns, row) & DOUBT.bindsCopies) !== 0 ||
  !isLocalAt(home.named, columns, row * FLOW.size + FLOW.offset.source);

const judgeFlows = (tries: Tries, known: Known, batch: Batch): Accusation[] => {
  const vectors = floatsOf(batch.vectors);
  const columns = recordsOf(batch.columns);
  const accusations: Accusation[] = [];
  for (let subject = 0; subject < batch.flows; subject += 1) {
    if (FLOW.get.protocol(columns, subject) !== TCP) continue;
    const ports = tryPort(tries.inVain, known.home.named, columns, subject, vectors);
    if (ports !== undefined) {
      const reasons = reason('portsInVain', ports, PORTS_IN_VAIN);
      accusations.push({ subject, ...accused('port_scan', 'both', reasons) });
      continue;
    }
    const services = tryFromNetwork(tries.rotations, known.home, columns, subject, vectors);
    if (services !== undefined) {
      const reasons = reason('rotatedProbes', services, ROTATED_SERVICES);
      accusations.push({ subject, ...accused('port_scan', 'target', reasons) });
      continue;
    }
    callFromInside(tries.refused, known.home.named, columns, subject, vectors);
    if (!isOfInterest(known, columns, subject)) continue;
    const contact = contactOf(columns, subject, vectors);
    const judged = contact && judgeContact(tries, known, contact);
    if (judged !== undefined) accusations.push({ subject, ...judged });
  }
  return accusations;
};

/** Counts a window's failed logins, and flags the window if a count reaches its limit. */
const judgeLogins = (
  tries: Tries,
  { home }: Known,
  view: DataView,
  row: number,
  hostsMax: number,
): Judged | undefined => {
  if (WINDOW.get.authSessions(view, row) === 0) return undefined;
  if (windowSide(view, row) === 'source') {
    noteInternal(tries.refused, home.named, view, row);
    const logins = persist(tries.colleagues, view, row, hostsMax);
    if (logins === undefined) return undefined;
    return accused('brute_force', 'both', reason('persistentLogins', logins, PERSISTENT_LOGINS));
  }
  const herd = besiege(tries.refused, home.named, view, row, hostsMax);
  if (herd === undefined) return undefined;
  // The server's busiest client may be a legitimate one. A guesser that stands out is flagged in its own windows.
  return accused(
    'brute_force',
    'target',
    reason('herdLogins', herd.logins, HERD_LOGINS),
    reason('herdMembers', herd.callers, HERD_MIN),
  );
};

/** Subjects are the flows of the batch in their order, then its windows. */
export const judgeTries = (
  { habitHostsMax }: MathConfig,
  tries: Tries,
  known: Known,
  batch: Batch,
): Accusation[] => {
  const accusations = judgeFlows(tries, known, batch);
  const view = recordsOf(batch.aggregates);
  for (let row = 0; row < batch.windows; row += 1) {
    const surge = judgeSurge(tries.surges, known.home, view, row, habitHostsMax);
    const judged = judgeLogins(tries, known, view, row, habitHostsMax) ?? surge;
    if (judged !== undefined) accusations.push({ subject: batch.flows + row, ...judged });
  }
  return accusations;
};
