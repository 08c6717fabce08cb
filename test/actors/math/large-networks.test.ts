/** Slow attacks among the browsing of thousands of hosts. The tables and the traffic are scaled down alike. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { batchOf, calls, type Flow } from './contacts.ts';

const SCALE = 128;
const usual = config.parse({});
const scaled = config.parse({
  habitHostsMax: usual.habitHostsMax / SCALE,
  habitPairsMax: usual.habitPairsMax / SCALE,
});
const DNS = { to: '10.0.0.53', port: 53 };
const START_S = 90_000;
const popular = (n: number): string => `23.${n % 13}.0.1`;

/**
 * Each host looks up and contacts eight servers a minute, and a third of them twice. Three in ten are rare, and a third of those
 * exchange as little as a beacon does.
 */
const browsing = (hosts: number, untilS: number): Flow[] => {
  const gapS = (60 * SCALE) / (8 * hosts);
  return Array.from({ length: (untilS + 600) / gapS }, (_, i): Flow[] => {
    const [atS, from, isRare] = [i * gapS - 600, `10.0.1.${i % 23}`, i % 10 < 3];
    const to = isRare ? `${30 + ((i >> 8) % 60)}.${i & 255}.0.1` : popular(i);
    const down = i % 5 === 0 || i % 10 > 7 ? 400 : 90_000;
    const visit = { atS, from, to, down, clues: CLUE.hello, doubts: DOUBT.halfHello };
    const lookup = { atS, from, ...DNS, name: { domain: isRare ? 100 + i : i % 29, bytes: 3 } };
    return [lookup, visit, ...(i % 3 === 0 ? [{ ...visit, atS: atS + 2 }] : [])];
  }).flat();
};

const foundIn = (flows: readonly Flow[], settings = scaled): string[] => {
  const today = flows.map((flow) => ({ ...flow, atS: START_S + flow.atS }));
  const all = [...calls(2, START_S / 2, { to: '198.51.100.1' }), ...today];
  const habits = newHabits(settings);
  const found = judgeHabits(settings, habits, batchOf(all.toSorted((a, b) => a.atS - b.atS)));
  return [...new Set(found.map(({ reasons }) => reasons[0].feature))];
};

const foundAmong = (hosts: number, flows: readonly Flow[]): string[] =>
  foundIn([...browsing(hosts, flows.at(-1)!.atS), ...flows]);

const CHEAP = { down: 30_000, clues: CLUE.hello, doubts: DOUBT.tool, context: CONTEXT.cheap };

test.each([
  ['a beacon every minute', 4_000, calls(20, 60)],
  ['a beacon every three minutes', 1_000, calls(20, 180)],
  ['a DNS tunnel', 4_000, calls(42, 30, { ...DNS, name: { domain: 99, bytes: 100 } })],
  ['an upload in small pieces', 4_000, calls(26, 60, { up: 800_000 })],
  ['a theft in small pieces', 4_000, calls(8, 60, { up: 150_000, port: 445, clues: CLUE.lone })],
  ['C2 by points', 4_000, calls(12, 60, CHEAP)],
])('%s is found among %i browsing hosts', (_, hosts, attack) => {
  const alone = foundIn(attack);
  expect(alone).toHaveLength(1);
  expect(foundAmong(hosts, attack)).toEqual(alone);
});

test('a monitor is left alone among browsing hosts, although most of its servers are popular', () => {
  const others = [1, 2, 3].flatMap((n) => calls(30, 60, { to: popular(n) }, n));
  expect(foundAmong(4_000, [...others, ...calls(30, 60)])).toEqual([]);
});

test('a popular server does not become rare because many others have had a few visitors', () => {
  const visits = (hosts: number, to: string, atS: number): Flow[] =>
    Array.from({ length: hosts }, (_, i) => ({ atS, from: `10.0.1.${i}`, to }));
  const others = Array.from({ length: 200 }, (_, i) => visits(3, `30.${i}.0.1`, 1 + i)).flat();
  const polls = calls(20, 60, { to: popular(0) }, 300);
  expect(foundIn([...visits(30, popular(0), 0), ...others, ...polls])).toEqual([]);
});

test('what a host has read from a share is remembered while a thousand others read too', () => {
  const read = { atS: 0, to: '10.0.0.5', port: 445, down: 2e6 };
  const theft = [read, ...calls(1, 0, { up: 2e6, doubts: DOUBT.tool }, 600)];
  const others = Array.from({ length: 1_000 }, (_, i) => ({
    ...{ ...read, atS: 1, from: `10.1.${i >> 8}.${i & 255}` },
  }));
  expect(foundIn(theft, usual)).toHaveLength(1);
  expect(foundIn([...theft, ...others], usual)).toHaveLength(1);
});
