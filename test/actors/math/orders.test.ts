import { expect, test } from 'vitest';
import type { Contact } from '#actors/math/habits/contact.ts';
import { newHosts } from '#actors/math/habits/hosts.ts';
import { heedOrders, newOrders } from '#actors/math/habits/orders.ts';
import { CLUE } from '#proto/clues.ts';

/** Whether a host is flagged as polling for commands if it requests small pages at these times and always gets the same response. */
const isAccused = (asked: readonly { readonly atS: number; readonly path: number }[]): boolean => {
  const [orders, hosts] = [newOrders(100), newHosts(100)];
  return asked
    .toSorted((a, b) => a.atS - b.atS)
    .some(({ atS, path }) => {
      const contact = {
        ...{ source: 'a', target: 'b', toPort: 8080, clues: CLUE.asks, isBegun: true },
        ...{ beganS: atS, endedS: atS + 0.1, path, upBytes: 140, downBytes: 160 },
      };
      return heedOrders(orders, hosts, contact as Contact, true)?.kind === 'sameAnswers';
    });
};

/** Four pages, asked for one after the other each ten seconds. */
const checks = (fromS: number, rounds: number) =>
  Array.from({ length: rounds }, (_, round) =>
    [1, 2, 3, 4].map((path) => ({ atS: fromS + round * 10 + path / 10, path })),
  ).flat();

test('who asks for one page after the other without a rhythm waits for orders', () => {
  const gaps = [7, 19, 4, 31, 12, 23, 5, 17, 29, 9, 14, 26];
  const asked = Array.from({ length: 48 }, (_, i) => ({
    atS: gaps.slice(0, i % 12).reduce((sum, gap) => sum + gap, 196 * Math.floor(i / 12)),
    path: 1 + ((i * i) % 5),
  }));
  expect(isAccused(asked)).toBe(true);
});

test('who draws lots for the next page by one clock waits for orders', () => {
  const lots = [1, 3, 2, 2, 1, 3, 3, 1, 2, 1, 1, 3, 2, 3, 1, 2, 2, 3, 1, 1, 2, 3, 2, 1];
  expect(isAccused(lots.map((path, i) => ({ atS: 5 * i, path })))).toBe(true);
  expect(isAccused(lots.map((_, i) => ({ atS: 5 * i, path: 1 + (i % 3) })))).toBe(false);
});

test('a monitor that goes round is left alone where some of its checks fail, or are not heard', () => {
  const round = Array.from({ length: 120 }, (_, i) => ({ atS: 5 * i, path: 1 + (i % 4) }));
  expect(isAccused(round.filter((_, i) => i % 11 !== 7))).toBe(false);
});

test.each([
  ['one clock', checks(0, 30)],
  ['two clocks', [...checks(0, 30), ...checks(5.7, 30)]],
  [
    'two clocks, a pause, and a new beginning',
    [...checks(0, 5), ...checks(5.7, 6), ...checks(1_200, 30)],
  ],
])('whoever looks after a server by the clock is left alone: %s', (_, asked) => {
  expect(isAccused(asked)).toBe(false);
});

/** Each path has its own period, and begins `apartS` after the one before it. */
const timers = (periodsS: readonly number[], apartS: number) =>
  periodsS.flatMap((periodS, path) =>
    Array.from({ length: 600 / periodS }, (_, i) => ({ atS: path * apartS + i * periodS, path })),
  );

test.each([
  ['two new clocks after a pause', [0, 4, 270, 282].flatMap((fromS) => checks(fromS, 9))],
  ['a round a minute', timers([60, 60, 60, 60], 0.1)],
  ['eight paths', timers(Array(8).fill(30), 0.1)],
  ['a period for each path', timers([15, 30, 30, 60], 6)],
])('a monitor is left alone although each path shows few rounds: %s', (_, asked) => {
  expect(isAccused(asked)).toBe(false);
});

test.each([4, 12])(
  'who asks for %i pages in turn and sleeps anew before each waits for orders',
  (pages) => {
    let atS = 0;
    const asked = Array.from({ length: 24 }, (_, i) => {
      atS += 20 + 6 * Math.sin(i * i);
      return { atS, path: i % pages };
    });
    expect(isAccused(asked)).toBe(true);
  },
);
