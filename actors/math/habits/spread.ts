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

/** The number of hosts that a suspected one has begun to administer within an hour, where they are many. */
export const follow = (host: Host, peer: Host, contact: Contact): number | undefined => {
  if (!ADMINISTRATION.has(contact.toPort) || !contact.isBegun) return undefined;
  const { administers, suspectS } = host;
  const sinceS = administers.get(contact.target) ?? contact.beganS;
  if (administers.size === HOSTS_MAX && !administers.has(contact.target)) {
    host.overflowS ??= contact.beganS;
  }
  renew(administers, contact.target, sinceS, HOSTS_MAX);
  if (suspectS === 0 || sinceS < suspectS) return undefined;
  // Of so many, nobody can tell any more which are new.
  if (host.overflowS !== undefined && host.overflowS < suspectS) return undefined;
  const fromS = Math.max(suspectS, contact.beganS - WITHIN_S);
  const begun = [...administers.values()].filter((at) => at >= fromS).length;
  if (begun < HOSTS_MIN) return undefined;
  suspect(peer, 'suspectHost', contact.beganS);
  return begun;
};

/** By host: those whose administrative shares it has opened, and since when, s. */
export type Shares = { readonly opened: Kept<Map<string, number>> };
export const newShares = (hostsMax: number): Shares => ({ opened: newKept(hostsMax) });

export const SHARES_MIN = 8;

/** Whoever has work on a host reads something there; so much comes back of the words of the protocol alone. */
const LOOKED_BYTES = 3_500;

/**
 * The number of hosts whose administrative shares this one has opened within an hour, where they are many: whoever has the password
 * of one host tries at all others whether it fits. Programs that look after many hosts do the same.
 */
export const openShares = ({ opened }: Shares, contact: Contact): number | undefined => {
  if ((contact.clues & CLUE.adminShare) === 0 || contact.downBytes > LOOKED_BYTES) return undefined;
  const hosts = keptAt(opened, contact.source, () => new Map<string, number>());
  renew(hosts, contact.target, contact.beganS, HOSTS_MAX);
  settleAt(opened, contact.source);
  const lately = [...hosts.values()].filter((at) => isWithin(WITHIN_S, at, contact)).length;
  return lately >= SHARES_MIN ? lately : undefined;
};
