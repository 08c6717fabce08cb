/**
 * Selects the anomalous minutes that are worth reporting: those that last, are new for their host, and are not shared by other
 * hosts.
 */
import { renew } from '#proto/bounded-map.ts';
import { type Point, unlikeness } from './conduct.ts';
import { UNLIKE_MIN } from './grown.ts';

/** Strange minutes of one host that follow each other. */
export type Spell = {
  /** Those that were not like anything that the host has been reported for. */
  minutes: number;
  lastMinute: number;
  newest: Point;
  /** `shared`: it has lasted, but others do the same. */
  state: 'young' | 'reported' | 'shared';
};

type Told = { readonly points: readonly Point[]; readonly lastMinute: number };

/** By host, least recent first. */
export type Spells = { readonly open: Map<string, Spell>; readonly told: Map<string, Told> };

export const newSpells = (): Spells => ({ open: new Map(), told: new Map() });

export const SPELL_HOSTS_MAX = 1_024;
const TOLD_POINTS_MAX = 8;
/** A spell is over after so many minutes that were not strange. */
const PAUSE_MINUTES = 3;
/** What a host was reported for is forgotten when it has not come again for so long: a monthly job stays known. */
const TOLD_MINUTES = 40 * 24 * 60;
/** What so many other hosts do as well is the way of this network. */
const COMPANY_MIN = 2;

const isLike = (point: Point, others: readonly Point[]): boolean =>
  unlikeness(point, others) < UNLIKE_MIN;

const hasCompany = ({ open, told }: Spells, host: string, point: Point): boolean => {
  const alike = new Set([host]);
  for (const [other, { newest }] of open) if (isLike(point, [newest])) alike.add(other);
  for (const [other, { points }] of told) if (isLike(point, points)) alike.add(other);
  return alike.size > COMPANY_MIN;
};

/** Adds a strange minute. Returns its spell; undefined where the host only does again what it was reported for. */
export const prolong = (
  spells: Spells,
  host: string,
  point: Point,
  minute: number,
  minutesMin: number,
): Spell | undefined => {
  const { open, told } = spells;
  const known = told.get(host)?.points ?? [];
  const isKnown = isLike(point, known);
  if (isKnown) renew(told, host, { points: known, lastMinute: minute }, SPELL_HOSTS_MAX);
  const spell = open.get(host) ?? { minutes: 0, lastMinute: 0, newest: point, state: 'young' };
  if (isKnown && spell.state !== 'reported') return undefined;
  spell.minutes += 1;
  spell.lastMinute = minute;
  spell.newest = point;
  renew(open, host, spell, SPELL_HOSTS_MAX);
  if (spell.state === 'young' && spell.minutes >= minutesMin) {
    spell.state = hasCompany(spells, host, point) ? 'shared' : 'reported';
  }
  if (spell.state === 'reported' && !isKnown) {
    const points = [...known, point].slice(-TOLD_POINTS_MAX);
    renew(told, host, { points, lastMinute: minute }, SPELL_HOSTS_MAX);
  }
  return spell;
};

/** Ends the spells that are over. Returns a point of each that was not reported: such things happen here. */
export const endSpells = ({ open, told }: Spells, minute: number): readonly Point[] => {
  for (const [host, { lastMinute }] of told) {
    if (minute - lastMinute <= TOLD_MINUTES) break;
    told.delete(host);
  }
  const harmless: Point[] = [];
  for (const [host, { lastMinute, state, newest }] of open) {
    if (minute - lastMinute <= PAUSE_MINUTES) break;
    open.delete(host);
    if (state !== 'reported') harmless.push(newest);
  }
  return harmless;
};
