/**
 * Detects C2 among decoys. Some malware requests the same folder with a long query string from dozens of legitimate sites, most of
 * which do not have it, or posts encoded data to the same page on each. People visit different pages on different sites.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** The servers from which one host has requested one path within an hour. */
type Page = { sinceS: number; servers: string[] };

export type SamePages = { readonly pages: Kept<Page> };
export const newSamePages = (pairsMax: number): SamePages => ({ pages: newKept(pairsMax) });

const HOUR_S = 3_600;
const SAME_PAGES = 5;
/** The limit for encoded data is higher, because people also submit the same form on several sites. */
const SAME_PAGES_CODED = 8;

/** The limit for servers that get encoded posts to any script and are never browsed, which suggests compromised sites. */
const BLIND_REPORTS = 6;
const ANY_PAGE = 'reports';

const serversOf = (pages: Kept<Page>, key: string, contact: Contact): readonly string[] => {
  const { target, beganS } = contact;
  const page = keptAt(pages, key, () => ({ sinceS: beganS, servers: [] }));
  if (!isWithin(HOUR_S, page.sinceS, contact)) Object.assign(page, { sinceS: beganS, servers: [] });
  if (page.servers.length < 4 * SAME_PAGES && !page.servers.includes(target)) {
    page.servers.push(target);
  }
  if (page.servers.length > 1) settleAt(pages, key);
  return page.servers;
};

export type SamePage = { readonly servers: number; readonly serversMin: number };

/** Returns the number of servers from which the host has requested this path, if it reaches the limit. */
export const heedPage = ({ pages }: SamePages, contact: Contact): SamePage | undefined => {
  const { source, path, clues, doubts } = contact;
  const isOpaque = (clues & CLUE.opaque) !== 0;
  const isCoded = !isOpaque && (clues & CLUE.asks) !== 0 && (doubts & DOUBT.sealed) !== 0;
  if (!isOpaque && !isCoded) return undefined;
  const same = serversOf(pages, `${source}${path}`, contact).length;
  const serversMin = isCoded ? SAME_PAGES_CODED : SAME_PAGES;
  if (same >= serversMin) return { servers: same, serversMin };
  // In-app advertising also sends encoded data, but does not pretend to be a browser.
  const isFalse = isCoded && (doubts & DOUBT.pretends) !== 0;
  const isBlind = isFalse && (clues & (CLUE.reports | CLUE.looks)) === CLUE.reports;
  if (!isBlind) return undefined;
  const told = serversOf(pages, `${source}${ANY_PAGE}`, contact).length;
  return told >= BLIND_REPORTS ? { servers: told, serversMin: BLIND_REPORTS } : undefined;
};
