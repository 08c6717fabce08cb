/**
 * Detects C2 among decoys. Some malware requests the same folder with a long query string from dozens of legitimate sites, most of
 * which do not have it, or posts encoded data to the same page on each. People visit different pages on different sites.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { isWithin } from './clock.ts';
import type { Contact } from './contact.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** Servers that one host has asked for one folder within an hour. */
type Page = { sinceS: number; servers: string[] };

export type SamePages = { readonly pages: Kept<Page> };
export const newSamePages = (pairsMax: number): SamePages => ({ pages: newKept(pairsMax) });

const HOUR_S = 3_600;
const SAME_PAGES = 5;
/** People fill in the same forms on several sites, too. */
const SAME_PAGES_CODED = 8;

/** So many are enough where each gets coded bytes for a program of its own, and is never looked at: sites that somebody has taken over. */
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

/** The number of servers that the host has asked for this folder, where they are many. */
export const heedPage = ({ pages }: SamePages, contact: Contact): SamePage | undefined => {
  const { source, path, clues, doubts } = contact;
  const isOpaque = (clues & CLUE.opaque) !== 0;
  const isCoded = !isOpaque && (clues & CLUE.asks) !== 0 && (doubts & DOUBT.sealed) !== 0;
  if (!isOpaque && !isCoded) return undefined;
  const same = serversOf(pages, `${source}${path}`, contact).length;
  const serversMin = isCoded ? SAME_PAGES_CODED : SAME_PAGES;
  if (same >= serversMin) return { servers: same, serversMin };
  // Advertising in other programs is told in codes, too, but not by false browsers.
  const isFalse = isCoded && (doubts & DOUBT.pretends) !== 0;
  const isBlind = isFalse && (clues & (CLUE.reports | CLUE.looks)) === CLUE.reports;
  if (!isBlind) return undefined;
  const told = serversOf(pages, `${source}${ANY_PAGE}`, contact).length;
  return told >= BLIND_REPORTS ? { servers: told, serversMin: BLIND_REPORTS } : undefined;
};
