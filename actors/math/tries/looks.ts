/**
 * Detects banner sweeps, in which every attempt succeeds. An external host connects to a login port of one host after the other,
 * reads the banner and sends almost nothing. Search engines and site monitors do that only on web ports.
 */

import { renew } from '#proto/bounded-map.ts';
import { isWithin } from '../habits/clock.ts';
import type { Contact } from '../habits/contact.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';

/** By external source and port, when each host was last probed, s. */
export type Looks = { readonly seen: Kept<Map<string, number>> };
export const newLooks = (pairsMax: number): Looks => ({ seen: newKept(pairsMax) });

const WITHIN_S = 600;
const SAID_BYTES_MAX = 200;
export const LOOKED_AT = 15;
const HOSTS_KEPT = 64;
/** SSH, Telnet, shares, databases, remote desktops, printers and the management of machines. */
const PORTS: ReadonlySet<number> = new Set([
  ...[21, 22, 23, 102, 135, 139, 445, 502, 1433, 1521, 2222, 2323, 2375, 3306, 3389, 4899, 5432],
  ...[5555, 5900, 5984, 6379, 7547, 8291, 8728, 9100, 9200, 11_211, 20_000, 27_017, 44_818],
]);

/** Returns the number of hosts that the external source has probed within ten minutes, if it reaches the limit. */
export const look = ({ seen }: Looks, contact: Contact): number | undefined => {
  const { source, target, toPort, beganS, upBytes } = contact;
  if (!PORTS.has(toPort) || upBytes > SAID_BYTES_MAX) return undefined;
  // A quiet part of a long session is no probe.
  if (contact.isLater) return undefined;
  const key = `${source}${toPort}`;
  const hosts = keptAt(seen, key, () => new Map<string, number>());
  renew(hosts, target, beganS, HOSTS_KEPT);
  if (hosts.size < 2) return undefined;
  settleAt(seen, key);
  const lately = [...hosts.values()].filter((atS) => isWithin(WITHIN_S, atS, contact)).length;
  return lately >= LOOKED_AT ? lately : undefined;
};
