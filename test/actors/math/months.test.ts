/** What a host did long ago neither accuses nor excuses it. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const DAY_S = 86_400;

/** What is found in `now`, moved to `atS`. Another host's traffic shows that the sensor was on all the time. */
const foundAfter = (
  past: readonly Flow[],
  atS: number,
  now: readonly Flow[],
  habits = newHabits(settings),
): readonly string[] => {
  const others = calls(Math.ceil(atS / 40_000), 40_000, { from: '10.0.0.98', to: '10.0.0.99' });
  judgeHabits(settings, habits, batchOf([...past, ...others].toSorted((a, b) => a.atS - b.atS)));
  const found = judgeHabits(
    settings,
    habits,
    batchOf(now.map((one) => ({ ...one, atS: atS + one.atS }))),
  );
  return [...new Set(found.map(({ threat }) => threat))];
};

const READ: Flow = { atS: 0, to: '10.0.0.7', port: 445, down: 100e6 };
const UPLOAD: Flow = { atS: 0, to: MASTER, up: 5e6 };

test('what was read from a share counts for an hour after the last read', () => {
  const push = [{ ...UPLOAD, port: 22, doubts: DOUBT.shell }];
  expect(foundAfter([READ, { ...READ, atS: 3_000 }], 6_000, push)).toEqual(['data_exfil']);
  expect(foundAfter([READ], 4 * DAY_S, push)).toEqual([]);
});

test('the signs of an upload last as long as its connection, and do not pass to one days later', () => {
  const small = [{ ...UPLOAD, up: 900, doubts: DOUBT.dropPlace | DOUBT.tool }];
  expect(foundAfter(small, 4_000, [{ ...UPLOAD, isLater: true }])).toEqual(['data_exfil']);
  expect(foundAfter(small, 4 * DAY_S, [{ ...UPLOAD, clues: CLUE.hello }])).toEqual([]);
});

const C2 = ['malware_c2'];
const many = (length: number, flowOf: (i: number) => Omit<Flow, 'atS'>): Flow[] =>
  Array.from({ length }, (_, i) => ({ atS: 5 * i, ...flowOf(i) }));

test('a suspicion ends eight days after its last sign', () => {
  const logins = many(6, (i) => ({ to: `10.0.0.${30 + i}`, port: 22 }));
  const sign: Flow = { atS: 0, to: MASTER, clues: CLUE.pushed };
  expect(foundAfter([sign, { ...sign, atS: 7 * DAY_S }], 14 * DAY_S, logins)).toEqual(C2);
  expect(foundAfter([sign], 9 * DAY_S, logins)).toEqual([]);
});

const ASKED: Flow = { atS: 1, from: '10.0.0.21', to: '10.0.0.20', port: 53, lostDomain: 7 };
const CALLED: Flow = { atS: 1, from: '198.51.100.9', to: '10.0.0.20' };
const LOOKUPS = many(45, (i) => ({ to: '10.0.0.53', port: 53, lostDomain: 1 + 1_000 * i }));
const KNOCKS = many(45, (i) => ({
  to: `${60 + i}.${i}.3.4`,
  up: 1_150,
  clues: CLUE.hello,
  doubts: DOUBT.blunt,
}));

test.each([
  ['resolver', ASKED, LOOKUPS],
  ['server', CALLED, KNOCKS],
])('a %s is excused only while it is used as one', (_, use, flows) => {
  expect(foundAfter([READ, use, { ...use, atS: 7 * DAY_S }], 14 * DAY_S, flows)).toEqual([]);
  expect(foundAfter([READ, use], 9 * DAY_S, flows)).toEqual(C2);
});

test('a resolver is still one after the sensor was off for a month', () => {
  expect(foundAfter([{ ...ASKED, atS: -30 * DAY_S }], 0, LOOKUPS)).toEqual([]);
});

test('a role that was saved without its time is kept at first, and ends like any other', () => {
  const habits = newHabits(settings);
  foundAfter([ASKED], 20 * DAY_S, [ASKED], habits);
  for (const host of habits.hosts.known.values) {
    delete host.seenS;
    delete host.confirmedS;
  }
  expect(foundAfter([], 0, LOOKUPS, habits)).toEqual([]);
  expect(foundAfter([], 9 * DAY_S, LOOKUPS, habits)).toEqual(C2);
});

test('suspicious peers that were met over months do not make a host a P2P node', () => {
  const report: Flow = {
    ...{ atS: 0, to: MASTER, port: 28_786, up: 140_000, down: 3_000 },
    ...{ clues: CLUE.unheard, doubts: DOUBT.unnamed },
  };
  const peers = (everyS: number): Flow[] =>
    many(7, (i) => ({ ...report, atS: i * everyS, to: `81.${i}.0.1` }));
  expect(foundAfter(peers(60), 70 * DAY_S, [report])).toEqual([]);
  expect(foundAfter(peers(10 * DAY_S), 70 * DAY_S, [report])).toEqual(C2);
});

const LED: Flow = { atS: 0, to: MASTER, port: 4_782, wakes: 3, clues: CLUE.unheard };
const partners = (everyS: number): Flow[] =>
  many(4, (i) => ({ ...LED, wakes: 0, atS: i * everyS, to: `81.${i}.0.1` }));

test('peers in unknown protocols hide remote control only for eight days', () => {
  expect(foundAfter(partners(60), 7 * DAY_S, [LED])).toEqual([]);
  expect(foundAfter(partners(60), 9 * DAY_S, [LED])).toEqual(C2);
  expect(foundAfter(partners(10 * DAY_S), 31 * DAY_S, [LED])).toEqual(C2);
});

test('a P2P node whose connections last for weeks stays one', () => {
  const goOn = partners(60).map((one) => ({ ...one, atS: 7 * DAY_S, clues: 0, isLater: true }));
  expect(foundAfter([...partners(60), ...goOn], 14 * DAY_S, [LED])).toEqual([]);
});

test('peers that were saved without their times count at first, and end like any other', () => {
  const habits = newHabits(settings);
  foundAfter([], 0, partners(60), habits);
  delete habits.leads.metS;
  expect(foundAfter([], DAY_S, [LED], habits)).toEqual([]);
  expect(foundAfter([], 11 * DAY_S, [LED], habits)).toEqual(C2);
});

test('the points against an address end after eight days without contact', () => {
  const mining: Flow = { atS: 0, to: MASTER, doubts: DOUBT.mine | DOUBT.tool };
  const visit: Flow = { atS: 0, to: MASTER, clues: CLUE.hello };
  expect(foundAfter([mining, { ...mining, atS: 7 * DAY_S }], 14 * DAY_S, [visit])).toEqual(C2);
  expect(foundAfter([mining], 9 * DAY_S, [visit])).toEqual([]);
});

test('guests who have left do not make a server rare that the remaining hosts share', () => {
  const guests = many(300, (i) => ({ from: `10.1.${i >> 8}.${i & 255}`, to: '198.51.100.1' }));
  const polls = (hosts: number): Flow[] =>
    Array.from({ length: hosts }, (_, n) => calls(25, 60, { from: `10.0.0.${20 + n}` }, n))
      .flat()
      .toSorted((a, b) => a.atS - b.atS);
  expect(foundAfter([], 9 * DAY_S, polls(8))).toEqual([]);
  expect(foundAfter(guests, 9 * DAY_S, polls(8))).toEqual([]);
  expect(foundAfter(guests, 7 * DAY_S, polls(8))).toEqual(C2);
  // Nor do the guests' own visits make it popular.
  const visits = guests.slice(0, 8).map((one) => ({ ...one, to: MASTER }));
  expect(foundAfter([...guests, ...visits], 9 * DAY_S, polls(1))).toEqual(C2);
});

test('a host that has administered many others is excused only while it keeps doing so', () => {
  const servers = (everyS: number, fromS = 0): Flow[] =>
    Array.from({ length: 70 }, (_, i) => ({
      atS: fromS + i * everyS,
      to: `10.0.1.${i}`,
      port: 22,
    }));
  const isFound = (past: readonly Flow[], atS: number): boolean => {
    const habits = newHabits(settings);
    foundAfter(past, atS, [{ atS: 0, to: MASTER, clues: CLUE.pushed }], habits);
    return foundAfter([], 0, servers(5, atS + 1).slice(0, 6), habits).length > 0;
  };
  expect(isFound([], 45 * DAY_S)).toBe(true);
  expect(isFound(servers(5), 45 * DAY_S)).toBe(true);
  expect(isFound(servers(DAY_S), 71 * DAY_S)).toBe(true);
  // A round that is repeated every month stays excused.
  expect(isFound([...servers(5), ...servers(5, 31 * DAY_S)], 62 * DAY_S)).toBe(false);
});

test('a page of a drop site excuses uploads by an unknown client only for eight days', () => {
  const upload: Flow = { ...UPLOAD, clues: CLUE.hello, doubts: DOUBT.dropPlace | DOUBT.halfHello };
  const page = [{ ...upload, up: 900, down: 9e5 }];
  expect(foundAfter(page, 7 * DAY_S, [upload])).toEqual([]);
  expect(foundAfter(page, 9 * DAY_S, [upload])).toEqual(['data_exfil']);
});

const POSTS = CLUE.asks | CLUE.sends;

test.each<[string, number, (i: number) => Partial<Flow>]>([
  ['calls to an untrusted server', 4, () => ({ port: 4_782, clues: CLUE.lone })],
  ['posts to a script', 4, () => ({ port: 80, clues: POSTS | CLUE.reports })],
  ['posts to random paths', 2, (i) => ({ port: 80, clues: POSTS | CLUE.madeUp, path: 1 + i })],
  ['equal answers', 12, (i) => ({ port: 80, clues: CLUE.asks, path: 1 + (i % 3) })],
  ['messages that a server sends first', 3, () => ({ ...LED, wakes: 1 })],
])('rare %s do not add up over weeks', (_, count, flowOf) => {
  const foundIn = (gapS: number): readonly string[] => {
    const flows = many(count, (i) => ({ to: MASTER, ...flowOf(i) })).map((one, i) => ({
      ...one,
      atS: gapS * (i + (i * i) / 8),
    }));
    const last = flows.pop()!;
    return foundAfter(flows, last.atS, [{ ...last, atS: 0 }]);
  };
  expect(foundIn(DAY_S / 4)).toEqual(C2);
  expect(foundIn((count > 2 ? 5 : 9) * DAY_S)).toEqual([]);
});

test('a few tiny messages a week are not the pulse of a bot', () => {
  const tiny = { port: LED.port!, isLater: true, segments: 2, up: 4, down: 4 };
  const foundIn = (gapS: number): readonly string[] =>
    foundAfter([{ ...LED, wakes: 0 }, ...calls(2, gapS, tiny, 1)], 2 * gapS, calls(1, 0, tiny));
  expect(foundIn(120)).toEqual(C2);
  expect(foundIn(7 * DAY_S)).toEqual([]);
});

test('a network does not become internal because the prefix of the site changes daily', () => {
  const to = '2001:db8:ffff::9';
  const from = (day: number): string => `2001:db8:${day + 1}::20`;
  const visits = many(30, () => ({ to })).map((one, i) => ({
    ...{ ...one, atS: i * DAY_S, from: from(i) },
  }));
  const report: Flow = { atS: 0, from: from(30), to: '2001:db8:ffff::a', clues: CLUE.tells };
  expect(foundAfter([], 30 * DAY_S, [report])).toEqual(C2);
  expect(foundAfter(visits, 30 * DAY_S, [report])).toEqual(C2);
  // A network that talks to so many others at a time is the site's own, even after the sensor was off for a month.
  const own = visits.map((one, i) => ({ ...one, atS: i - 30 * DAY_S }));
  expect(foundAfter(own, 0, [report])).toEqual([]);
});

test('a host that has read mail is excused for sending some only for eight days', () => {
  const read: Flow = { atS: 0, to: '203.0.113.7', port: 993 };
  const mails = calls(2, 600, { port: 587, clues: CLUE.hello, doubts: DOUBT.knowsItself });
  expect(foundAfter([read, { ...read, atS: 7 * DAY_S }], 14 * DAY_S, mails)).toEqual([]);
  expect(foundAfter([{ ...read, atS: -30 * DAY_S }], 0, mails)).toEqual([]);
  expect(foundAfter([read], 9 * DAY_S, mails)).toEqual(C2);
});

test('popular services do not make a host forget its routine with a rare server', () => {
  const few = config.parse({ habitPairsMax: 256 });
  const isReported = (services: number): boolean => {
    const popular = many(services, (i) => ({ to: `23.${i}.0.1` }));
    const past = [
      ...popular.flatMap((one) => [21, 22].map((n) => ({ ...one, from: `10.0.0.${n}` }))),
      ...calls(7, 600),
      ...popular.flatMap(({ to }, i) => calls(7, 600, { to }, 200 + i)),
      // While the host is away, another host's connections evict its time series.
      ...many(140, (i) => ({ to: `30.${i}.0.1` })).flatMap(({ to }, i) =>
        calls(2, 2, { from: '10.0.0.21', to }, 9_000 + 5 * i),
      ),
    ].toSorted((a, b) => a.atS - b.atS);
    const flows = [...past, ...calls(20, 600, {}, 60_000)];
    return judgeHabits(few, newHabits(few), batchOf(flows)).length > 0;
  };
  expect(isReported(5)).toBe(false);
  expect(isReported(35)).toBe(false);
});

test('polling that DHCP moves to the address of another machine is not new', () => {
  const known = ['20', '21'].flatMap((n) =>
    calls(2, 7_200, { from: `10.0.0.${n}`, to: '198.51.100.7' }),
  );
  const before = (over: Partial<Flow> = {}, everyS = 600, fromS = 0) =>
    calls(30, everyS, { from: '10.0.0.21', ...over }, fromS);
  const found = (past: Flow[], beside: Flow[] = []) =>
    foundAfter(
      [...known, ...past],
      DAY_S,
      [...calls(25, 600), ...beside].toSorted((a, b) => a.atS - b.atS),
    );
  expect(found(before())).toEqual([]);
  expect(found(before({ up: 540 }))).toEqual([]);
  expect(found([])).toEqual(C2);
  expect(found(before({ up: 900 }))).toEqual(C2);
  expect(found(before({ down: 900 }))).toEqual(C2);
  expect(found(before({}, 1_200))).toEqual(C2);
  // The other address keeps polling, so this is a second machine.
  expect(found(before(), before({}, 600, 100))).toEqual(C2);
  // Polling that already counted as a new beacon at the other address still does.
  expect(found(before({}, 600, 20_000))).toEqual(C2);
});

test('a store that three others have long uploaded to is shared, however many guests browse', () => {
  const everybody = many(200, (i) => ({ from: `10.0.0.${20 + i}`, to: '198.51.100.7' }));
  const found = (count: number, over: Partial<Flow> = {}, first = 21) => {
    const uploads = many(count, (i) => ({
      ...UPLOAD,
      from: `10.0.0.${first + i}`,
      atS: 1.5 * DAY_S,
      up: 18e6,
      ...over,
    }));
    return foundAfter([...everybody, ...uploads], 3 * DAY_S, [{ ...UPLOAD, up: 80e6 }]);
  };
  expect(found(3)).toEqual([]);
  expect(found(3, { up: 2e6 })).toEqual(['data_exfil']);
  expect(found(2)).toEqual(['data_exfil']);
  expect(found(3, { up: 2e6 }, 20)).toEqual(['data_exfil']);
  expect(found(3, { atS: 2.7 * DAY_S })).toEqual(['data_exfil']);
  expect(found(3, { down: 90e6 })).toEqual(['data_exfil']);
  // These uploads were reported themselves.
  expect(found(3, { up: 80e6 })).toEqual(['data_exfil']);
});

test('the polling of a laptop that slept through its first hour is not new in the morning', () => {
  const seen = (...times: number[]) => times.map((atS) => ({ atS, to: '198.51.100.7' }));
  expect(foundAfter(seen(0, 700), 55_000, calls(25, 1_200))).toEqual([]);
  expect(foundAfter(seen(0, 700, 50_000), 55_000, calls(25, 1_200))).toEqual(C2);
  expect(foundAfter(seen(0, 4_000), 55_000, calls(25, 1_200))).toEqual(C2);
  // A device that calls once a day does not stay new.
  expect(foundAfter(seen(0, DAY_S), 2 * DAY_S, calls(25, 1_200))).toEqual(C2);
});
