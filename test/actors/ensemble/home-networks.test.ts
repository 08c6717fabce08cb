/** A site that names its public networks is judged like one with private addresses, however many prefixes it has. */

import { describe, expect, test } from 'vitest';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { config } from '#actors/features/config.ts';
import { judgeAgain } from '#actors/rules/judge-again-task.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { homeNetworksOf, isNamed } from '#proto/home-networks.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { remoteStart } from '#test/lab/orders.ts';
import { TCP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, ephemeral, newScene, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';
import { stepsTo } from '../../../bench/detection/evaluation/variant.ts';

type Stage = (scene: Scene) => void;

const SEED = 1;

/** Host `n` is in the subnet `n % 3`. */
const PRIVATE = ['10.1.0.', '10.2.0.', '10.3.0.'];
const PUBLIC_V4 = ['130.60.0.', '141.20.0.', '152.88.0.'];
const PUBLIC_V6 = ['2a01:4f8:1::', '2a01:4f8:2::', '2a02:c207:3::'];
const NAMED = [
  '130.60.0.0/16',
  '141.20.0.0/24',
  '152.88.0.0/15',
  '2a01:4f8::/32',
  '2a02:c207:3::/48',
];

const runOf = (stage: Stage, subnets: readonly string[], homeNetworks: readonly string[] = []) => {
  const inside = (n: number) => address(`${subnets[n % 3]}${n}`);
  const outside = (): Uint8Array => {
    const n = scene.rng.between(20, 99);
    return address(subnets === PUBLIC_V6 ? `26${n}:7::9` : `${n}.7.7.9`);
  };
  const scene: Scene = { ...newScene(SEED, { oneWay: false, v6: false }), inside, outside };
  stage(scene);
  const steps = stepsTo(scenarioNamed('coffee-break'), scene.packets);
  return judge(steps, { ml: false, features: { homeNetworks } });
};

const answersTo = async (...run: Parameters<typeof runOf>): Promise<string[]> =>
  (await runOf(...run)).incidents.map(({ threat, action }) => `${threat}: ${action}`);

/** Equal requests over one connection. */
const asking =
  (perSecond: number, count: number): Stage =>
  (scene) => {
    const [client, server] = [scene.inside(1), scene.inside(2)];
    const line = talk(scene, { client, server, port: 80, atUs: scene.beganUs, tripUs: 200 });
    line.open();
    for (let k = 0; k < count; k += 1) {
      line.wait(Math.max(0, scene.beganUs + (k * 1e6) / perSecond - line.nowUs()));
      line.say('client', 120, 'GET /stock HTTP/1.1');
      line.say('server', 700, 'HTTP/1.1 200 OK');
    }
  };

const caching: Stage = (scene) => {
  const [client, server] = [scene.inside(1), scene.inside(2)];
  for (let k = 0; k < 1_000; k += 1) {
    ask(scene, { client, server, port: 11_211, atUs: scene.beganUs + k * 5_000 }, 30, 1_300);
  }
};

/** Only one host in each prefix makes failing connection attempts. */
const outage: Stage = ({ rng, beganUs, packets, inside, outside }) => {
  for (let k = 0; k < 150; k += 1) {
    const ends = { from: inside(1 + (k % 3)), to: outside(), fromPort: ephemeral(rng) };
    const timeUs = beganUs + k * 130_000;
    packets.push({ ...ends, timeUs, toPort: 443, protocol: TCP, flags: TCP_FLAG.syn, sequence: 1 });
  }
};

const readFromOutside =
  (port: number): Stage =>
  (scene) => {
    const [client, server] = [scene.outside(), scene.inside(2)];
    const line = talk(scene, { client, server, port, atUs: scene.beganUs });
    line.open();
    line.say('client', 100);
    for (let k = 0; k < 900; k += 1) line.say('server', 1_400);
    line.close('client');
  };

describe.each<[string, Stage, readonly string[]]>([
  ['an application that asks 100 times a second', asking(100, 700), []],
  ['a client of memcached', caching, []],
  ['an outage of the uplink', outage, []],
  ['remote execution', remoteStart, ['malware_c2: none']],
  ['a database that a stranger reads', readFromOutside(3_306), ['data_exfil: none']],
])(`%s (seed ${SEED})`, (_, stage, answers) => {
  test('is misjudged in public prefixes unless they are named', async () => {
    expect(await answersTo(stage, PRIVATE)).toEqual(answers);
    expect(await answersTo(stage, PUBLIC_V4)).not.toEqual(answers);
    expect(await answersTo(stage, PUBLIC_V4, NAMED)).toEqual(answers);
    expect(await answersTo(stage, PUBLIC_V6, NAMED)).toEqual(answers);
  });
});

test('a public rsync mirror in a named network is no exposed data store', async () => {
  expect(await answersTo(readFromOutside(873), PUBLIC_V4, NAMED)).toEqual([]);
});

test('a flood from behind a NAT whose address is named does not get all its users dropped', async () => {
  const stage: Stage = (scene) => {
    const ends = { client: scene.inside(1), server: scene.inside(2), port: 443, tripUs: 500 };
    const reader = talk(scene, { ...ends, atUs: scene.beganUs - 20e6 });
    reader.open();
    for (let k = 0; k < 16; k += 1) {
      reader.say('client', 400, '\x17\x03\x03');
      reader.say('server', Math.round(1_100 * 1.4 ** k), '\x17\x03\x03');
    }
    for (let k = 0; k < 3_000; k += 1) {
      const line = talk(scene, { ...ends, clientPort: 20_000 + k, atUs: scene.beganUs + k * 1e3 });
      line.open();
      line.close('client');
    }
  };
  expect(await answersTo(stage, PUBLIC_V4, NAMED)).toEqual(['dos: rate_limit']);
});

test('a decision about a named host is replayed from its evidence alone', async () => {
  const { payload, evidence } = (await runOf(asking(400, 3_600), PUBLIC_V4, NAMED)).told[0]!;
  const again = replay(payload, JSON.parse(Buffer.from(evidence).toString()), (...asked) =>
    judgeAgain(`${ROOT}/config/rules.yaml`, ...asked),
  );
  expect(again).toMatchObject({ value: { same: true, judged: ['rules'] } });
});

test.each([
  ['152.89.255.255', true],
  ['152.90.0.0', false],
  ['141.20.1.0', false],
  ['2a02:c207:3:ffff:8000::1', true],
  ['2a02:c207:4::1', false],
  ['2600::ffff:130.60.0.1', false],
  // A translator gives such addresses to clients from the Internet, so they count only if they are named more narrowly.
  ['2a01:4f8:7:46::93.184.7.7', false],
  ['2a01:4f8:7:47::1000:1', true],
])('%s is in the named networks: %s', (text, isIn) => {
  const home = homeNetworksOf([...NAMED, '2a01:4f8:7:47::1000:0/112']);
  expect(isNamed(home, address(text))).toBe(isIn);
});

test.each([
  ['130.60.0.0/33', 'not an address or a network'],
  ['example.org', 'not an address or a network'],
  ['0.0.0.0/0', 'too wide'],
  ['2000::/3', 'too wide'],
  ['::/64', 'too wide'],
])('%s is refused as a network of the site', (text, why) => {
  const issues = config.safeParse({ homeNetworks: [text] }).error?.issues;
  expect(issues?.map(({ message }) => message)).toEqual([expect.stringContaining(why)]);
});
