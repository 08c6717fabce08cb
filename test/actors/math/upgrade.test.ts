/** Habits in an older file format, which lacks some of today's fields. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { type Habits, judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { upgraded } from '#actors/math/habits/upgrade.ts';
import { judgeTries, newTries } from '#actors/math/tries/tries.ts';
import { hex } from '#proto/bytes.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { parseIp } from '#proto/ip.ts';
import { lruOf } from '#proto/lru.ts';
import { BEGAN_S, batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const DAY_S = 86_400;
const keyOf = (address: string): string => hex(parseIp(address)!);
const [ME, PEER] = [keyOf('10.0.0.20'), keyOf(MASTER)];
const range = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const table = (entries: Record<string, unknown> = {}) => lruOf(Object.entries(entries));
const kept = (key: string, value: unknown) => ({
  ...{ fresh: table(), settled: table({ [key]: value }), sizeMax: 8_192 },
});

const host = (more: object) => ({
  ...{ sinceS: BEGAN_S - DAY_S, seenS: BEGAN_S, polls: new Map(), administers: new Map() },
  ...{ hour: 491_000, hourBytes: 0, lastBytes: 0, pastBytes: 0, answersNames: false },
  ...{ suspectS: 0, suspectFor: 'nothing', sought: { sinceS: BEGAN_S, found: [], lost: [] } },
  ...more,
});

/** The kinds of habits whose form has not changed are left empty. */
const saved = () => ({
  ...newHabits(settings),
  home: {
    networks: table({ '81.1': range(24, (i) => `60.${i}`) }),
    controllers: table({ [ME]: true }),
  },
  hosts: {
    known: table({
      [ME]: host({ routines: new Map([[`${ME}${PEER}443`, true]]) }),
      [keyOf('10.0.0.21')]: host({
        ...{ suspectS: BEGAN_S, suspectFor: 'orders' },
        administers: new Map(range(4, (i) => [keyOf(`10.0.1.${i}`), BEGAN_S])),
      }),
    }),
    ...{ audiences: table(), popular: table(), sizeMax: 4_096 },
    clock: { nowS: BEGAN_S, skippedS: 0, leftS: 0 },
  },
  orders: { talks: kept(`${ME}${PEER}80`, { madeUp: [7], asked: [], reports: 3, looks: 0 }) },
  leads: {
    leads: kept(`${ME}${PEER}4783`, { orders: 2, pulses: 0, upBytes: 500, downBytes: 200 }),
    partners: table({ [ME]: [PEER] }),
    metS: table({ [ME + PEER]: BEGAN_S }),
  },
  keys: {
    series: kept(ME + PEER, {
      ...{ calls: 3, atS: range(3, (i) => BEGAN_S - 90 + i), bytes: [700, 700, 700] },
    }),
  },
  readers: table({ [ME]: BEGAN_S }),
  knocks: table({ [ME]: range(39, (i) => ({ atS: BEGAN_S, network: `60.${i}`, upBytes: 1_150 })) }),
  newestS: BEGAN_S,
});

const foundBy = (habits: Habits, flows: readonly Flow[]): string[] => {
  const batch = { ...batchOf(flows), windows: 0, aggregates: new Uint8Array(0) };
  const found = [
    ...judgeHabits(settings, habits, batch),
    ...judgeTries(settings, newTries(settings), habits, batch),
  ];
  return [...new Set(found.map(({ reasons }) => reasons[0].feature))];
};

const loaded = (): Habits => upgraded(settings, saved() as unknown as Habits);
const once = (flow: Partial<Flow>): Flow[] => calls(1, 0, flow, 10);
const POSTS = CLUE.asks | CLUE.sends;

test.each([
  ['an untrusted server', once({ port: 4_782, clues: CLUE.lone })],
  ['posts to a script', once({ port: 80, clues: POSTS | CLUE.reports })],
  ['posts to random paths', once({ port: 80, clues: POSTS | CLUE.madeUp, path: 8 })],
  ['remote control', once({ port: 4_783, wakes: 1, clues: CLUE.unheard })],
  ['a list of sites', once({ up: 1_150, clues: CLUE.hello, doubts: DOUBT.blunt })],
  ['lateral movement', once({ from: '10.0.0.21', to: '10.0.1.9', port: 22 })],
])('the saved signs of %s still count', (_, flows) => {
  expect(foundBy(newHabits(settings), flows)).toEqual([]);
  expect(foundBy(loaded(), flows)).toHaveLength(1);
});

const COPY = { port: 49_667, down: 90_000, doubts: DOUBT.bindsCopies | DOUBT.getsThird };

test.each([
  ['a domain controller', once({ ...COPY, to: '10.0.0.7' })],
  ['a public network', once({ from: '82.1.0.1', to: '81.1.0.1', clues: CLUE.tells })],
  ['a mail reader', calls(2, 600, { port: 587, clues: CLUE.hello, doubts: DOUBT.knowsItself }, 10)],
])('the saved role of %s holds at first, and ends like any other', (_, flows) => {
  const habits = loaded();
  foundBy(habits, calls(1, 0, { from: '81.1.0.1', to: '60.0.0.1' }, 1));
  expect(foundBy(structuredClone(habits), flows)).toEqual([]);
  foundBy(habits, calls(18, DAY_S / 2, { from: '10.0.0.98', to: '10.0.0.99' }, DAY_S / 2));
  const later = flows.map((one) => ({ ...one, atS: 9 * DAY_S + one.atS }));
  expect(foundBy(habits, later)).toHaveLength(1);
});

test('a saved routine is not a new beacon', () => {
  expect(foundBy(loaded(), calls(20, 600, {}, 10))).toEqual([]);
  expect(foundBy(loaded(), calls(20, 600, { port: 444 }, 10))).toHaveLength(1);
});
