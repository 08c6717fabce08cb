/** Storms of ARP, and the bursts that healthy networks have. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { type Address, ARP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const ROUTER = address('10.8.0.1');
const host = (k: number): Address => address(`10.8.${1 + Math.floor(k / 250)}.${1 + (k % 250)}`);

const ask = ({ packets, beganUs }: Scene, atS: number, from: Address, to: Address): void =>
  void packets.push({ timeUs: beganUs + atS * 1e6, from, to, protocol: ARP.question });

const askAndAnswer = (scene: Scene, atS: number, from: Address, to: Address): void => {
  ask(scene, atS, from, to);
  const timeUs = scene.beganUs + atS * 1e6 + 200;
  scene.packets.push({ timeUs, from: to, to: from, protocol: ARP.answer });
};

test('a storm is one incident, and no firewall is asked for anything: its senders can be made up', async () => {
  for (const variant of [1, 2, 3, 4]) {
    const { incidents } = await judgeVariant(
      scenarioNamed('arp-storm'),
      'development',
      variant,
      false,
    );
    expect(incidents.map(({ threat, action }) => [threat, action])).toEqual([
      [expect.stringMatching(/^d?dos$/), 'none'],
    ]);
  }
});

test('one question that a loop repeats is found within a second', async () => {
  const make = (scene: Scene): void => {
    for (let i = 0; i < 1_500; i += 1) ask(scene, i / 500, host(1), ROUTER);
  };
  const scenario = { ...scenarioNamed('arp-storm'), make };
  expect((await judgeVariant(scenario, 'development', 1, false)).rightS).toBeLessThan(1);
});

test('senders that are forged from all over the Internet are found within a second', async () => {
  const make = (scene: Scene): void => {
    for (let i = 0; i < 2_000; i += 1) ask(scene, i / 800, scene.outside(), ROUTER);
  };
  const scenario = { ...scenarioNamed('arp-storm'), make };
  expect((await judgeVariant(scenario, 'development', 1, false)).rightS).toBeLessThan(1);
});

test.each([
  [
    'the answers of proxy ARP for 1,500 addresses on the Internet',
    (scene: Scene) => {
      for (let k = 0; k < 1_500; k += 1) askAndAnswer(scene, k / 1_000, host(1), scene.outside());
    },
  ],
  [
    "3,000 announcements from a provider's 250 networks",
    (scene: Scene) => {
      for (let k = 0; k < 3_000; k += 1) {
        const own = address(`45.${k % 250}.1.${1 + Math.floor(k / 250)}`);
        ask(scene, k / 3_000, own, own);
      }
    },
  ],
  [
    '2,000 hosts that ask for their router when a switch is back',
    (scene: Scene) => {
      for (let k = 0; k < 2_000; k += 1) askAndAnswer(scene, k / 2_000, host(k), ROUTER);
    },
  ],
  [
    '250 addresses that another machine takes over, each announced five times, twice, and mirrored thrice',
    (scene: Scene) => {
      for (let i = 0; i < 250 * 15; i += 1) {
        for (const atS of [0, 20]) ask(scene, atS + i / 1e4, host(i % 250), host(i % 250));
      }
    },
  ],
  [
    '4,000 hosts that ask for their router twice a minute',
    (scene: Scene) => {
      for (let i = 0; i < 16_000; i += 1) {
        askAndAnswer(scene, (i * 30) / 4_000, host(i % 4_000), ROUTER);
      }
    },
  ],
  [
    '250 hosts that ask each second for a router that is gone',
    (scene: Scene) => {
      for (let i = 0; i < 30_000; i += 1) ask(scene, i / 250, host(i % 250), ROUTER);
    },
  ],
])('%s are no storm', async (_, make) => {
  expect(await threatsOf(make)).toEqual([]);
});

test('who asks for every address of a large network scans it, however fast', async () => {
  const make = (scene: Scene): void => {
    for (let k = 0; k < 8_000; k += 1) ask(scene, k / 2_000, ROUTER, host(k));
  };
  expect(await threatsOf(make)).toEqual(['port_scan']);
});

test('the answers of proxy ARP are no storm at a mirror port that does not show the requests', async () => {
  const make = ({ packets, beganUs, outside }: Scene): void => {
    for (let k = 0; k < 1_500; k += 1)
      packets.push({
        timeUs: beganUs + k * 2_000,
        from: outside(),
        to: host(1),
        protocol: ARP.answer,
      });
  };
  expect(await threatsOf(make)).toEqual([]);
});
