/** A policy against C2 limits its destination for all hosts, so a habit names only a server that is itself the suspect. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { F, FEATURE_COUNT, floatsOf } from '#proto/flow-batch.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});

/** Returns the first reason and the subject of each C2 finding. `features` apply to all flows. */
const accused = (flows: readonly Flow[], features: [number, number][] = []): string[] => {
  const batch = batchOf(flows);
  const vectors = floatsOf(batch.vectors);
  for (const row of flows.keys()) {
    for (const [feature, value] of features) vectors[row * FEATURE_COUNT + feature] = value;
  }
  const found = judgeHabits(settings, newHabits(settings), batch)
    .filter(({ threat }) => threat === 'malware_c2')
    .map(({ reasons, about }) => `${reasons[0].feature} ${about}`);
  return [...new Set(found)];
};

const sites = (count: number, over: Partial<Flow>): Flow[] =>
  Array.from({ length: count }, (_, i) => ({ atS: 5 * i, to: `${60 + i}.${i}.3.4`, ...over }));

test.each([
  ['knocks', sites(45, { up: 1_150, clues: CLUE.hello, doubts: DOUBT.blunt | DOUBT.tool })],
  ['samePage', sites(9, { port: 80, doubts: DOUBT.sealed, clues: CLUE.asks | CLUE.sends })],
  ['mailServers', sites(14, { port: 587 })],
])('a habit that is shown by many servers names none of them: %s', (name, flows) => {
  expect(accused(flows)).toEqual([`habit.${name} source`]);
});

test('a public resolver is not named for a tunnel through it', () => {
  const parts = calls(6, 120, { to: '1.1.1.1', segments: 300, clues: CLUE.hello, isLater: true });
  expect(accused(parts, [[F.fwd_iat_max, 1.15e6]])).toEqual(['habit.steadyQuestions source']);
});

test('a chat service is not named for the commands that pass through it', () => {
  const upload = { atS: 10, to: MASTER, up: 8e6, clues: CLUE.hello };
  const polled: [number, number][] = [
    [F.idle_mean, 5e6],
    [F.idle_std, 1e3],
    [F.flow_duration, 118e6],
  ];
  expect(accused([{ ...upload, doubts: DOUBT.dropPlace | DOUBT.tool }], polled)).toEqual([
    'habit.askedDropPlace source',
  ]);
});

test.each([
  ['the name of a vendor', { context: CONTEXT.maker }],
  ['mail', { port: 993 }],
])('an address that many hosts use is popular, also if they use it for %s', (_, use) => {
  const others = Array.from({ length: 20 }, (_, i) => ({
    ...{ atS: i / 2, from: `10.0.1.${i + 1}`, to: MASTER, ...use },
  }));
  const beacon = calls(25, 30, {}, 20);
  expect(accused(beacon)).toEqual(['habit.calls both']);
  expect(accused([...others, ...beacon])).toEqual([]);
});

test('a sensor that reports to its broker and a build server that polls over SSH are no beacons', () => {
  const ssh = { doubts: DOUBT.shell };
  expect(accused(calls(25, 15, { port: 8_883, clues: CLUE.hello }))).toEqual([]);
  expect(accused(calls(25, 30, { ...ssh, port: 22 }))).toEqual([]);
  expect(accused(calls(25, 30, { ...ssh, port: 2_244 }))).toEqual(['habit.calls both']);
  expect(accused(calls(25, 10, { ...ssh, port: 22 }))).toEqual(['habit.calls both']);
});
