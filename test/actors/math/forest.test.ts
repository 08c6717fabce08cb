/** The isolation forest, through the core of the engine: a network of twelve hosts, one window of each in a minute. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { expect, onTestFinished, test } from 'vitest';
import { reasonWords } from '#actors/ensemble/explain/words.ts';
import { config } from '#actors/math/config.ts';
import { type Commands, core, type Self, type State } from '#actors/math/core.ts';
import { pointOf, STEADY, TRAITS } from '#actors/math/forest/conduct.ts';
import {
  HOUR_POINTS_MAX,
  keep,
  newSample,
  offer,
  pointsOf,
  RARE_POINTS_MAX,
} from '#actors/math/forest/sample.ts';
import { newSpells, prolong, SPELL_HOSTS_MAX } from '#actors/math/forest/spells.ts';
import { blameOf, growTrees, isolationOf } from '#actors/math/forest/trees.ts';
import { io } from '#actors/math/io.ts';
import type { Finding } from '#actors/math/judge.ts';
import { random } from '#actors/telemetry/synthetic/random.ts';
import { recordsOf, WINDOW } from '#proto/flow-batch.ts';
import type { IoPort } from '#runtime/actor.ts';
import { recorder } from '#runtime/recorder.ts';
import { address } from '#test/lab/scene.ts';

type Fields = { readonly [F in keyof typeof WINDOW.set]?: number };
type Doing = readonly [host: string, fields: Fields];

const DAY = 24 * 60;
const NONE = new Uint8Array(0);
const NEWCOMER = '10.0.0.99';
const MESH: Fields = { flows: 300, handshakes: 300, distinctPeers: 200, distinctPorts: 1 };
const PINGS: Fields = {
  flows: 8,
  handshakes: 8,
  distinctPeers: 8,
  distinctPorts: 1,
  icmpPackets: 400,
};
const SCAN: Fields = { spanMs: 10_000, flows: 50, failedPairs: 50 };

const network = (learnHours = 1) => {
  const state: State = core.init(config.parse({ forest: { learnHours } }));
  const fx = recorder<Self, Commands>();
  const rng = random(1);
  let minute = 20_000 * DAY + 48;
  const browsing = (_: unknown, i: number): Doing => {
    const flows = rng.between(6, 40);
    const distinctPeers = rng.between(3, flows);
    return [`10.0.0.${i + 1}`, { flows, handshakes: flows, distinctPeers, distinctPorts: 2 }];
  };
  const step = (doings: readonly Doing[]): Finding[] => {
    const all = [...Array.from({ length: 12 }, browsing), ...doings];
    const aggregates = new Uint8Array(all.length * WINDOW.size);
    const view = recordsOf(aggregates);
    all.forEach(([host, fields], row) => {
      aggregates.set(address(host), row * WINDOW.size + WINDOW.offset.address);
      const values = { spanMs: 60_000, lastMs: minute * 60_000, ...fields };
      for (const [name, value] of Object.entries(values)) {
        WINDOW.set[name as keyof Fields](view, row, value);
      }
    });
    minute += 1;
    const head = { kind: 'batch', epoch: 1, seq: 1, flows: 0, end: false } as const;
    const batch = { ...head, windows: all.length, aggregates, vectors: NONE, columns: NONE };
    core.step(state, batch, fx, 0);
    const { reasons } = fx.take().at(-1)!.message as { readonly reasons: Uint8Array };
    return JSON.parse(Buffer.from(reasons).toString()) as Finding[];
  };
  /** Returns the findings of `minutes` minutes, in which `doings` happen in addition to the browsing. */
  const run = (minutes: number, ...doings: Doing[]): Finding[] =>
    Array.from({ length: minutes }, () => step(doings)).flat();
  const skip = (minutes: number): void => {
    minute += minutes;
  };
  return { state, run, skip };
};

const learnt = () => {
  const all = network();
  expect(all.run(65)).toEqual([]);
  return all;
};

test('a host without a past that behaves as no other is accused of an anomaly alone, for a while', () => {
  const { run } = learnt();
  expect(run(10, [NEWCOMER, MESH])).toEqual([]);
  const findings = run(40, [NEWCOMER, MESH]);
  expect(findings).toHaveLength(8);
  for (const one of findings) {
    expect(one).toMatchObject({ subject: 12, threat: 'anomaly', about: 'source' });
  }
});

test('its reasons name what isolated the host, though nobody has ever done any of it', () => {
  const [finding] = learnt().run(11, [NEWCOMER, PINGS]);
  expect(finding?.reasons.map((one) => reasonWords('math', one))).toEqual([
    {
      text: 'for 10 minutes the host behaved unlike any host on this network (limit 10)',
      isLimit: true,
    },
    { text: expect.stringMatching(/forest score is 0\.[7-9].*limit 0.65/), isLimit: true },
    { text: expect.stringContaining('differs by a factor of 41 (limit 3)'), isLimit: true },
    {
      text: '400 ICMP packets sent in a minute; the median for a busy host on this network is 0',
      isLimit: false,
    },
  ]);
  for (const trait of TRAITS) {
    const reason = { feature: `habit.forest.${trait}`, value: 1, limit: 1 };
    expect(reasonWords('math', reason).text).not.toContain(`1 ${trait} in`);
  }
});

test('the same windows give the same findings', () => {
  const once = learnt().run(12, [NEWCOMER, MESH]);
  expect(once).toHaveLength(2);
  expect(learnt().run(12, [NEWCOMER, MESH])).toEqual(once);
});

test('it abstains while it learns, and a sensor that was off has not learnt', () => {
  const { run, skip } = network(24);
  run(65);
  skip(2 * DAY);
  expect(run(30, [NEWCOMER, MESH])).toEqual([]);
});

test('what is rare, but was there while it learnt, is not accused', () => {
  const { run } = network();
  run(3, ['10.0.0.50', MESH]);
  run(65);
  expect(run(30, [NEWCOMER, MESH])).toEqual([]);
});

const HARVEST: Fields = { flows: 300, handshakes: 300, distinctPeers: 1, distinctPorts: 1 };

/** Returns a network in which one host had a single minute of HARVEST traffic during the learning period. */
const afterBurst = () => {
  const all = network();
  all.run(1, ['10.0.0.50', HARVEST]);
  all.run(65);
  return all;
};

test('a host that keeps up what others do for a minute is accused, and one that does it now and then is not', () => {
  const { run } = afterBurst();
  const bursts = Array.from({ length: 10 }, () => [...run(2, ['10.0.0.51', HARVEST]), ...run(1)]);
  expect(bursts.flat()).toEqual([]);
  expect(run(13, [NEWCOMER, HARVEST])).toHaveLength(1);
});

test('points that were saved without steadyFlows excuse what they excused before', () => {
  const { habits } = afterBurst().state;
  for (const hour of habits.customs.sample.hours) {
    hour.points.splice(0, Infinity, ...hour.points.map((point) => point.slice(0, STEADY)));
  }
  const { state, run, skip } = network();
  core.step(state, { kind: 'recalled', habits }, recorder<Self, Commands>(), 0);
  skip(70);
  expect(run(20, [NEWCOMER, HARVEST])).toEqual([]);
  expect(run(11, ['10.0.0.98', PINGS])).toHaveLength(1);
});

test('a host that is accused by name is neither learnt from nor accused again', () => {
  const { run } = network();
  const anomalies = (findings: Finding[]) => findings.filter(({ threat }) => threat === 'anomaly');
  run(30, ['10.0.0.50', MESH], ['10.0.0.50', SCAN]);
  run(35);
  expect(anomalies(run(20, ['10.0.0.51', MESH], ['10.0.0.51', SCAN]))).toEqual([]);
  expect(run(11, [NEWCOMER, MESH])).toHaveLength(1);
});

test('a nightly job is reported once, and excuses neither another host nor another deed', () => {
  const { run, skip } = learnt();
  const night = (doing: Doing, days = 1): number => {
    skip(days * DAY);
    return run(20, doing).length;
  };
  expect([1, 1, 29, 29].map((days) => night([NEWCOMER, MESH], days))).toEqual([8, 0, 0, 0]);
  expect(night(['10.0.0.98', MESH])).toBe(8);
  expect(night([NEWCOMER, PINGS])).toBe(8);
});

test('what three hosts begin together, and what ends soon, becomes the way of the network', () => {
  const { run } = learnt();
  const three = [1, 2, 3].map((n): Doing => [`10.0.1.${n}`, MESH]);
  expect(run(30, ...three)).toEqual([]);
  expect(run(5, ['10.0.0.50', PINGS])).toEqual([]);
  run(60);
  expect(run(12, [NEWCOMER, MESH], ['10.0.0.98', PINGS])).toEqual([]);
});

test('a host cannot creep away from the others within the hour of one forest', () => {
  const { run } = learnt();
  // An hour has just begun, whose reservoir takes every point.
  run(7);
  for (const icmpPackets of [10, 30, 70, 150]) run(1, [NEWCOMER, { ...PINGS, icmpPackets }]);
  expect(run(11, [NEWCOMER, PINGS])).not.toEqual([]);
});

test('hosts outside, and what a host gets, are not judged', () => {
  const got: Doing = [NEWCOMER, { ...PINGS, side: 1 }];
  expect(learnt().run(30, ['203.0.113.9', MESH], got)).toEqual([]);
});

test.each([-DAY, 60 * DAY])('a recording that is %i minutes away is learnt anew', (minutes) => {
  const { run, skip } = learnt();
  skip(minutes);
  expect(run(30, [NEWCOMER, MESH])).toEqual([]);
  run(110);
  expect(run(11, [NEWCOMER, PINGS])).toHaveLength(1);
});

test('what it has learnt outlives a restart, and habits that were saved without it are kept', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'forest-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const delivered: Self[] = [];
  const port = { dataDir, deliver: (one: Self) => delivered.push(one) > 0 };
  const first = learnt();
  const { commands } = await io(first.state.config, port as unknown as IoPort<Self>);
  const restarted = () => {
    const next = network();
    commands.recall(null);
    core.step(next.state, delivered.at(-1)!, recorder<Self, Commands>(), 0);
    next.skip(70);
    return next;
  };
  commands.save({ habits: { ...first.state.habits, newestS: 7 } });
  expect(restarted().run(11, [NEWCOMER, MESH])).toHaveLength(1);

  const file = join(dataDir, 'habits');
  const saved = deserialize(readFileSync(file));
  const { forest: _, ...earlier } = first.state.config;
  delete saved.habits.customs;
  writeFileSync(file, serialize({ ...saved, settings: JSON.stringify(earlier) }));
  const upgraded = restarted();
  expect(upgraded.state.habits.newestS).toBe(7);
  expect(upgraded.run(11, [NEWCOMER, MESH])).toEqual([]);
});

const pointAt = (...counts: number[]) => pointOf(TRAITS.map((_, i) => counts[i] ?? 0));

test('trees isolate a combination of usual values, and the further out a point is, the sooner', () => {
  const rng = random(2);
  const points = Array.from({ length: 600 }, () => {
    const flows = 10 * 100 ** rng.unit();
    return pointAt(flows, flows * (0.8 + 0.2 * rng.unit()));
  });
  const trees = growTrees(points, 1);
  const [same, other] = [1, 2].map((seed) => isolationOf(growTrees(points, seed), points[0]!));
  expect(same).toBe(isolationOf(trees, points[0]!));
  expect(other).not.toBe(same);
  expect(isolationOf(trees, pointAt(100, 90))).toBeLessThan(0.55);
  expect(isolationOf(trees, pointAt(800, 12))).toBeGreaterThan(0.65);
  const near = isolationOf(trees, pointAt(100, 90, 20));
  expect(isolationOf(trees, pointAt(100, 90, 2_000))).toBeGreaterThan(near + 0.05);
  expect(blameOf(trees, pointAt(100, 90, 2_000))[2]).toBeGreaterThan(0.8);
  const alike = growTrees(new Array(256).fill(pointAt(6)), 1);
  expect(isolationOf(alike, pointAt(6))).toBeCloseTo(0.5);
});

test('the sample and the spells are bounded, a busy hour leaves the others alone, and old days fade', () => {
  const sample = newSample();
  const [night, old, fresh] = [pointAt(1), pointAt(2), pointAt(3)];
  offer(sample, night, 3);
  for (let day = 0; day < 30; day += 1) {
    for (let i = 0; i < 1_000; i += 1) offer(sample, day < 20 ? old : fresh, 24 * day + 9);
  }
  const points = pointsOf(sample);
  expect(points).toHaveLength(HOUR_POINTS_MAX + 1);
  expect(points).toContain(night);
  expect(points.filter((one) => one === old).length).toBeLessThan(HOUR_POINTS_MAX / 4);
  for (let i = 0; i <= RARE_POINTS_MAX; i += 1) keep(sample, fresh);
  expect(pointsOf(sample)).toHaveLength(points.length + RARE_POINTS_MAX);
  const spells = newSpells();
  for (let host = 0; host <= SPELL_HOSTS_MAX; host += 1) prolong(spells, `${host}`, old, 1, 10);
  expect(spells.open.size).toBe(SPELL_HOSTS_MAX);
});
