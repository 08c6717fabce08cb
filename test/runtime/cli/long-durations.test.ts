import { NEVER } from 'rxjs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ok } from '#proto/result.ts';
import { sessionEnd } from '#runtime/cli/session.ts';
import { Sightings } from '#runtime/trace/sightings.ts';

const MONTH_MS = 30 * 86_400_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('start --for 30d runs for thirty days', async () => {
  const launched = { started: Promise.resolve(ok(null)), failed: new Promise<string>(() => {}) };
  const ends: string[] = [];
  void sessionEnd(launched, NEVER, NEVER, MONTH_MS).then(({ why }) => ends.push(why));
  await vi.advanceTimersByTimeAsync(0);
  await vi.advanceTimersByTimeAsync(MONTH_MS - 1);
  expect(ends).toEqual([]);
  await vi.advanceTimersByTimeAsync(1);
  expect(ends).toEqual(['time']);
});

test('trace --record 30d records for thirty days', () => {
  const sightings = new Sightings([], { carried: true, ratio: 0 }, () => {});
  sightings.record(0.5, MONTH_MS);
  vi.advanceTimersByTime(MONTH_MS - 1);
  expect(sightings.recording()).toBe(0.5);
  vi.advanceTimersByTime(1);
  expect(sightings.recording()).toBe(0);
});
