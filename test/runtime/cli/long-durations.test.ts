import { NEVER } from 'rxjs';
import { afterEach, expect, test, vi } from 'vitest';
import { ok } from '#proto/result.ts';
import { sessionEnd } from '#runtime/cli/session.ts';
import { Sightings } from '#runtime/trace/sightings.ts';

const MONTH_MS = 30 * 86_400_000;

/**
 * Runs only microtasks. If the event loop turned, a periodic timer that another file has left in this process would become a fake one,
 * and run for a month.
 */
const advance = (ms: number): Promise<void> => {
  vi.advanceTimersByTime(ms);
  return new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
};

afterEach(() => void vi.useRealTimers());

test('start --for 30d runs for thirty days', async () => {
  vi.useFakeTimers();
  const launched = { started: Promise.resolve(ok(null)), failed: new Promise<string>(() => {}) };
  const ends: string[] = [];
  void sessionEnd(launched, NEVER, NEVER, MONTH_MS).then(({ why }) => ends.push(why));
  await advance(0);
  await advance(MONTH_MS - 1);
  expect(ends).toEqual([]);
  await advance(1);
  expect(ends).toEqual(['time']);
});

test('trace --record 30d records for thirty days', () => {
  vi.useFakeTimers();
  const sightings = new Sightings([], { carried: true, ratio: 0 }, () => {});
  sightings.record(0.5, MONTH_MS);
  vi.advanceTimersByTime(MONTH_MS - 1);
  expect(sightings.recording()).toBe(0.5);
  vi.advanceTimersByTime(1);
  expect(sightings.recording()).toBe(0);
});
