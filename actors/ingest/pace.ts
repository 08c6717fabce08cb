/**
 * Rate limits for admission: a token bucket for all messages together, and a quota a minute for
 * each producer.
 */
import { minuteOf } from '#proto/state.ts';

export type Pace = {
  readonly perSecond: number;
  tokens: number;
  refilledMs: number;
  /** The minute that the counts of the producers belong to. */
  minute: number;
  readonly counts: Map<string, number>;
};

const SECOND_MS = 1000;

export const pace = (perSecond: number): Pace => ({
  perSecond,
  tokens: perSecond,
  refilledMs: 0,
  minute: 0,
  counts: new Map(),
});

const accountOf = (producer: string, overdueTsMs: number | undefined): string =>
  overdueTsMs === undefined ? producer : `${producer}@${minuteOf(overdueTsMs)}`;

/**
 * Charges one admission to both limits. If either is exhausted, returns its name and charges neither. `overdueTsMs` is the timestamp of
 * an overdue message. After a restart those of many minutes come at once, and would grow too old if they were held back. So each counts
 * only against the quota of its own minute, and `lateMax` bounds their number.
 */
export const mayEnter = (
  one: Pace,
  producer: string,
  quotaPerMinute: number,
  atMs: number,
  overdueTsMs?: number,
): 'yes' | 'rate' | 'quota' => {
  const elapsedMs = Math.max(0, atMs - one.refilledMs);
  one.tokens = Math.min(one.perSecond, one.tokens + (elapsedMs * one.perSecond) / SECOND_MS);
  one.refilledMs = atMs;
  const minute = minuteOf(atMs);
  if (minute !== one.minute) {
    one.minute = minute;
    one.counts.clear();
  }
  const account = accountOf(producer, overdueTsMs);
  const used = one.counts.get(account) ?? 0;
  if (used >= quotaPerMinute) return 'quota';
  if (overdueTsMs === undefined) {
    if (one.tokens < 1) return 'rate';
    one.tokens -= 1;
  }
  one.counts.set(account, used + 1);
  return 'yes';
};

/** Gives back what `mayEnter` has taken, for a message that found no room. */
export const giveBack = (one: Pace, producer: string, overdueTsMs?: number): void => {
  const account = accountOf(producer, overdueTsMs);
  if (overdueTsMs === undefined) one.tokens += 1;
  one.counts.set(account, Math.max(0, (one.counts.get(account) ?? 1) - 1));
};
