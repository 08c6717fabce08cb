/** Earlier knowledge about a connection's two hosts is weighed together with its content. */
import { expect, test } from 'vitest';
import { DOUBT_WORDS } from '#actors/ensemble/explain/doubt-words.ts';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { F, FEATURE_COUNT, FLOW, floatsOf, recordsOf } from '#proto/flow-batch.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const judge = (batch: ReturnType<typeof batchOf>) =>
  judgeHabits(settings, newHabits(settings), batch);
const accusedOf = (...flows: readonly Flow[]): readonly string[] => [
  ...new Set(judge(batchOf(flows)).map(({ threat, reasons }) => `${threat} ${reasons[0].feature}`)),
];
const DOUBTED = 'malware_c2 habit.doubts';
const STOLEN = 'data_exfil habit.theftDoubts';
const { unnamed, knowsItself, tool, loot, archive } = DOUBT;
const { person, cheap, searched, maker } = CONTEXT;

const own: Flow = { atS: 0, to: MASTER, port: 41_465, clues: CLUE.unheard };

test('a language of its own by number is odder beside a browser than on a device', () => {
  const doubts = unnamed | knowsItself;
  expect(accusedOf({ ...own, doubts, context: person })).toEqual([DOUBTED]);
  expect(accusedOf({ ...own, doubts })).toEqual([]);
  expect(accusedOf({ ...own, doubts: knowsItself, context: person })).toEqual([]);
});

test('at a port of the web it is odd there, too, but not of a messenger that is known for it', () => {
  const hidden = { ...own, port: 443, doubts: unnamed | knowsItself };
  expect(accusedOf({ ...hidden, context: person })).toEqual([DOUBTED]);
  expect(accusedOf(hidden)).toEqual([]);
  expect(accusedOf({ ...hidden, context: person, to: '149.154.167.51' })).toEqual([]);
  expect(accusedOf({ ...hidden, context: person, to: '2001:67c:4e8:f002::a' })).toEqual([]);
  expect(accusedOf({ ...hidden, context: person, to: '2001:67c:4e9::a' })).not.toEqual([]);
});

test('lines on which nothing comes back are those of files', () => {
  const file = { ...own, up: 300_000, doubts: unnamed, context: person };
  expect(accusedOf({ ...file, down: 0 })).toEqual([]);
  expect(accusedOf({ ...file, down: 20 })).toEqual([DOUBTED]);
});

const asProgram = { clues: CLUE.hello, doubts: tool };
const program: Flow = { ...asProgram, atS: 0, to: MASTER };

test('a program that reports to a name found among others that do not exist has looked for its master', () => {
  const loud = { ...program, up: 600_000, down: 9_000 };
  expect(accusedOf({ ...loud, context: searched })).toEqual([DOUBTED]);
  expect(accusedOf({ ...loud, context: searched, doubts: 0 })).toEqual([]);
  expect(accusedOf({ ...loud, context: searched | maker })).toEqual([]);
  expect(accusedOf(loud)).toEqual([]);
});

test('a program that keeps calling a cheap name waits for something, and one that looks for news does not', () => {
  // Both the intervals and the sizes vary.
  const calling = (everyS: number): Flow[] =>
    calls(14, everyS, { ...asProgram, context: cheap }).map((flow, i) => ({
      ...flow,
      atS: flow.atS + (everyS * 0.9 * ((i * i * 7) % 11)) / 11,
      up: 400 + 300 * (i % 5),
    }));
  expect(accusedOf(...calling(120))).toEqual([DOUBTED]);
  expect(accusedOf(...calling(600))).toEqual([]);
});

test('servers have dealings with each other, whatever their names', () => {
  const loud = { ...program, atS: 9, up: 600_000, down: 9_000, context: searched };
  const known: Flow = { atS: 0, to: '203.0.113.200' };
  const called: Flow = { atS: 1, from: '198.51.100.7', to: '10.0.0.20', port: 8_448 };
  expect(accusedOf(known, called, loud)).toEqual([]);
  expect(accusedOf(known, loud)).toEqual([DOUBTED]);
});

test('whoever talks with a stand-in for malware, and is no browser, has some', () => {
  const lost: Flow = { atS: 0, to: MASTER, port: 80, clues: CLUE.asks | CLUE.looks };
  const doubts = DOUBT.agentless;
  expect(accusedOf({ ...lost, doubts, context: CONTEXT.sinkhole })).toEqual([DOUBTED]);
  expect(accusedOf({ ...lost, context: CONTEXT.sinkhole })).toEqual([]);
});

test('a numbered machine in a chat is the member of a herd, whatever the port', () => {
  const chat: Flow = { atS: 0, to: MASTER, port: 6_667, clues: CLUE.chats };
  expect(accusedOf(chat)).toEqual([]);
  const numbered = { ...chat, doubts: DOUBT.numbersMachine };
  expect(accusedOf(numbered)).toEqual(['malware_c2 habit.hiddenChat']);
});

test('a false browser that reports to a cheap name has looked for it among others', () => {
  const report: Flow = {
    ...{ atS: 0, to: MASTER, port: 80, up: 350_000, down: 9_000, doubts: DOUBT.pretends },
    clues: CLUE.asks | CLUE.sends,
  };
  expect(accusedOf({ ...report, context: cheap | searched })).toEqual([DOUBTED]);
  expect(accusedOf({ ...report, context: searched })).toEqual([]);
  expect(accusedOf({ ...report, context: cheap | searched, doubts: 0 })).toEqual([]);
});

test('the side of the victim is enough where its words have a known form, and mines are known from either side', () => {
  const half = batchOf([{ ...own, doubts: DOUBT.stockName }]);
  FLOW.set.forwardPackets(recordsOf(half.columns), 0, 10);
  expect(judge(half).map(({ threat }) => threat)).toEqual(['malware_c2']);
  // The first captured packet comes from the server.
  const late = batchOf([
    { atS: 0, from: MASTER, to: '10.0.0.20', port: 41_000, isLater: true, doubts: DOUBT.mine },
  ]);
  FLOW.set.sourcePort(recordsOf(late.columns), 0, 14_444);
  expect(judge(late).map(({ threat }) => threat)).toEqual(['malware_c2']);
});

const CALLS = 'malware_c2 habit.calls';
/** A program calls a server with a name and an ordinary certificate once a minute, with up to `blurS` seconds of jitter. */
const series = (blurS: number, over: Partial<Flow> = {}, fromS = 0): Flow[] =>
  calls(30, 60, { ...asProgram, ...over }, fromS).map((flow, i) => ({
    ...flow,
    atS: flow.atS + (blurS * (((i * i * 7) % 11) - 5)) / 5,
  }));

test('programs that look for news keep their clock, and those that wait for orders blur it', () => {
  expect(accusedOf(...series(0.5))).toEqual([]);
  expect(accusedOf(...series(6))).toEqual([CALLS]);
  // Calls without jitter are flagged if there is another suspicious sign.
  expect(accusedOf(...series(0.5, { doubts: tool | knowsItself }))).toEqual([CALLS]);
  // A missing DNS lookup is not such a sign, because hosts cache names.
  expect(accusedOf(...series(0.5, { doubts: tool | unnamed }))).toEqual([]);
  expect(accusedOf(...series(0.5, { clues: CLUE.hello | CLUE.lone }))).toContain(CALLS);
  // They are also flagged if no host contacted the server in the sensor's first hour.
  const known: Flow = { atS: 0, to: '203.0.113.200' };
  expect(accusedOf(known, ...series(0.5, {}, 4_000))).toEqual([CALLS]);
});

test('nobody has news every other second, however well the clock is kept', () => {
  expect(accusedOf(...calls(60, 2.2, asProgram))).toEqual([CALLS]);
  expect(accusedOf(...calls(60, 22, asProgram))).toEqual([]);
});

test('a script may report by number each minute, if anybody can read what it says', () => {
  const web = { port: 8_080, clues: CLUE.asks | CLUE.sends | CLUE.reports | CLUE.numbered };
  expect(accusedOf(...series(0.5, { ...web, doubts: DOUBT.stated }))).toEqual([]);
  expect(accusedOf(...series(6, { ...web, doubts: DOUBT.stated }))).toEqual([CALLS]);
  expect(accusedOf(...series(0.5, { ...web, doubts: 0 }))).toEqual([
    'malware_c2 habit.blindReports',
  ]);
});

test('people order programs about in chats, too, and their clients ask what the server can do', () => {
  const chat: Flow = { atS: 0, to: MASTER, port: 6_667, clues: CLUE.commands | CLUE.unheard };
  expect(accusedOf(chat)).toEqual(['malware_c2 habit.herdedOrders']);
  // An IRC session may last for days, so its greeting also excuses its later flows.
  const greeting = { ...chat, clues: CLUE.hello | CLUE.unheard };
  expect(accusedOf(greeting, { ...chat, atS: 900, isLater: true })).toEqual([]);
});

test('a hidden language is held against a server that was found among names that do not exist', () => {
  const hidden = { ...own, port: 443 };
  expect(accusedOf({ ...hidden, context: searched })).toEqual([DOUBTED]);
  expect(accusedOf(hidden)).toEqual([]);
});

test('programs of makers may call home as they like, but not with a certificate of their own', () => {
  expect(accusedOf(...series(6, { context: maker }))).toEqual([]);
  const lone = { clues: CLUE.hello | CLUE.lone, context: maker };
  expect(accusedOf(...series(6, lone))).toContain(CALLS);
});

test('loot is known by its name, and a program that goes by number says neither whom it wants nor who it is', () => {
  const load: Flow = { atS: 0, to: MASTER, port: 443, up: 8e6, down: 400 };
  expect(accusedOf({ ...load, port: 21, doubts: loot | archive })).toEqual([STOLEN]);
  const nameless = { ...load, clues: CLUE.hello | CLUE.nameless };
  expect(accusedOf({ ...nameless, doubts: tool | unnamed })).toEqual([STOLEN]);
  expect(accusedOf({ ...nameless, doubts: unnamed })).toEqual([]);
  const web = { ...load, port: 80, clues: CLUE.asks | CLUE.numbered };
  expect(accusedOf({ ...web, doubts: DOUBT.agentless })).toEqual([STOLEN]);
  expect(accusedOf({ ...web, doubts: 0 })).toEqual([]);
});

test('whoever talks most of the time has no rhythm, however alike his few pauses are', () => {
  const isRegular = (pauseS: number, spreadS: number, busyS: number): boolean => {
    const flow = { ...own, doubts: unnamed, context: person };
    const parts = Array.from({ length: 6 }, (_, i) => ({ ...flow, atS: 120 * i, isLater: i > 0 }));
    const batch = batchOf(parts);
    const vectors = floatsOf(batch.vectors);
    for (let row = 0; row < parts.length; row += 1) {
      vectors[row * FEATURE_COUNT + F.idle_mean] = pauseS * 1e6;
      vectors[row * FEATURE_COUNT + F.idle_std] = spreadS * 1e6;
      vectors[row * FEATURE_COUNT + F.active_mean] = busyS * 1e6;
      vectors[row * FEATURE_COUNT + F.flow_duration] = 119e6;
    }
    return judge(batch).some(({ reasons }) =>
      reasons.some(({ feature }) => feature === 'habit.doubt.beats'),
    );
  };
  expect(isRegular(20, 1, 0.2)).toBe(true);
  expect(isRegular(60, 0, 0.2)).toBe(true);
  expect(isRegular(6, 0.3, 40)).toBe(false);
  // A single pause has no variance, but that does not make it periodic.
  expect(isRegular(6, 0, 40)).toBe(false);
});

test('each of these points has words', () => {
  const names = [
    'besideBrowser',
    'cheapName',
    'haunts',
    'loot',
    'program',
    'searched',
    'sinkhole',
    'unsaid',
  ];
  expect(names.filter((name) => DOUBT_WORDS[name] === undefined)).toEqual([]);
});
