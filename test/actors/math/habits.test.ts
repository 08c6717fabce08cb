import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { type Accusation, judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { random } from '#actors/telemetry/synthetic/random.ts';
import { CLUE } from '#proto/clues.ts';
import { FLOW_MARK } from '#proto/flow-batch.ts';
import { newLru, sizeOf } from '#proto/lru.ts';
import { BEGAN_S, batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const judge = (flows: readonly Flow[], habits = newHabits(settings)): readonly Accusation[] =>
  judgeHabits(settings, habits, batchOf(flows));

test('calls for orders are accused from the twentieth on, with their number, gap and sizes', () => {
  const [first, ...others] = judge(calls(24, 60));
  expect(first).toMatchObject({ subject: 19, threat: 'malware_c2', about: 'both' });
  expect(first?.reasons.map(({ feature, value }) => [feature, value])).toEqual([
    ['habit.calls', 20],
    ['habit.gapSeconds', 60],
    ['habit.gapSpread', 0],
    ['habit.sizeSpread', 0],
  ]);
  expect(others).toHaveLength(4);
});

test('eight calls are enough where the server is a stranger, too', () => {
  const [first] = judge(calls(8, 60, { clues: CLUE.lone }));
  expect(first).toMatchObject({ subject: 7, threat: 'malware_c2' });
  expect(first?.reasons[0]).toEqual({ feature: 'habit.calls', value: 8, limit: 8 });
  expect(judge(calls(8, 60))).toEqual([]);
  expect(judge(calls(8, 60, { port: 995, clues: CLUE.lone }))).toHaveLength(1);
});

test('forty calls with gaps that were drawn between two bounds are accused, and no chance is', () => {
  const gaps = [5, 41, 22, 58, 13, 34, 50, 9, 27, 46, 18, 60, 38];
  const times = (drawn: readonly number[]): number[] => {
    let atS = 0;
    return Array.from({ length: 44 }, (_, i) => {
      atS += drawn[i % drawn.length]!;
      return atS;
    });
  };
  const called = (drawn: readonly number[]) =>
    judge(times(drawn).map((atS) => ({ atS, to: MASTER })));
  expect(called(gaps)[0]).toMatchObject({ subject: 39, threat: 'malware_c2' });
  expect(called([...gaps, 300])).toEqual([]);
  expect(called([...gaps, 1.5])).toEqual([]);
});

/** The numbers of calls between one call to MASTER and the next. They are small and irregular. */
const TURNS = [4, 1, 6, 3, 8, 5, 4, 1, 3, 5, 2, 7, 4];

/** A program that sleeps for `sleepsS` in turn, and calls MASTER or one of five other addresses. */
const amongAddresses = (sleepsS: readonly number[], others: Partial<Flow> = {}): Flow[] => {
  const rng = random(1);
  const other = () => ({ to: `198.51.100.${rng.between(1, 5)}`, ...others });
  const places = [...TURNS, ...TURNS, ...TURNS, ...TURNS].flatMap((count) => [
    { to: MASTER },
    ...Array.from({ length: count - 1 }, other),
  ]);
  let atS = 0;
  return places.map((place, i) => {
    atS += sleepsS[i % sleepsS.length]!;
    return { atS, ...place };
  });
};

const isMasterAccused = (flows: readonly Flow[]): boolean =>
  judge(flows).some(({ subject }) => flows[subject]?.to === MASTER);

test.each([[[15]], [[15, 17, 16, 18, 15.5]]])(
  'a program that polls any of several addresses after %j seconds hides no rhythm',
  (sleepsS) => {
    expect(judge(amongAddresses(sleepsS))).toEqual([]);
  },
);

test('polling that has ended does not excuse a later beacon to one of its addresses', () => {
  const polls = amongAddresses([15]);
  let { atS } = polls.at(-1)!;
  const beacon = Array.from({ length: 60 }, (_, i) => {
    atS += 15 * TURNS[i % TURNS.length]!;
    return { atS, to: MASTER };
  });
  expect(isMasterAccused([...polls, ...beacon])).toBe(true);
});

test.each([
  ['its sleeps are random', amongAddresses([9, 22, 12, 19, 15, 10, 21])],
  ['they get other messages', amongAddresses([15], { up: 700 })],
  ['they are called on another port', amongAddresses([15], { port: 8443 })],
  ['another host calls them', amongAddresses([15], { from: '10.0.0.21' })],
  ['the server is a stranger', amongAddresses([15]).map((one) => ({ ...one, clues: CLUE.lone }))],
])('calls to other addresses do not excuse a beacon if %s', (_, flows) => {
  expect(isMasterAccused(flows)).toBe(true);
});

test.each([
  ['by chance', calls(40, 60).map((one, i) => ({ ...one, atS: 60 * i + 55 * ((i * i) % 7) }))],
  ['of all sizes', calls(40, 60).map((one, i) => ({ ...one, up: 300 + 900 * (i % 5) }))],
  ['with much to say', calls(40, 60, { down: 90_000 })],
  ['within the network', calls(40, 60, { to: '10.0.0.8' })],
  ['seldom, since the host is known', calls(40, 600)],
  ['for mail', calls(40, 60, { port: 995 })],
  [
    'to four addresses alike',
    ['1', '2', '3', '4']
      .flatMap((n) => calls(40, 60, { to: `198.51.100.${n}` }))
      .toSorted((a, b) => a.atS - b.atS),
  ],
  [
    'by everybody',
    ['21', '22', '23', '24']
      .flatMap((n) => calls(40, 60, { from: `10.0.0.${n}` }))
      .toSorted((a, b) => a.atS - b.atS),
  ],
])('calls %s accuse nobody', (_, flows) => {
  expect(judge(flows)).toEqual([]);
});

test('a program that calls seldom is accused where it came after the host was known', () => {
  expect(judge([{ atS: 0, to: '198.51.100.1' }, ...calls(20, 600, {}, 4_000)])).toHaveLength(1);
});

test.each([
  ['sizes', { up: Number.NaN }],
  ['the other direction', { marks: FLOW_MARK.oneWay }],
  ['times', { marks: FLOW_MARK.timeUnknown }],
  ['seconds', { atS: -(BEGAN_S % 60) }],
  ['the names that were asked for', { port: 53, closed: 'row' }],
] as const)('a source that does not tell %s accuses nobody', (_, missing) => {
  const flows = calls(40, 60).map((one) => ({
    ...one,
    ...missing,
    ...('atS' in missing && { atS: Math.round(BEGAN_S / 60) * 60 - BEGAN_S + one.atS }),
  }));
  expect(judge(flows)).toEqual([]);
});

const DAY_S = 86_400;
/** Some megabytes each hour. */
const ordinary = (hours: number, up = 2e6): Flow[] =>
  Array.from({ length: hours }, (_, i) => ({ atS: i * 3_600, to: '198.51.100.7', up, down: 9e6 }));

test('a large upload is held against the past of its host', () => {
  const theft: Flow = { atS: DAY_S + 9_000, to: MASTER, up: 80e6, down: 1e4 };
  const [found] = judge([...ordinary(26), theft]);
  expect(found).toMatchObject({ subject: 26, threat: 'data_exfil' });
  expect(found?.reasons[0]).toMatchObject({ feature: 'habit.uploadBytes', value: 80e6 });
  expect(judge([...ordinary(26, 30e6), theft])).toEqual([]);
  expect(judge([...ordinary(5), { ...theft, atS: 20_000 }])).toEqual([]);
  expect(judge([...ordinary(26), { ...theft, down: 60e6 }])).toEqual([]);
});

test('behind NAT64, the sites that others visit do not make every IPv4 server a shared service', () => {
  const visits = ['21', '22', '23', '24'].flatMap((n) =>
    ordinary(26).map((one) => ({ ...one, from: `fd00::${n}`, to: `64:ff9b::${one.to}` })),
  );
  const upload = (to: string): readonly Accusation[] =>
    judge([
      ...visits.toSorted((a, b) => a.atS - b.atS),
      { atS: DAY_S + 9_000, from: 'fd00::21', to: `64:ff9b::${to}`, up: 80e6, down: 1e4 },
    ]);
  expect(upload(MASTER)).toMatchObject([{ threat: 'data_exfil' }]);
  expect(upload('198.51.100.8')).toEqual([]);
});

test('devices that only talk internally do not make the shared service of an office rare', () => {
  const of = (length: number, net: number, to: string): Flow[] =>
    Array.from({ length }, (_, k) => ({ atS: 0, from: `10.9.${net}.${k + 1}`, to }));
  const upload = (colleagues: number, devicesTo: string) =>
    judge([
      ...of(colleagues, 1, MASTER),
      ...of(200, 2, devicesTo),
      ...ordinary(26),
      { atS: DAY_S + 9_000, to: MASTER, up: 80e6, down: 1e4 },
    ]).map(({ threat }) => threat);
  expect(upload(5, '10.9.3.1')).toEqual([]);
  expect(upload(1, '10.9.3.1')).toEqual(['data_exfil']);
  expect(upload(5, '198.51.100.7')).toEqual(['data_exfil']);
});

test('a backup that is made every night is no theft', () => {
  const backup = (night: number): Flow => ({
    ...{ atS: night * DAY_S + 20_000, to: MASTER, down: 1e4 },
    up: 400e6 * (1 + 0.3 * (night % 3)),
  });
  const days = Array.from({ length: 6 }, (_, night) => [
    ...ordinary(24).map((one) => ({ ...one, atS: one.atS + night * DAY_S })),
    backup(night),
  ]);
  expect(judge(days.flat().toSorted((a, b) => a.atS - b.atS))).toEqual([]);
});

const logins = (fromS: number): Flow[] =>
  Array.from({ length: 6 }, (_, i) => ({ atS: fromS + i * 9, to: `10.0.0.${30 + i}`, port: 22 }));

test('who logs in to many hosts is accused only where something is wrong with his own', () => {
  expect(judge(logins(0))).toEqual([]);
  const found = judge([...calls(14, 60), ...logins(900)]);
  expect(found.map(({ subject, about }) => [subject, about])).toEqual([
    [18, 'source'],
    [19, 'source'],
  ]);
  expect(found[0]?.reasons.map(({ feature }) => feature)).toEqual([
    'habit.administered',
    'habit.suspect.callbacks',
  ]);
});

test('habits are bounded, and who calls again and again is not pushed out by whoever is met once', () => {
  const few = config.parse({ habitHostsMax: 64, habitPairsMax: 64 });
  const habits = newHabits(few);
  const crowd = Array.from(
    { length: 1_000 },
    (_, i): Flow => ({
      ...{ atS: i * 3, to: `198.18.${i >> 8}.${i & 255}` },
      from: `10.1.${i % 7}.${i % 50}`,
    }),
  );
  const all = [...crowd, ...calls(50, 60)].toSorted((a, b) => a.atS - b.atS);
  expect(judgeHabits(few, habits, batchOf(all)).length).toBeGreaterThan(0);
  expect(sizeOf(habits.hosts.known)).toBeLessThanOrEqual(64);
  expect(sizeOf(habits.hosts.audiences)).toBeLessThanOrEqual(4 * 64);
  const { fresh, favoured, settled } = habits.callbacks.series;
  expect(sizeOf(fresh) + sizeOf(favoured ?? newLru()) + sizeOf(settled)).toBeLessThanOrEqual(64);
});
