/** The lab as a router tells of it: flows without words, in the order of their ends. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { modernPages, surveillance } from '#test/lab/applications.ts';
import { branches } from '#test/lab/lookalikes.ts';
import { traceroute } from '#test/lab/ordinary.ts';
import { ICMP, type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import { exchange } from '#test/lab/routines.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Habit, Scene } from '#test/lab/scene.ts';
import { automation, cutOff } from '#test/lab/services.ts';
import { talk } from '#test/lab/talk.ts';
import { outage, restart } from '#test/lab/troubles.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const judged = (name: string, variant = 1, make = scenarioNamed(name).make) =>
  judgeVariant({ ...scenarioNamed(name), make, isExported: true }, 'development', variant, false);

const threatsOf = async (habit: Habit): Promise<string[]> => {
  const { incidents } = await judged('coffee-break', 1, (scene) => {
    // The router has told of others before.
    const ends = { client: scene.inside(2), server: scene.inside(3), port: 443 };
    exchange(scene, { ...ends, atUs: scene.beganUs - 100e6 }, 500, 5_000);
    habit(scene, scene.beganUs);
  });
  return [...new Set(incidents.map(({ threat }) => threat))];
};

/** So many packets a second between these seconds, all alike. */
const steady = (
  { packets, beganUs }: Scene,
  [fromS, toS]: readonly [number, number],
  perSecond: number,
  packet: Omit<LabPacket, 'timeUs'>,
): void => {
  for (let i = 0; i < (toS - fromS) * perSecond; i += 1) {
    packets.push({ ...packet, timeUs: Math.round(beganUs + (fromS + i / perSecond) * 1e6) });
  }
};

const tunnel: Habit = (scene) => {
  const [here, there] = [scene.inside(1), scene.outside()];
  const ports = { fromPort: 51_820, toPort: 51_820, protocol: UDP, payload: 1_200 };
  steady(scene, [0, 130], 2, { ...ports, from: here, to: there });
  // This direction is told half a minute after the other one.
  steady(scene, [30, 130], 300, { ...ports, from: there, to: here });
};

const fragments: Habit = (scene) => {
  const [here, there] = [scene.inside(1), scene.outside()];
  const ports = { fromPort: 4_500, toPort: 4_500, protocol: UDP, payload: 1_200 };
  steady(scene, [0, 10], 2, { ...ports, from: here, to: there });
  steady(scene, [0, 10], 300, { ...ports, from: there, to: here });
  steady(scene, [0, 12], 300, { ...ports, from: there, to: here, fragmentAt: 1_480 });
};

const downloads: Habit = (scene, atUs) => {
  const ends = { client: scene.outside(), server: scene.inside(7) };
  for (let i = 0; i < 30; i += 1) {
    exchange(scene, { ...ends, port: 30_000 + i, atUs: atUs + i * 300_000 }, 10, 9_000);
    exchange(scene, { ...ends, port: 21, atUs: atUs + i * 300_000 + 200_000 }, 90, 300);
  }
};

const lastWords: Habit = (scene, atUs) => {
  const ends = { client: scene.outside(), server: scene.inside(7), port: 8_883 };
  for (let i = 0; i < 600; i += 1) {
    const line = talk(scene, { ...ends, atUs: atUs + i * 100_000, tripUs: 900 });
    line.open();
    line.say('client', 200);
    line.say('server', 200);
    line.wait(atUs + 90e6 + i * 1_000 - line.nowUs());
    line.reset('client');
  }
};

/** Host 13 sends to host 12 between these seconds. */
const pictures = (scene: Scene, during: readonly [number, number], perSecond: number): void => {
  const ends = { from: scene.inside(13), to: scene.inside(12), fromPort: 6_970, toPort: 50_000 };
  steady(scene, during, perSecond, { ...ends, protocol: UDP, payload: 1_400 });
};

const longStream: Habit = (scene, atUs) => {
  exchange(
    scene,
    { client: scene.inside(12), server: scene.inside(13), port: 554, atUs },
    140,
    180,
  );
  pictures(scene, [1, 3_720], 1);
  pictures(scene, [3_720, 3_760], 400);
};

test.each<[string, Habit]>([
  ['traceroutes', traceroute],
  ['checks of hosts that are gone, and were reset after their handshake before', outage],
  ['programs that wait for their database', restart],
  ['attempts of everybody while the Internet is away', cutOff],
  ['pages over HTTP/3 that a firewall blocks', modernPages],
  ['pictures of cameras', surveillance],
  ['pictures that were called for an hour ago', longStream],
  ['pictures that began before the first flow was told', (s) => pictures(s, [-110, -70], 400)],
  ['sessions at tills all over the Internet, and their outage', branches],
  ['logins of an automation by key', automation],
  ['the directions of a tunnel that are told apart', tunnel],
  ['fragments of datagrams that are answered', fragments],
  ['downloads over FTP', downloads],
  ['resets of connections that were told long before', lastWords],
])('%s are no attack', async (_, habit) => {
  expect(await threatsOf(habit)).toEqual([]);
});

test.each([
  ...['ack-flood', 'rst-flood', 'syn-ack-reflection', 'flag-flood', 'protocol-flood'],
  ...['router-storm', 'name-flood', 'ssh', 'ftp', 'protocol-scan'],
  ...['horizontal-fin', 'horizontal-null', 'horizontal-xmas', 'horizontal-ack', 'vertical-maimon'],
])('%s is found', async (name) => {
  expect((await judged(name, 2)).rightS).toBeDefined();
});

test.each([
  ['SYN', { protocol: TCP, flags: TCP_FLAG.syn }],
  ['datagrams', { protocol: UDP, payload: 333 }],
  ['pings', { protocol: ICMP, payload: 57 }],
])('one flow of %s that lasts for some seconds is a flood', async (_, kind) => {
  const flood: Habit = (scene) => {
    const ends = { from: scene.outside(), to: scene.inside(7), fromPort: 20, toPort: 80 };
    steady(scene, [0, 7], 1_001, { ...ends, ...kind });
  };
  expect(await threatsOf(flood)).toEqual(['dos']);
});

test.each([1, 2, 3, 4, 5])(
  'a host that tells a scanner of its closed ports does not flood him (variant %i)',
  async (variant) => {
    const { incidents } = await judged('vertical-udp', variant);
    expect(incidents.map(({ threat }) => threat)).toEqual(['port_scan']);
  },
);
