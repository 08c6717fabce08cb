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

/**
 * Charges one admission to both limits. If either is exhausted, returns its name and charges neither. Overdue messages are exempt from
 * the rate, because they would grow too old while they wait. The quota still holds, because a producer can backdate its messages.
 */
export const mayEnter = (
  one: Pace,
  producer: string,
  quotaPerMinute: number,
  atMs: number,
  isOverdue = false,
): 'yes' | 'rate' | 'quota' => {
  const elapsedMs = Math.max(0, atMs - one.refilledMs);
  one.tokens = Math.min(one.perSecond, one.tokens + (elapsedMs * one.perSecond) / SECOND_MS);
  one.refilledMs = atMs;
  const minute = minuteOf(atMs);
  if (minute !== one.minute) {
    one.minute = minute;
    one.counts.clear();
  }
  const used = one.counts.get(producer) ?? 0;
  if (used >= quotaPerMinute) return 'quota';
  if (!isOverdue) {
    if (one.tokens < 1) return 'rate';
    one.tokens -= 1;
  }
  one.counts.set(producer, used + 1);
  return 'yes';
};

/** Gives back what `mayEnter` has taken, for a message that found no room. */
export const giveBack = (one: Pace, producer: string, isOverdue = false): void => {
  if (!isOverdue) one.tokens += 1;
  one.counts.set(producer, Math.max(0, (one.counts.get(producer) ?? 1) - 1));
};
