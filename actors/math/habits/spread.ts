/**
 * Detects lateral movement: logins from a compromised host to others. Administrators do that every day, so it counts only for a host
 * that is already suspected, because it beacons, its passwords were guessed, or a suspected host has logged in to it.
 */

import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Host, suspect } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** SSH, Telnet, RPC, SMB, remote desktop, VNC, WinRM. */
const ADMINISTRATION: ReadonlySet<number> = new Set([22, 23, 135, 445, 3389, 5900, 5985, 5986]);
const HOSTS_MAX = 64;
const WITHIN_S = 3_600;
export const HOSTS_MIN = 5;

/** An evicted host counts as new again after this long without contact, which is enough for a monthly round. */
const EVICTED_FOR_S = 40 * 86_400;

/** Makes the target the newest administered host, and notes whether the list is too short for the hosts that are still in use. */
const administer = (host: Host, { target, beganS }: Contact, sinceS: number): void => {
  const { administers, seenS: nowS = host.sinceS } = host;
  // What was saved without a time counts from now.
  host.administeredS ??= new Map([...administers.keys()].map((key) => [key, nowS]));
  if (administers.size === HOSTS_MAX && !administers.has(target)) {
    host.overflowS ??= beganS;
    host.evictedS = host.administeredS.values().next().value ?? nowS;
  }
  renew(administers, target, sinceS, HOSTS_MAX);
  renew(host.administeredS, target, nowS, HOSTS_MAX);
  if (host.overflowS === undefined) return;
  host.evictedS ??= nowS;
  if (nowS - host.evictedS > EVICTED_FOR_S) delete host.overflowS;
};

/** Returns the number of hosts that a suspected host has begun to administer within an hour, if it reaches the limit. */
export const follow = (host: Host, peer: Host, contact: Contact): number | undefined => {
  if (!ADMINISTRATION.has(contact.toPort) || !contact.isBegun) return undefined;
  const { administers, suspectS } = host;
  const sinceS = administers.get(contact.target) ?? contact.beganS;
  administer(host, contact, sinceS);
  if (suspectS === 0 || sinceS < suspectS) return undefined;
  // If the list overflowed before the suspicion arose, new hosts cannot be distinguished from evicted ones.
  if (host.overflowS !== undefined && host.overflowS < suspectS) return undefined;
  const fromS = Math.max(suspectS, contact.beganS - WITHIN_S);
  const begun = [...administers.values()].filter((at) => at >= fromS).length;
  if (begun < HOSTS_MIN) return undefined;
  suspect(peer, 'suspectHost', contact.beganS);
  return begun;
};

/** By host, the hosts whose administrative shares it has opened, and when it last did, s. */
export type Shares = { readonly opened: Kept<Map<string, number>> };
export const newShares = (hostsMax: number): Shares => ({ opened: newKept(hostsMax) });

export const SHARES_MIN = 8;

/** The protocol's overhead alone returns up to this much. Real work on a share reads more. */
const LOOKED_BYTES = 3_500;

/**
 * Returns the number of hosts whose administrative shares this host opened within an hour, if it reaches the limit. An intruder with
 * one host's password tries it on all others. Management tools show the same pattern.
 */
export const openShares = ({ opened }: Shares, contact: Contact): number | undefined => {
  if ((contact.clues & CLUE.adminShare) === 0 || contact.downBytes > LOOKED_BYTES) return undefined;
  const hosts = keptAt(opened, contact.source, () => new Map<string, number>());
  renew(hosts, contact.target, contact.beganS, HOSTS_MAX);
  settleAt(opened, contact.source);
  const lately = [...hosts.values()].filter((at) => isWithin(WITHIN_S, at, contact)).length;
  return lately >= SHARES_MIN ? lately : undefined;
};
