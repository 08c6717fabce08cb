/** Ordinary traffic and attacks, seen through a mirror port that copies only one direction. */
import { expect, test } from 'vitest';
import { config } from '#actors/features/config.ts';
import { core, type Self } from '#actors/features/core.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { recorder } from '#runtime/recorder.ts';
import { mirrored } from '#test/lab/mirror-port.ts';
import { captureOf, UDP } from '#test/lab/packet.ts';
import { exchange } from '#test/lab/routines.ts';
import { make, type Scenario, scenarioNamed } from '#test/lab/scenarios.ts';
import { ephemeral, type Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Way = 'in' | 'out' | 'both';

/** Adds ordinary traffic in the minute before the scene. */
const warmUp = (scene: Scene): void => {
  for (let i = 0; i < 40; i += 1) {
    const ends = { client: scene.inside(20 + i), server: scene.outside(), port: 443 };
    exchange(scene, { ...ends, atUs: scene.beganUs - 60e6 + i * 1e6 }, 900, 3_000);
  }
};

const heard = (way: Way, life: (scene: Scene) => void): Scenario => {
  const whole: Scenario = {
    ...{ name: 'one-way', class: 'benign', views: { oneWay: false, v6: false } },
    make: (scene) => {
      warmUp(scene);
      life(scene);
    },
  };
  return way === 'both' ? whole : mirrored(whole, way);
};

const threatsOf = async (scenario: Scenario, variant = 1): Promise<string[]> => {
  const { incidents } = await judgeVariant(scenario, 'development', variant, false);
  return [...new Set(incidents.map(({ threat }) => threat))];
};

const office = scenarioNamed('coffee-break').make;

test.each<[Way, number]>([
  ['in', 1],
  ['out', 1],
  ['out', 2],
])(
  'ten minutes of an office, heard on the way %s, are no incident (variant %i)',
  async (way, n) => {
    expect(await threatsOf(heard(way, office), n)).toEqual([]);
  },
);

/** An external host sends `perSecond` datagrams a second, for three seconds. */
const datagrams =
  (perSecond: number, portOf: (i: number) => number) =>
  ({ rng, outside, inside, beganUs, packets }: Scene): void => {
    const ends = { from: outside(), to: inside(7), fromPort: ephemeral(rng), protocol: UDP };
    for (let i = 0; i < 3 * perSecond; i += 1) {
      const timeUs = beganUs + Math.round((i * 1e6) / perSecond);
      packets.push({ ...ends, timeUs, toPort: portOf(i), payload: 100 });
    }
  };

test('floods and scans by datagrams are still found there, floods from a higher rate on', async () => {
  const [small, large] = [300, 16 * 300].map((perSecond) => datagrams(perSecond, () => 5_000));
  expect(await threatsOf(heard('both', small!))).toEqual(['dos']);
  expect(await threatsOf(heard('in', small!))).toEqual([]);
  expect(await threatsOf(heard('in', large!))).toEqual(['dos']);
  const scan = datagrams(30, (i) => 1 + i);
  expect(await threatsOf(heard('in', scan))).toEqual(['port_scan']);
});

test('halves that somebody forges hide no flood from a sensor that hears others in full', async () => {
  const forged = (scene: Scene): void => {
    const first = scene.packets.length;
    for (let i = 0; i < 100; i += 1) {
      const ends = { client: scene.outside(), server: scene.inside(7), port: 443 };
      exchange(scene, { ...ends, atUs: scene.beganUs - 10e6 + i * 1e5 }, 900, 3_000);
    }
    const halves = scene.packets.splice(first).filter(({ toPort }) => toPort === 443);
    scene.packets.push(...halves);
    datagrams(300, () => 5_000)(scene);
  };
  expect(await threatsOf(heard('both', forged))).toContain('dos');
});

test.each<[Way, number]>([
  ['in', 1],
  ['out', 1],
  ['both', 0],
])('a sensor that hears the way %s warns %i times', (way, times) => {
  const reader = captureReader(0, 10);
  const scenario = heard(way, () => {});
  const batches = reader.push(captureOf(make(scenario, 'development', 1).packets));
  const state = core.init(config.parse({}));
  const fx = recorder<Self>(true);
  for (const [k, { count, bytes }] of batches.entries()) {
    const head = { epoch: 1, seq: k + 1, count, capture: 'pcap', flush: false, end: false };
    core.step(state, { kind: 'packets', ...head, packets: bytes }, fx, 0);
  }
  const said = fx.take().map((effect) => JSON.stringify(effect));
  expect(said.filter((text) => text.includes('only one direction'))).toHaveLength(times);
  expect(said.findLast((text) => text.includes('one_way'))).toContain(`"value":${times}`);
});
