/** Uploads of machines that have two addresses, or get another one. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const HOUR_S = 3_600;
const DAY_S = 24 * HOUR_S;

const accusedIn = (...flows: readonly Flow[]): readonly (string | undefined)[] => {
  // Without traffic, the days would not count as watched.
  const ticks = calls(24, DAY_S / 2, { from: '10.9.0.1', to: '10.9.0.2' });
  const all = [...ticks, ...flows].toSorted((a, b) => a.atS - b.atS);
  return judgeHabits(settings, newHabits(settings), batchOf(all)).map(
    ({ subject }) => all[subject]?.from,
  );
};

const visits = (length: number, prefix: string, to: string): Flow[] =>
  Array.from({ length }, (_, i) => ({ atS: 0, from: `${prefix}${i + 1}`, to }));

const upload = (from: string, atS: number, over: Partial<Flow> = {}): Flow => ({
  from,
  atS,
  to: MASTER,
  up: 400e6,
  ...over,
});

test.each([
  ['10.0.0.', 30, 200, false, MASTER],
  ['10.0.0.', 60, 0, true, MASTER],
  ['fd00::', 30, 30, false, '2001:db8:9::1'],
  ['fd00::', 200, 4, true, '2001:db8:9::1'],
  ['fd00::', 4, 200, true, '2001:db8:9::1'],
])(
  'a store of four hosts in %s is rare among %i IPv4 and %i IPv6 hosts: %s',
  (prefix, v4, v6, isRare, to) => {
    const accused = accusedIn(
      ...visits(v4, '10.0.0.', '198.51.100.7'),
      ...visits(v6, 'fd00::', '2001:db8:7::1'),
      ...visits(4, prefix, to),
      upload(`${prefix}1`, 2 * DAY_S, { to }),
    );
    expect(accused).toEqual(isRare ? [`${prefix}1`] : []);
  },
);

const [OLD, NEW, THIRD] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const night = (day: number): number => day * DAY_S + 5 * HOUR_S;
const ELSEWHERE = { to: '192.0.2.1' };

test.each([
  ['at its usual time', [upload(NEW, night(2)), upload(NEW, night(3))], []],
  ['an hour earlier', [upload(NEW, night(2) - HOUR_S)], []],
  ['on each night', [upload(NEW, night(2)), upload(THIRD, night(3))], []],
  ['at another time', [upload(NEW, night(2) + 3 * HOUR_S)], [NEW]],
  ['after nine days', [upload(NEW, night(10))], [NEW]],
  ['with far more data', [upload(NEW, night(2), { up: 3e9 })], [NEW]],
  ['to another network', [upload(NEW, night(2), ELSEWHERE)], [NEW]],
  ['while the old one goes on', [upload(OLD, night(2)), upload(NEW, night(2) + 60)], [NEW]],
  ['and from a third', [upload(NEW, night(2)), upload(THIRD, night(2) + 60)], [THIRD]],
  [
    'that repeats a theft',
    [upload(THIRD, night(2), ELSEWHERE), upload(NEW, night(3), ELSEWHERE)],
    [THIRD, NEW],
  ],
])('a backup comes from another address %s', (_, later, accused) => {
  const office = visits(50, '10.0.0.', '198.51.100.7');
  expect(accusedIn(...office, upload(OLD, night(0)), upload(OLD, night(1)), ...later)).toEqual(
    accused,
  );
});
