/**
 * Selects the anomalous minutes that are worth reporting: those that last, are new for their host, and are not shared by other
 * hosts.
 */
import { renew } from '#proto/bounded-map.ts';
import { type Point, unlikeness } from './conduct.ts';
import { UNLIKE_MIN } from './grown.ts';

/** A run of anomalous minutes of one host. */
export type Spell = {
  /** The number of anomalous minutes. Until the spell is reported, those that resemble an earlier report do not count. */
  minutes: number;
  lastMinute: number;
  newest: Point;
  /** `shared` means that the spell has lasted long enough, but other hosts behave the same way. */
  state: 'young' | 'reported' | 'shared';
};

type Told = { readonly points: readonly Point[]; readonly lastMinute: number };

/** By host, least recent first. */
export type Spells = { readonly open: Map<string, Spell>; readonly told: Map<string, Told> };

export const newSpells = (): Spells => ({ open: new Map(), told: new Map() });

export const SPELL_HOSTS_MAX = 1_024;
const TOLD_POINTS_MAX = 8;
/** A spell ends after this many normal minutes. */
const PAUSE_MINUTES = 3;
/** Reported behaviour is forgotten if it does not recur for this long, which is enough to remember a monthly job. */
const TOLD_MINUTES = 40 * 24 * 60;
/** Behaviour that this many other hosts share is normal for the network. */
const COMPANY_MIN = 2;

const isLike = (point: Point, others: readonly Point[]): boolean =>
  unlikeness(point, others) < UNLIKE_MIN;

const hasCompany = ({ open, told }: Spells, host: string, point: Point): boolean => {
  const alike = new Set([host]);
  for (const [other, { newest }] of open) if (isLike(point, [newest])) alike.add(other);
  for (const [other, { points }] of told) if (isLike(point, points)) alike.add(other);
  return alike.size > COMPANY_MIN;
};

/** Adds an anomalous minute and returns its spell; undefined if the host only repeats behaviour that was already reported. */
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

/** Closes the finished spells. Returns one point from each unreported spell, to be learned as normal. */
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
