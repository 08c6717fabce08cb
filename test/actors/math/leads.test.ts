/** Detecting remote control of a host from the traffic that follows pauses, or from an external server's certificate. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
/** Returns the first reason of each finding. */
const reasonsOf = (flows: readonly Flow[]): readonly (string | undefined)[] =>
  judgeHabits(settings, newHabits(settings), batchOf(flows)).map((one) => one.reasons[0].feature);

const led: Flow = { atS: 0, to: MASTER, port: 4_782, wakes: 3, clues: CLUE.unheard };

test('a host that answers a stranger after each pause is led', () => {
  expect(reasonsOf([led])).toEqual(['habit.obeyedOrders']);
});

test('a connection that lives by a few bytes a minute is that of a bot, a longer heartbeat is not', () => {
  const parts = (over: Partial<Flow>): Flow[] => [
    { ...led, wakes: 0 },
    ...[1, 2, 3].map((i) => ({
      ...{ ...led, atS: 120 * i, clues: 0, isLater: true, wakes: 0 },
      ...{ segments: 2, up: 4, down: 4, ...over },
    })),
  ];
  expect(reasonsOf(parts({}))).toEqual(['habit.tinyPulses']);
  expect(reasonsOf(parts({ up: 40 }))).toEqual([]);
  expect(reasonsOf(parts({ down: 0 }))).toEqual([]);
  expect(reasonsOf(parts({ to: '10.0.0.8' }))).toEqual([]);
});

test('two reports to a server without a name are as good as four to one that has a name', () => {
  const reports = (count: number, more: number): Flow[] =>
    calls(count, 70, { port: 80, clues: CLUE.asks | CLUE.sends | CLUE.reports | more });
  expect(reasonsOf(reports(2, CLUE.numbered))).toEqual(['habit.blindReports']);
  expect(reasonsOf(reports(3, 0))).toEqual([]);
  expect(reasonsOf(reports(4, 0))).toEqual(['habit.blindReports']);
  // Plaintext uploads to port 443 count as such reports, whatever their path.
  const hidden = calls(2, 70, { port: 443, clues: CLUE.asks | CLUE.sends });
  expect(reasonsOf(hidden)).toEqual(['habit.blindReports']);
});

test('a connection to a stranger over TLS is led in the same way', () => {
  const clues = CLUE.hello | CLUE.lone | CLUE.nameless;
  expect(reasonsOf([{ ...led, clues }])).toEqual(['habit.obeyedOrders']);
  expect(reasonsOf([{ ...led, clues: CLUE.hello | CLUE.lone }])).toEqual([]);
});

test('at the ports of the web, who tells more than he is asked is led, and no messenger', () => {
  const disguised: Flow = { ...led, port: 443, wakes: 4, up: 9_000, down: 300 };
  expect(reasonsOf([disguised])).toEqual(['habit.obeyedOrders']);
  expect(reasonsOf([{ ...disguised, down: 6_000 }])).toEqual([]);
  expect(reasonsOf([{ ...disguised, wakes: 3 }])).toEqual([]);
});

test('pauses add up over the parts of a long conversation', () => {
  const parts = [led, { ...led, atS: 120, clues: 0, isLater: true }];
  expect(reasonsOf(parts.map((one) => ({ ...one, wakes: 2 })))).toEqual(['habit.obeyedOrders']);
});

test.each([
  ['who speaks first himself', { wakes: 0 }],
  ['who hears news and says nothing', { segments: 0 }],
  ['who speaks a known protocol', { clues: CLUE.hello }],
  ['who says of which service he is a client', { clues: CLUE.hello | CLUE.unheard }],
  ['who uses a service that asks whether he is there', { port: 5_222 }],
  ['who keeps the books of a currency with others', { port: 8_333 }],
  ['who sends text messages to a carrier', { port: 2_775 }],
  ['whose beginning nobody saw', { isLater: true }],
  ['who has shown his key to a screen', { doubts: DOUBT.stated }],
  ['who hears as much as he says, within the network', { to: '10.0.0.8', wakes: 9, down: 500 }],
  ['who only confirms what a card terminal says', { to: '10.0.0.8', wakes: 4, up: 52, down: 24 }],
])('nobody is led %s', (_, other) => {
  expect(reasonsOf([{ ...led, ...other }])).toEqual([]);
});

test('within the network, who tells more than he is asked is led', () => {
  const inside = { ...led, to: '10.0.0.8', wakes: 4, up: 9_000, down: 300 };
  const [accusation] = judgeHabits(settings, newHabits(settings), batchOf([inside]));
  expect(accusation?.reasons).toEqual([{ feature: 'habit.obeyedOrders', value: 4, limit: 4 }]);
});

test('a node of a net of equals answers anybody', () => {
  const nodes = Array.from({ length: 8 }, (_, i) => ({ ...led, to: `198.51.${i}.7`, wakes: 1 }));
  expect(reasonsOf([...nodes, led])).toEqual([]);
});

test.each([
  ['an odd port and no name', 3, 4_782, CLUE.lone | CLUE.nameless],
  ['an odd port', 4, 4_782, CLUE.lone],
  ['no name', 10, 443, CLUE.lone | CLUE.nameless],
  ['nothing else', 12, 443, CLUE.lone],
])('short talks with a stranger by his own certificate: with %s, %i are enough', (...row) => {
  const [, count, port, clues] = row;
  // The intervals are irregular, so that beacon detection does not fire instead.
  const talks = calls(count, 60, { port, clues }).map((one, i) => ({
    ...one,
    atS: 10 * i * i,
  }));
  expect(reasonsOf(talks)).toEqual(['habit.strangeKeys']);
  expect(reasonsOf(talks.slice(1))).toEqual([]);
  expect(reasonsOf(talks.map((one) => ({ ...one, clues: CLUE.nameless })))).toEqual([]);
  expect(reasonsOf(talks.map((one, i) => ({ ...one, up: 500 * (1 + (i % 3)) })))).toEqual([]);
});

test('within the network, only who hides his rhythm is led by such a server', () => {
  const talks = calls(24, 10, { to: '10.0.0.8', clues: CLUE.lone | CLUE.nameless });
  expect(reasonsOf(talks)).toEqual([]);
  const hidden = talks.map((one, i) => ({ ...one, atS: 5 * i + i * i }));
  expect(reasonsOf(hidden)).toContain('habit.strangeKeys');
  expect(reasonsOf(hidden.map((one) => ({ ...one, port: 993 })))).toEqual([]);
});

test('orders to a herd count where the first words were those of a chat or unknown', () => {
  const { commands, chats, unheard, hello } = CLUE;
  const herd = (clues: number): Flow => ({ atS: 0, to: MASTER, port: 6_667, clues });
  expect(reasonsOf([herd(commands | chats | unheard)])).toEqual(['habit.herdedOrders']);
  expect(reasonsOf([herd(commands | hello)])).toEqual([]);
  expect(reasonsOf([herd(chats | unheard)])).toEqual([]);
});

test('who asks one site after the other for the same folder looks for his master among them', () => {
  const sites = (count: number, clues: number = CLUE.opaque): Flow[] =>
    Array.from({ length: count }, (_, i) => ({
      ...{ atS: 40 * i, to: `198.51.${i}.7`, port: 80, clues: clues | CLUE.asks },
    }));
  expect(reasonsOf(sites(5))).toEqual(['habit.samePage']);
  expect(reasonsOf(sites(4))).toEqual([]);
  expect(reasonsOf(sites(9, 0))).toEqual([]);
});

test('who opens the administrative shares of many hosts is looked at, and who opens those of a few is not', () => {
  const shares = (count: number): Flow[] =>
    Array.from({ length: count }, (_, i) => ({
      ...{ atS: 9 * i, to: `10.0.0.${50 + i}`, port: 445, clues: CLUE.adminShare },
    }));
  expect(reasonsOf(shares(8))).toEqual(['habit.adminShares']);
  // A host that reads files from the shares is doing ordinary work.
  expect(reasonsOf(shares(8).map((one) => ({ ...one, down: 60_000 })))).toEqual([]);
  expect(reasonsOf(shares(7))).toEqual([]);
});

test('a shell on another host is opened by password and number together', () => {
  const shell = (clues: number): Flow => ({ atS: 0, to: '10.0.0.50', port: 5_985, clues });
  expect(reasonsOf([shell(CLUE.remoteShell | CLUE.numbered)])).toEqual(['habit.controlSigns']);
  expect(reasonsOf([shell(CLUE.remoteShell)])).toEqual([]);
});

test('whoever tells strangers of his machine in plain text is led, within the network he is looked after', () => {
  const tells: Flow = { atS: 0, to: MASTER, port: 587, clues: CLUE.tells };
  expect(reasonsOf([tells])).toEqual(['habit.toldMachine']);
  expect(reasonsOf([{ ...tells, to: '10.0.0.8' }])).toEqual([]);
});

test('who speaks to a stranger in an unknown protocol after he has fetched a program is led by it', () => {
  const program: Flow = { atS: 0, to: '198.51.100.7', port: 80, clues: CLUE.asks | CLUE.program };
  const stranger: Flow = { atS: 60, to: MASTER, port: 8_080, clues: CLUE.unheard };
  expect(reasonsOf([program, stranger])).toEqual(['habit.afterProgram']);
  expect(reasonsOf([stranger])).toEqual([]);
  expect(reasonsOf([program, { ...stranger, atS: 1_000 }])).toEqual([]);
  expect(reasonsOf([program, { ...stranger, clues: CLUE.hello }])).toEqual([]);
  expect(reasonsOf([program, { ...stranger, port: 5_222 }])).toEqual([]);
});

test('a program on a share of administrators is one more sign, a document on it is none', () => {
  const brought = (clues: number): Flow => ({ atS: 0, to: '10.0.0.50', port: 445, clues });
  expect(reasonsOf([brought(CLUE.adminShare | CLUE.program)])).toEqual(['habit.controlSigns']);
  expect(reasonsOf([brought(CLUE.adminShare)])).toEqual([]);
});
