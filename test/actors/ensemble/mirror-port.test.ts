/** An overloaded mirror port loses packets that still reach their receivers, and one that mirrors a whole VLAN duplicates packets. */
import { expect, test } from 'vitest';
import { type MirrorFault, mirrored } from '#test/lab/mirror-port.ts';
import { camera } from '#test/lab/ordinary.ts';
import { UDP } from '#test/lab/packet.ts';
import { exchange } from '#test/lab/routines.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { automation } from '#test/lab/services.ts';
import { ask } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const heard = (name: string, fault: MirrorFault, variant = 1) =>
  judgeVariant(mirrored(scenarioNamed(name), fault), 'development', variant, false);

const beginning = (scene: Scene): void => {
  const { inside, outside, beganUs } = scene;
  for (let i = 0; i < 3; i += 1) {
    exchange(scene, { client: inside(20), server: outside(), port: 443, atUs: beganUs }, 500, 900);
  }
  for (let i = 0; i < 40; i += 1) {
    const atUs = beganUs + 1e6 + i * 200_000;
    ask(scene, { client: inside(3), server: outside(), port: 53, atUs }, 50, 120);
  }
};

test.each<MirrorFault>(['loses-5', 'loses-25'])(
  'a busy server over UDP is no scanner where some of its questions are lost: %s',
  async (fault) => {
    expect((await heard('rush-hour', fault)).incidents).toEqual([]);
  },
);

test.each([1, 2, 3])(
  'logins by key are no guesses where the word that lets them in is lost (variant %i)',
  async (variant) => {
    const scenario = mirrored({ ...scenarioNamed('rush-hour'), make: automation }, 'loses-25');
    expect((await judgeVariant(scenario, 'development', variant, false)).incidents).toEqual([]);
  },
);

/** `heard` indexes the captured packets of the control connection: SYN, SYN-ACK, ACK, request, its ACK, and response. */
const cameraHeardBy = async (...heard: readonly number[]) => {
  const make = (scene: Scene): void => {
    const { packets, inside, beganUs } = scene;
    camera(scene, beganUs);
    const all = packets.splice(0);
    const stream = all.filter(({ protocol }) => protocol === UDP);
    // The stream is sped up so much that mere earlier contact between the hosts does not excuse it.
    const hurried = stream.map((one, k) => ({ ...one, timeUs: stream[0]!.timeUs + 200 * k }));
    packets.push(...heard.map((at) => all[at]!), ...hurried);
    // This earlier lookup starts the sensor, because a stream that is already running at its start is excused anyway.
    ask(scene, { client: inside(3), server: inside(4), port: 53, atUs: beganUs - 60e6 }, 50, 120);
  };
  const scenario = { ...scenarioNamed('rush-hour'), make };
  return (await judgeVariant(scenario, 'development', 1, false)).incidents;
};

test.each([[[0, 3]], [[0, 1, 5]], [[2, 5]]])(
  'a camera is no flood where of its call only the packets %j are heard',
  async (heard) => expect(await cameraHeardBy(...heard)).toEqual([]),
);

test('a camera is one where only its own are heard: anybody can play a server', async () => {
  expect(await cameraHeardBy(1, 4, 5)).not.toEqual([]);
});

test('checks of health are no C2 where the end of some is lost', async () => {
  expect((await heard('lookalikes', 'loses-5')).incidents).toEqual([]);
});

test('a resolver is no scanner before it is certain that only the way out is heard', async () => {
  const scenario = mirrored({ ...scenarioNamed('rush-hour'), make: beginning }, 'out');
  expect((await judgeVariant(scenario, 'development', 1, false)).incidents).toEqual([]);
});

test('passwords that are guessed by SSH are found all the same', async () => {
  expect((await heard('ssh', 'loses-5')).rightS).toBeLessThan(60);
});

test('a call is no flood where each packet is heard twice', async () => {
  expect((await heard('coffee-break', 'twice')).incidents).toEqual([]);
});

test('a flood is found as soon where each packet is heard four times', async () => {
  const clean = await judgeVariant(scenarioNamed('udp-flood'), 'development', 1, false);
  expect(clean.rightS).toBeLessThan(1);
  expect((await heard('udp-flood', 'four-times')).rightS).toBeCloseTo(clean.rightS!, 1);
});
