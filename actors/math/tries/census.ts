/**
 * Detects domain enumeration. An intruder reads the whole directory, and then asks one host after the other for its sessions and
 * shares. Ordinary users read a page of the directory at a time, and contact a few servers.
 */

import { renew } from '#proto/bounded-map.ts';
import { peek } from '#proto/lru.ts';
import type { Contact } from '../habits/contact.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';

/** The bytes that a host has read from directory servers, and the hosts that it has since contacted over SMB. */
type Stock = {
  sinceS: number;
  toldBytes: number;
  /** When `toldBytes` last reached its limit, s. `sinceS` may be that of an ordinary query long before. */
  readS: number;
  readonly asked: Map<string, number>;
};

export type Census = { readonly stocks: Kept<Stock> };
export const newCensus = (hostsMax: number): Census => ({ stocks: newKept(hostsMax) });

const WITHIN_S = 1_800;
const DIRECTORY: ReadonlySet<number> = new Set([389, 636, 3268, 3269, 9389]);
const SHARES: ReadonlySet<number> = new Set([139, 445]);
export const CENSUS_PORTS: readonly number[] = [...DIRECTORY, ...SHARES];
/** A normal login reads only a few KB from the directory. */
const TOLD_BYTES_MIN = 200_000;
/** Enumeration transfers no files, so its connections are small. */
const ASKED_BYTES_MAX = 20_000;
/** Three encrypted SMB echoes fit in this. Opening a pipe, binding to it and asking for the shares do not. */
const IDLE_BYTES_MAX = 400;
export const CENSUS_HOSTS = 12;
const HOSTS_KEPT = 64;

const isRecent = (thenS: number, atS: number): boolean => Math.abs(atS - thenS) <= WITHIN_S;

/** Returns the number of hosts that were contacted after a large directory read, if it reaches the limit. */
export const takeStock = ({ stocks }: Census, contact: Contact): number | undefined => {
  const { source, target, toPort, beganS, upBytes, downBytes } = contact;
  if (DIRECTORY.has(toPort)) {
    const stock = keptAt(stocks, source, () => ({
      sinceS: beganS,
      toldBytes: 0,
      readS: 0,
      asked: new Map(),
    }));
    if (!isRecent(stock.sinceS, beganS)) Object.assign(stock, { sinceS: beganS, toldBytes: 0 });
    stock.toldBytes += downBytes;
    if (stock.toldBytes < TOLD_BYTES_MIN) return undefined;
    Object.assign(stock, { sinceS: beganS, toldBytes: 0, readS: beganS });
    settleAt(stocks, source);
    return undefined;
  }
  if (!SHARES.has(toPort) || upBytes + downBytes > ASKED_BYTES_MAX) return undefined;
  if (contact.isLater && upBytes <= IDLE_BYTES_MAX) return undefined;
  const stock = peek(stocks.settled, source);
  if (stock === undefined || !isRecent(stock.readS, beganS)) return undefined;
  renew(stock.asked, target, beganS, HOSTS_KEPT);
  const hosts = [...stock.asked.values()].filter((atS) => isRecent(atS, beganS)).length;
  return hosts >= CENSUS_HOSTS ? hosts : undefined;
};
