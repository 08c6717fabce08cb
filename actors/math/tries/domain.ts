/**
 * Detects DCSync and Kerberoasting. Only domain controllers replicate the whole directory with its passwords, and no user needs
 * tickets for dozens of services within seconds, whose passwords can then be cracked offline.
 */

import { DOUBT } from '#proto/doubts.ts';
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import type { Contact } from '../habits/contact.ts';
import type { Home } from '../habits/home.ts';
import { MARK_LASTS_S } from '../habits/hosts.ts';

export type Domain = {
  /** By host, the times of its newest Kerberos responses, s. The time is negated if the response was not a ticket. */
  readonly tickets: Lru<string, number[]>;
};
export const newDomain = (): Domain => ({ tickets: newLru() });

const HOSTS_MAX = 4_096;
const KERBEROS = 88;
const OF_CONTROLLERS: ReadonlySet<number> = new Set([KERBEROS, 389, 464, 3268]);

export const DOMAIN_PORTS: readonly number[] = [...OF_CONTROLLERS];

/** A client that only translates names receives less than this. */
export const COPIED_BYTES = 20_000;

/** Returns the bytes of directory replication that a host has received although it is not a domain controller. `nowS` is watched time. */
export const copyDirectory = (
  { controllers }: Home,
  { source, target, toPort, doubts, downBytes }: Contact,
  nowS: number,
): number | undefined => {
  if (OF_CONTROLLERS.has(toPort)) touch(controllers, target, nowS, HOSTS_MAX);
  if ((doubts & DOUBT.bindsCopies) === 0) return undefined;
  if (nowS - (peek(controllers, source) ?? Number.NEGATIVE_INFINITY) <= MARK_LASTS_S) {
    // The sensor may not see the clients of a controller at another site, so its replication keeps the role too.
    touch(controllers, source, nowS, HOSTS_MAX);
    return undefined;
  }
  return (doubts & DOUBT.getsThird) === 0 || downBytes < COPIED_BYTES ? undefined : downBytes;
};

const WITHIN_S = 10;
export const TICKETS = 30;
/** An error is shorter than a ticket. A login first gets an error that demands pre-authentication (RFC 4120, 3.1.1). */
const TICKET_BYTES_MIN = 700;
const TICKETS_PER_ERROR = 8;
/** The responses kept per host; the oldest is evicted. Each request scans all of them. */
const QUESTIONS_MAX = 256;

/** Returns the number of tickets that the host obtained within ten seconds, if it reaches the limit. */
export const collectTickets = (
  { tickets }: Domain,
  { source, toPort, endedS, downBytes }: Contact,
): number | undefined => {
  if (toPort !== KERBEROS) return undefined;
  const known = peek(tickets, source) ?? [];
  const lately = known.filter((atS) => Math.abs(endedS - Math.abs(atS)) <= WITHIN_S);
  lately.push(downBytes < TICKET_BYTES_MIN ? -endedS : endedS);
  if (lately.length > QUESTIONS_MAX) lately.shift();
  touch(tickets, source, lately, HOSTS_MAX);
  const given = lately.filter((atS) => atS > 0).length;
  const isMany = given >= TICKETS && given >= TICKETS_PER_ERROR * (lately.length - given);
  return isMany ? given : undefined;
};
