import { expect, test } from 'vitest';
import { EVENTS_MAX, newTally, tally } from '#actors/rules/tally.ts';

test.each([1.1, 3])('clients that take turns are still counted at %d times the bound', (times) => {
  const counts = newTally(60_000, 200);
  const reaching = (name: string, clients: number, fromS: number): number => {
    const reached = new Set<number>();
    for (let second = fromS; second < fromS + 30; second += 1) {
      for (let k = 0; k < clients; k += 1) {
        if (tally(counts, `${name} ${k}`, second * 1000) >= 10) reached.add(k);
      }
    }
    return reached.size;
  };
  expect(reaching('bot', 200 * times, 0)).toBeGreaterThan(times < 2 ? 150 : 25);
  expect(reaching('later', 200, 100)).toBe(200);
});

test('long flows, which count at their start, add up among clients that come once', () => {
  const counts = newTally(60_000, 200);
  const ofBot = Array.from({ length: 10 }, (_, turn) => {
    const nowMs = 200_000 + 1000 * turn;
    for (let k = 0; k < 150; k += 1) tally(counts, `visitor ${turn} ${k}`, nowMs);
    return tally(counts, 'bot', nowMs - 120_000);
  });
  expect(ofBot.at(-1)).toBe(10);
});

test('a flow that arrives late does not join the windows before and after it', () => {
  const counts = newTally(60_000, 2);
  const startsS = [0, 1, 2, 110, 111, 55, 60];
  expect(startsS.map((at) => tally(counts, 'a', at * 1000))).toEqual([1, 2, 3, 1, 2, 4, 5]);
});

test('a full count forgets the events that came first, even if their times are later', () => {
  const counts = newTally(60_000, 2);
  for (let k = 0; k < EVENTS_MAX; k += 1) tally(counts, 'a', 500_000 + k);
  for (let k = 1; k <= 100; k += 1) expect(tally(counts, 'a', 1_000 - k)).toBe(k);
  expect(tally(counts, 'a', 500_000)).toBe(EVENTS_MAX - 100);
});
