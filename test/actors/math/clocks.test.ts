/** Habits across a sensor that was off, and a clock that jumps. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { type Commands, core, type Self } from '#actors/math/core.ts';
import type { Finding } from '#actors/math/judge.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { recorder } from '#runtime/recorder.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const HOUR_S = 3_600;
const DAY_S = 24 * HOUR_S;

/** The first reason of each finding, once. The source is restarted between two lists of flows. */
const foundIn = (...epochs: readonly (readonly Flow[])[]): readonly string[] => {
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>();
  const findings = epochs.flatMap((flows, i) => {
    const head = { kind: 'batch', epoch: i + 1, seq: 1, windows: 0, end: false } as const;
    core.step(state, { ...head, ...batchOf(flows), aggregates: new Uint8Array(0) }, fx, 0);
    const { reasons } = fx.take().at(-1)!.message as { readonly reasons: Uint8Array };
    return JSON.parse(Buffer.from(reasons).toString() || '[]') as Finding[];
  });
  return [...new Set(findings.map(({ reasons }) => reasons[0]!.feature))];
};

const browsing = (hours: number, fromS = 0): Flow[] =>
  calls(hours, HOUR_S, { to: '198.51.100.7', down: 9e6 }, fromS);
const backup = (atS: number, up = 400e6): Flow => ({ atS, to: MASTER, up, down: 1e4 });
const UPLOAD = 'habit.uploadBytes';

test('a host has not been watched for a day because the sensor was off, or its clock jumped ahead', () => {
  expect(foundIn(browsing(1), [backup(2 * DAY_S)])).toEqual([]);
  expect(foundIn([...browsing(1), backup(2 * DAY_S)])).toEqual([]);
  const later = [...browsing(13, 2 * DAY_S), backup(2 * DAY_S + 13 * HOUR_S)];
  expect(foundIn(browsing(13), later)).toEqual([UPLOAD]);
});

test('a silent night was watched, and the way back from a flow with a wrong time was not', () => {
  const night = [...browsing(9), ...browsing(2, DAY_S), backup(DAY_S + 2 * HOUR_S)];
  expect(foundIn(night)).toEqual([UPLOAD]);
  const strays = [1, 2, 3].flatMap((i) => [...browsing(1, i), ...browsing(1, i - 10 * HOUR_S)]);
  expect(foundIn([...strays, backup(9)])).toEqual([]);
});

test('a backup is not forgotten while the sensor is off', () => {
  const before = [backup(0), ...browsing(26, 1)];
  expect(foundIn(before, [backup(30 * DAY_S)])).toEqual([]);
  expect(foundIn(before, [backup(30 * DAY_S, 4e9)])).toEqual([UPLOAD]);
});

test('a program is not new because a short trial of the sensor did not see it', () => {
  expect(foundIn(browsing(1), calls(20, 600, {}, 5_000))).toEqual([]);
  expect(foundIn(browsing(3), calls(20, 600, {}, DAY_S))).toEqual(['habit.calls']);
});

test('uploads of many hours are not added up after the clock was set back', () => {
  const steady = (hours: number, fromS: number): Flow[] =>
    Array.from({ length: hours }, (_, i) => backup(fromS + i * HOUR_S, 10e6 + 1e5 * i));
  expect(foundIn([...steady(48, 0), ...steady(12, 30 * HOUR_S)])).toEqual([]);
});

test('calls before and after the clock was set back by an hour do not fall between each other', () => {
  const across = (count: number, everyS: number): Flow[] => [
    ...calls(count, everyS, {}, HOUR_S),
    ...calls(count, everyS, {}, (count + 0.5) * everyS),
  ];
  expect(foundIn(across(48, 120))).toEqual([]);
  expect(foundIn(across(10, 60))).toHaveLength(1);
});

test('calls that are read twice count once', () => {
  expect(foundIn([...calls(14, 80), ...calls(14, 80)])).toEqual([]);
});

test('a beacon is found in two logs whose clocks differ by an hour', () => {
  const twice = calls(30, 60, {}, 2 * HOUR_S).flatMap((one) => [
    one,
    { ...one, atS: one.atS - HOUR_S },
  ]);
  expect(foundIn(twice)).toHaveLength(1);
});

test('the calls of a table count in any order', () => {
  const rows = calls(20, 80, { closed: 'row' });
  expect(foundIn([0, 1, 2, 3].flatMap((k) => rows.filter((_, i) => i % 4 === k)))).toHaveLength(1);
});

test('a restart keeps the habits although the clock was once far ahead', () => {
  const all = calls(20, 60);
  const wrong = browsing(1, 400 * DAY_S);
  expect(foundIn([...wrong, ...all.slice(0, 15)], all.slice(15))).toEqual(['habit.calls']);
});

const STRANGER = { from: '198.51.100.4', to: '10.0.0.7' };

test.each<[string, number, number, (i: number) => Partial<Flow>]>([
  ['failed lookups', 45, 1, (i) => ({ to: '10.0.0.53', port: 53, lostDomain: 1 + 1_000 * i })],
  ['reads of a database', 15, 1, () => ({ ...STRANGER, port: 3_306, down: 1e5 })],
  ['logins', 45, 1, (i) => ({ ...STRANGER, port: 3_389, up: 500 + i })],
  ['uploads', 15, 1, (i) => ({ up: 2e4 + 1e3 * i, doubts: DOUBT.dropPlace | DOUBT.tool })],
  ['requests for one folder', 6, 1, (i) => ({ to: `203.0.${i}.80`, clues: CLUE.opaque })],
  ['looks at servers', 16, 14, (i) => ({ ...STRANGER, to: `10.0.1.${i}`, port: 22, up: 40 })],
  ['shares', 9, 7, (i) => ({ to: `10.0.1.${i}`, port: 445, clues: CLUE.adminShare })],
])('%s are counted within their time, wherever the clock is set', (_, count, ahead, flowOf) => {
  const flows = (atS: (i: number) => number): Flow[] =>
    Array.from({ length: count }, (_, i) => ({ to: MASTER, ...flowOf(i), atS: atS(i) }));
  expect(foundIn(flows((i) => i / 2))).not.toEqual([]);
  const hourly = (i: number): number => i * 4_000;
  expect(foundIn(flows(hourly))).toEqual([]);
  expect(foundIn(flows((i) => (i < ahead ? 400 * DAY_S + i : hourly(i))))).toEqual([]);
});

/** A host checks `sites` servers once a minute each. */
const rounds = (sites: number, fromS: number): Flow[] =>
  Array.from({ length: sites }, (_, n) => calls(30, 60, { to: `198.51.${n}.1` }, fromS + 7 * n))
    .flat()
    .toSorted((a, b) => a.atS - b.atS);

test('a monitor is still one after a pause, until it polls only one server', () => {
  expect(foundIn([...rounds(5, 0), ...rounds(5, 2 * HOUR_S)])).toEqual([]);
  expect(foundIn(rounds(5, 0), rounds(5, 2 * DAY_S))).toEqual([]);
  expect(foundIn([...rounds(5, 0), ...rounds(1, 2 * HOUR_S)])).toHaveLength(1);
});
