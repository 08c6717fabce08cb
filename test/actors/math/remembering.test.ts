/** The engine's knowledge of hosts survives a restart. Core and io run together on a real disk. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { expect, test } from 'vitest';
import { config, type MathConfig } from '#actors/math/config.ts';
import { type Commands, core, type Self } from '#actors/math/core.ts';
import { io } from '#actors/math/io.ts';
import { DOUBT } from '#proto/doubts.ts';
import { entriesOf, type Lru } from '#proto/lru.ts';
import type { IoPort } from '#runtime/actor.ts';
import { recorder } from '#runtime/recorder.ts';
import { failingOnce, shortOfFiles } from '#test/kit/machine/shortage.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const settings = config.parse({});
const temporaryFolder = (): string => mkdtempSync(join(tmpdir(), 'habits-'));

type Source = { readonly epoch?: number; readonly end?: boolean; readonly isRecorded?: boolean };
const RECORDED: Source = { isRecorded: true };
const WHOLE: Source = { isRecorded: true, end: true };

/** Starts the actor on the folder, and returns functions to judge flows and to stop it. */
const live = async (dataDir: string, own: MathConfig = settings) => {
  const delivered: Self[] = [];
  const warnings: string[] = [];
  const port = {
    dataDir,
    deliver: (message: Self) => delivered.push(message) > 0,
    log: (_level: string, text: string) => warnings.push(text),
  } as unknown as IoPort<Self>;
  const { commands } = await io(own, port);
  const state = core.init(own);
  const fx = recorder<Self, Commands>();
  const settle = (): readonly unknown[] => {
    const log = fx.take();
    for (const { effect, command, argument } of log) {
      if (effect === 'io') commands[command as 'save'](argument as Commands['save']);
    }
    for (const message of delivered.splice(0)) core.step(state, message, fx, 0);
    return log;
  };
  core.start?.(state, fx, 0);
  settle();
  fx.take();
  const accused = (flows: readonly Flow[], source: Source = {}): number => {
    const head = { kind: 'batch', epoch: 1, seq: 1, windows: 0, end: false, ...source } as const;
    core.step(state, { ...head, ...batchOf(flows), aggregates: new Uint8Array(0) }, fx, 0);
    const { reasons } = fx.take()[0]!.message as { readonly reasons: Uint8Array };
    return (JSON.parse(Buffer.from(reasons).toString()) as unknown[]).length;
  };
  const end = (): readonly unknown[] => {
    core.drain?.(state, fx, 0);
    settle();
    return fx.take().map(({ effect }) => effect);
  };
  return { accused, end, warnings };
};

test('after a restart it goes on counting, and counts nothing twice that its source repeats', async () => {
  const folder = temporaryFolder();
  const all = calls(21, 60);
  const first = await live(folder);
  expect(first.accused(all.slice(0, 15))).toBe(0);
  expect(first.end()).toEqual(['stop']);
  const second = await live(folder);
  expect(second.accused(all.slice(5, 19))).toBe(0);
  expect(second.accused(all.slice(19))).toBe(2);
  const stranger = await live(temporaryFolder());
  expect(stranger.accused(all.slice(5))).toBe(0);
});

test('habits of an earlier version, which knew less, are gone on with', async () => {
  const folder = temporaryFolder();
  const first = await live(folder);
  first.accused(calls(15, 60));
  first.end();
  const file = join(folder, 'habits');
  const saved = deserialize(readFileSync(file)) as { habits: Record<string, unknown> };
  for (const name of ['orders', 'control', 'strangers']) delete saved.habits[name];
  writeFileSync(file, serialize(saved));
  const second = await live(folder);
  expect(second.accused(calls(20, 60).slice(15))).toBe(1);
  expect(second.warnings).toEqual([]);
});

/** The habits as version 1 of the file has them, with a Map for each table. */
const withMaps = (value: unknown): unknown => {
  if (!(value instanceof Object) || value.constructor !== Object) return value;
  if ('slots' in value) return new Map(entriesOf(value as Lru<string, unknown>));
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, withMaps(one)]));
};

test('a file of version 1 is migrated whole', async () => {
  const folder = temporaryFolder();
  const first = await live(folder);
  first.accused([...calls(15, 60), ...calls(1, 60, { to: '198.51.100.9' }, 850)]);
  first.end();
  const file = join(folder, 'habits');
  const saved = deserialize(readFileSync(file));
  const habits = withMaps(saved.habits);
  expect(JSON.stringify(habits)).toContain('"favoured":{}');
  writeFileSync(file, serialize({ ...saved, version: 1, habits }));
  const second = await live(folder);
  second.end();
  const migrated = deserialize(readFileSync(file));
  expect([migrated.version, withMaps(migrated.habits)]).toEqual([2, habits]);
  const tablesIn = (all: unknown) => JSON.stringify(all).match(/"\w+":\{"slots"/g);
  expect(tablesIn(migrated.habits)).toEqual(tablesIn(saved.habits));
  expect(second.warnings).toEqual([]);
  expect((await live(folder)).accused(calls(20, 60).slice(15))).toBe(1);
});

test('a recording of another time, and other settings, begin without habits', async () => {
  const folder = temporaryFolder();
  const first = await live(folder);
  first.accused(calls(15, 60, {}, 100_000));
  first.end();
  const earlier = await live(folder);
  expect(earlier.accused(calls(19, 60))).toBe(0);
  const other = await live(folder, { ...settings, habitHostsMax: 64 });
  expect(other.accused(calls(10, 60, {}, 100_900))).toBe(0);
});

test('the log says when other settings reset the habits', async () => {
  const folder = temporaryFolder();
  (await live(folder)).end();
  expect((await live(folder)).warnings).toEqual([]);
  const { warnings } = await live(folder, { ...settings, habitPairsMax: 64 });
  expect(warnings).toEqual([expect.stringMatching(/learnt anew.*settings/)]);
});

test('habits outlast a change of the settings that do not size their tables', async () => {
  const folder = temporaryFolder();
  const first = await live(folder);
  first.accused(calls(15, 60));
  first.end();
  const tuned = { ...settings, hostsMax: 8_192, sumLimit: 11, uploadMinBytes: 1e8 };
  const { accused, warnings } = await live(folder, tuned);
  expect(accused(calls(20, 60).slice(15))).toBe(1);
  expect(warnings).toEqual([]);
});

test('habits that cannot be read are learnt anew, and the log says so', async () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'habits'), 'no habits');
  const { accused, warnings } = await live(folder);
  expect(warnings).toEqual([expect.stringContaining('cannot be read')]);
  expect(accused(calls(20, 60))).toBe(1);
});

test('a file in which one letter has changed is not taken for habits', async () => {
  const folder = temporaryFolder();
  const first = await live(folder);
  first.accused(calls(15, 60));
  first.end();
  const file = join(folder, 'habits');
  const bytes = readFileSync(file);
  bytes.write('b', bytes.indexOf('polls'));
  writeFileSync(file, bytes);
  const { accused, warnings } = await live(folder);
  expect(accused(calls(20, 60, {}, 900))).toBe(1);
  expect(warnings).toEqual([expect.stringContaining('cannot be read')]);
});

test('a table that an earlier version lacked within one kind of habit is begun empty', async () => {
  const folder = temporaryFolder();
  (await live(folder)).end();
  const file = join(folder, 'habits');
  const saved = deserialize(readFileSync(file));
  delete saved.habits.thefts.lookers;
  writeFileSync(file, serialize(saved));
  const { accused } = await live(folder);
  expect(accused([{ atS: 0, to: MASTER, down: 9e5, doubts: DOUBT.dropPlace }])).toBe(0);
});

/** Runs the actor several times on one folder, and returns the number of findings of each run. */
const foundBy = async (...lives: readonly [readonly Flow[], Source?][]): Promise<number[]> => {
  const folder = temporaryFolder();
  const found: number[] = [];
  for (const [flows, source] of lives) {
    const { accused, end } = await live(folder);
    found.push(accused(flows, source));
    end();
  }
  return found;
};

test.each([
  ['a file', WHOLE],
  ['a pipe', { end: true }],
])('a capture that is read from %s a second time shows the same habits', async (_, source) => {
  const all = calls(21, 20);
  expect(await foundBy([all, source], [all, source])).toEqual([2, 2]);
});

test('a recording is gone on with where it was interrupted, and by the one that follows it', async () => {
  const all = calls(21, 60);
  const [start, rest] = [all.slice(0, 20), all.slice(20)];
  expect(await foundBy([start, RECORDED], [all, WHOLE])).toEqual([1, 2]);
  expect(await foundBy([start, WHOLE], [rest, WHOLE])).toEqual([1, 1]);
});

test.each([-30, 30])(
  'a capture that begins %i s after the one before it in its folder is judged too',
  async (laterS) => {
    const { accused } = await live(temporaryFolder());
    expect(accused(calls(30, 60), RECORDED)).toBe(11);
    const other = calls(20, 60, { from: '10.0.0.21' }, laterS);
    expect(accused(other, { ...WHOLE, epoch: 2 })).toBe(1);
  },
);

test('a flow with a wrong time after a restart erases no habits', async () => {
  const all = calls(20, 60, {}, 100_000);
  const stray: Flow = { atS: 0, to: '198.51.100.1' };
  const after = [...all.slice(15, 17), stray, ...all.slice(17)];
  expect(await foundBy([all.slice(0, 15)], [after])).toEqual([0, 1]);
});

test('a clock that is set back long after a restart blinds nothing', async () => {
  const later: Flow = { atS: 3_000, to: '198.51.100.1' };
  const setBack = [later, ...calls(20, 20, {}, -900)];
  expect(await foundBy([[{ ...later, atS: 0 }]], [setBack])).toEqual([0, 1]);
});

test.each([0, 100_300])(
  'a capture from second %i does not replace what was learnt from the running network',
  async (fromS) => {
    const watched = calls(20, 60, {}, 100_000);
    const capture = calls(21, 60, {}, fromS);
    const lives = await foundBy([watched.slice(0, 15)], [capture, WHOLE], [watched.slice(15)]);
    expect(lives).toEqual([0, 2, 1]);
  },
);

test('a domain controller is still one after a restart, when it replicates before it is asked', async () => {
  const asked: Flow = { atS: 0, from: '10.0.0.21', to: '10.0.0.20', port: 389 };
  const doubts = DOUBT.bindsCopies | DOUBT.getsThird;
  const copy: Flow = { atS: 60, to: '10.0.0.7', port: 49_667, doubts, down: 90_000 };
  expect(await foundBy([[asked]], [[copy]])).toEqual([0, 0]);
  expect(await foundBy([[copy]])).toEqual([1]);
});

const DAY_S = 86_400;
const COPY: Flow = {
  ...{ atS: 0, to: '10.0.0.7', port: 49_667, down: 90_000 },
  doubts: DOUBT.bindsCopies | DOUBT.getsThird,
};

/** Another host's traffic, which shows that the sensor was on. */
const watched = (days: number, fromS = 0): Flow[] =>
  calls(2 * days, DAY_S / 2, { from: '10.0.0.98', to: '10.0.0.99' }, fromS + DAY_S / 2);

test('a host is a domain controller for eight days after it was last asked or replicated', async () => {
  const asked: Flow = { atS: 0, from: '10.0.0.21', to: '10.0.0.20', port: 389 };
  const foundAfter = async (...past: readonly (readonly Flow[])[]): Promise<number> => {
    const { accused } = await live(temporaryFolder());
    for (const flows of past) expect(accused(flows)).toBe(0);
    return accused([{ ...COPY, atS: past.flat().at(-1)!.atS + 60 }]);
  };
  expect(await foundAfter([asked], watched(7))).toBe(0);
  expect(await foundAfter([asked], watched(9))).toBe(1);
  const small = { ...COPY, atS: 7 * DAY_S, down: 900 };
  expect(await foundAfter([asked], watched(7), [small], watched(7, small.atS))).toBe(0);
  // The sensor was off.
  expect(await foundAfter([asked], watched(1, 30 * DAY_S))).toBe(0);
});

test('an engine that finds no file descriptor for its habits does not start without them', async () => {
  const folder = temporaryFolder();
  (await live(folder)).end();
  await expect(shortOfFiles(folder, () => live(folder))).rejects.toThrow('EMFILE');
});

test('one I/O error does not cost the habits, and a lasting one does not prevent the start', async () => {
  const folder = temporaryFolder();
  (await live(folder)).end();
  expect((await failingOnce('readFileSync', folder, () => live(folder))).warnings).toEqual([]);
  expect((await shortOfFiles(folder, () => live(folder), 'EIO')).warnings).toHaveLength(1);
});

test('the findings of an interrupted source come again, as they may be unpublished', async () => {
  const all = calls(20, 60);
  expect(await foundBy([all, RECORDED], [all, RECORDED], [all, WHOLE])).toEqual([1, 1, 1]);
  expect(await foundBy([all], [all])).toEqual([1, 1]);
});
