/**
 * Finds a host that behaves unlike any other on this network, and scores only the threat `anomaly`. Windows slide, so one burst
 * appears in sixty of them. Only each host's busiest window of a minute is therefore scored and learned, when that minute is over.
 */

import { FLOW, recordsOf, WINDOW, windowSide } from '#proto/flow-batch.ts';
import { addressAt, digitsAt } from '#proto/known-addresses.ts';
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import type { MathConfig } from '../config.ts';
import type { Accusation } from '../habits/habits.ts';
import { type Home, isHome } from '../habits/home.ts';
import type { Reasons } from '../habits/reasons.ts';
import { pointOf, readCounts, STEADY } from './conduct.ts';
import { type Customs, newCustoms } from './customs.ts';
import { type Grown, grow, isStrange, reason, reasonsOf } from './grown.ts';
import { keep, offer, pointsOf } from './sample.ts';
import { endSpells, prolong } from './spells.ts';

type Before = { readonly flows: number; readonly fewest: number };

/** State that is not saved, because it is rebuilt within a minute after a restart. */
export type Forest = {
  grown: Grown | undefined;
  grownHour: number;
  /** By host, the counts of its busiest window in this minute. Hosts beyond `hostsMax` wait for the next minute. */
  readonly fullest: Map<string, number[]>;
  /** By host that was active in the previous minute: its flows in that minute, and its minimum over the last two minutes. */
  before: Map<string, Before>;
  /** By host, the minute in which it was last flagged for a specific threat. */
  readonly named: Lru<string, number>;
  /** Hosts whose windows are flagged in this minute because of their behaviour in the previous one. */
  readonly accused: Map<string, Reasons>;
};

export const newForest = (): Forest => ({
  grown: undefined,
  grownHour: 0,
  fullest: new Map(),
  before: new Map(),
  named: newLru(),
  accused: new Map(),
});

const MINUTE_MS = 60_000;
const HOUR_MINUTES = 60;
/** Traffic that is this much earlier or later belongs to another recording with other hosts. */
const EARLIER_MINUTES_MAX = HOUR_MINUTES;
const LATER_MINUTES_MAX = 30 * 24 * HOUR_MINUTES;
/** A host is neither scored nor learned from for this long after it was flagged for a specific threat. */
const NAMED_MINUTES = 10;
/** A spell is flagged for this long. The ensemble needs several windows, but would report a longer spell again. */
const ACCUSED_MINUTES = 8;

/** The forest of this hour; undefined while it learns. */
const grownFor = (config: MathConfig, customs: Customs, forest: Forest): Grown | undefined => {
  if (customs.watchedMinutes < config.forest.learnHours * HOUR_MINUTES) return undefined;
  const hour = Math.floor(customs.minute / HOUR_MINUTES);
  if (hour !== forest.grownHour) {
    forest.grown = grow(pointsOf(customs.sample), hour);
    forest.grownHour = hour;
  }
  return forest.grown;
};

const closeMinute = (config: MathConfig, customs: Customs, forest: Forest): void => {
  const { sample, spells, minute } = customs;
  const { lastsMinutes } = config.forest;
  const hour = Math.floor(minute / HOUR_MINUTES);
  const grown = grownFor(config, customs, forest);
  for (const point of endSpells(spells, minute)) keep(sample, point);
  forest.accused.clear();
  const { before } = forest;
  forest.before = new Map();
  for (const [host, counts] of forest.fullest) {
    const [flows, earlier] = [counts[0]!, before.get(host)];
    counts[STEADY] = Math.min(flows, earlier?.fewest ?? 0);
    forest.before.set(host, { flows, fewest: Math.min(flows, earlier?.flows ?? 0) });
    if (minute - (peek(forest.named, host) ?? 0) <= NAMED_MINUTES) {
      spells.open.delete(host);
      continue;
    }
    const point = pointOf(counts);
    if (grown === undefined || !isStrange(grown, point)) {
      offer(sample, point, hour);
      continue;
    }
    const spell = prolong(spells, host, point, minute, lastsMinutes);
    if (spell?.state === 'shared') offer(sample, point, hour);
    if (spell?.state === 'reported' && spell.minutes < lastsMinutes + ACCUSED_MINUTES) {
      const lasted = reason('minutes', spell.minutes, lastsMinutes);
      forest.accused.set(host, [lasted, ...reasonsOf(grown, point)]);
    }
  }
  forest.fullest.clear();
};

/** Advances the clock. Returns false for a window that is too old, such as one that the source repeats after a restart. */
const advance = (config: MathConfig, customs: Customs, forest: Forest, minute: number): boolean => {
  const ahead = minute - customs.minute;
  if (ahead < -EARLIER_MINUTES_MAX || ahead > LATER_MINUTES_MAX) {
    Object.assign(customs, newCustoms(), { minute });
    Object.assign(forest, newForest());
    return true;
  }
  if (ahead <= 0) return ahead >= -1;
  closeMinute(config, customs, forest);
  // An accusation does not carry over a pause in the traffic.
  if (ahead > 1) {
    forest.accused.clear();
    forest.before.clear();
  }
  // A long gap means that the sensor was off, so it counts as one hour at most.
  customs.watchedMinutes += Math.min(ahead, HOUR_MINUTES);
  customs.minute = minute;
  return true;
};

type Batch = {
  readonly flows: number;
  readonly windows: number;
  readonly columns: Uint8Array;
  readonly aggregates: Uint8Array;
};

const { get, size, offset } = WINDOW;

/** The address that a flow comes from, or that a window is about. */
export const sourceOf = ({ flows, columns }: Batch, windows: DataView, subject: number): string =>
  subject < flows
    ? digitsAt(recordsOf(columns), subject * FLOW.size + FLOW.offset.source)
    : digitsAt(windows, (subject - flows) * size + offset.address);

/** `charged` lists the subjects of the batch whose source this engine has flagged for a specific threat. */
export const judgeConduct = (
  config: MathConfig,
  { customs, home }: { readonly customs: Customs; readonly home: Home },
  forest: Forest,
  batch: Batch,
  charged: readonly number[],
): Accusation[] => {
  const view = recordsOf(batch.aggregates);
  const accusations: Accusation[] = [];
  for (let row = 0; row < batch.windows; row += 1) {
    if (get.spanMs(view, row) !== MINUTE_MS || windowSide(view, row) !== 'source') continue;
    const minute = Math.floor(get.lastMs(view, row) / MINUTE_MS);
    if (!(minute > 0) || !advance(config, customs, forest, minute)) continue;
    const at = row * size + offset.address;
    const host = digitsAt(view, at);
    let counts = forest.fullest.get(host);
    if (counts === undefined) {
      if (forest.fullest.size >= config.hostsMax || !isHome(home, addressAt(view, at))) continue;
      counts = [-1];
      forest.fullest.set(host, counts);
    }
    if (get.flows(view, row) > counts[0]!) readCounts(view, row, counts);
    const reasons = forest.accused.get(host);
    if (reasons === undefined) continue;
    accusations.push({ subject: batch.flows + row, threat: 'anomaly', reasons, about: 'source' });
  }
  for (const subject of charged) {
    const host = sourceOf(batch, view, subject);
    if (peek(forest.named, host) === customs.minute) continue;
    touch(forest.named, host, customs.minute, config.hostsMax);
  }
  return accusations;
};
