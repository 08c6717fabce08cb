import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TOPICS } from '#proto/wire/topics.ts';
import { detection } from './incidents.ts';
import { messageOf, type Published, storeFile, world } from './world.ts';

const START_MS = 1_800_000_000_000;
const seed = 20_270_104;
const settings = { perSecondMax: 2, gatherMs: 0 };
const timesOf = (bus: readonly Published[]): number[] =>
  bus.filter(({ topic }) => topic === TOPICS.anomalies).map(({ atMs }) => atMs - START_MS);

/** Runs one signer for each of `lives` on one store, and returns the times of all anomalies. */
const published = (
  lives: readonly { fromMs: number; count: number; forMs: number }[],
  more: object = {},
): number[] => {
  const [file, bus] = [storeFile(), [] as Published[]];
  let n = 0;
  for (const { fromMs, count, forMs } of lives) {
    const one = world({ file, bus, atMs: START_MS + fromMs, settings: { ...settings, ...more } });
    for (const end = n + count; n < end; n += 1) one.tell(messageOf(detection(n), n));
    one.run(START_MS + fromMs + forMs);
    one.store.prune(one.atMs - one.state.config.ledgerKeepMs, 100);
    one.store.close();
  }
  return timesOf(bus);
};

test.each([0, 2])('a restart after a quiet second delays no detection (%i before it)', (count) => {
  const times = published([
    { fromMs: 0, count, forMs: 1500 },
    { fromMs: 1500, count: 2, forMs: 3000 },
  ]);
  expect(times.slice(count)).toEqual([1500, 1500]);
});

test('a restart within the second waits for the rest of it, however often it is repeated', () => {
  const times = published([
    { fromMs: 0, count: 2, forMs: 100 },
    { fromMs: 100, count: 0, forMs: 100 },
    { fromMs: 200, count: 1, forMs: 3000 },
  ]);
  expect(times[2]).toBeGreaterThanOrEqual(1000);
  expect(times[2]).toBeLessThan(1100);
});

test('detections that were sent but never entered in the ledger count against the limit', () => {
  const times = published([
    { fromMs: 0, count: 2, forMs: 1 },
    { fromMs: 10, count: 0, forMs: 3000 },
  ]);
  expect(times).toEqual([0, 0, 1010, 1010]);
});

test('so do those that the ledger has forgotten', () => {
  const lives = [
    { fromMs: 0, count: 2, forMs: 100 },
    { fromMs: 100, count: 1, forMs: 3000 },
  ];
  expect(published(lives, { ledgerKeepMs: 10 })[2]).toBeGreaterThanOrEqual(1000);
});

test('a clock that was set back during the restart costs one second', () => {
  const times = published([
    { fromMs: 3_600_000, count: 1, forMs: 100 },
    { fromMs: 0, count: 1, forMs: 3000 },
  ]);
  expect(times).toEqual([3_600_000, 1000]);
});

test(`no second sees more than the limit, whenever the signer is restarted (seed ${seed})`, () => {
  const time = fc.oneof(fc.nat(5), fc.nat(1500));
  const life = fc.record({ pauseMs: time, count: fc.nat(4), forMs: time });
  fc.assert(
    fc.property(fc.array(life, { minLength: 2, maxLength: 6 }), (drawn) => {
      let endMs = 0;
      const lives = drawn.map(({ pauseMs, count, forMs }) => {
        endMs += pauseMs + forMs;
        return { fromMs: endMs - forMs, count, forMs };
      });
      const times = published(lives);
      for (const [k, atMs] of times.slice(settings.perSecondMax).entries()) {
        expect(atMs - times[k]!).toBeGreaterThanOrEqual(1000);
      }
    }),
    { seed, numRuns: 40 },
  );
});
