/** A sensor sees nothing while its mirror port is down or its machine is suspended. A clock that is set forward looks the same. */
import { expect, test } from 'vitest';
import { UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const judged = (make: (scene: Scene) => void) =>
  judgeVariant({ ...scenarioNamed('coffee-break'), make }, 'development', 1, false);

const threatsOf = async (make: (scene: Scene) => void): Promise<string[]> =>
  (await judged(make)).incidents.map(({ threat }) => threat);

/** Three seconds of RTP from `fromS` on. */
const video = ({ inside, beganUs, packets }: Scene, fromS: number, fromPort = 6_970): void => {
  const ends = { from: inside(13), to: inside(12), fromPort, toPort: 50_000, protocol: UDP };
  for (let n = 0; n < 2_100; n += 1) {
    const text = `\x80\x60${String.fromCharCode(n >> 8, n & 255)}timessrc`;
    packets.push({ ...ends, timeUs: beganUs + fromS * 1e6 + n * 1_428, payload: 1_316, text });
  }
};

test.each([
  ['the same stream is no flood', 6_970, false, []],
  ['another stream is one', 6_972, false, ['dos']],
  ['a stream that had paused by itself is one', 6_970, true, ['dos']],
])('after five minutes %s', async (_, fromPort, isWatched, threats) => {
  const make = (scene: Scene): void => {
    const ends = { client: scene.inside(2), server: scene.inside(3), port: 53 };
    video(scene, 0);
    for (let atS = 10; isWatched && atS < 200; atS += 10) {
      ask(scene, { ...ends, atUs: scene.beganUs + atS * 1e6 }, 40, 120);
    }
    video(scene, 300, fromPort);
  };
  expect(await threatsOf(make)).toEqual(threats);
});

/** Clients that each repeat one request over TLS ten times a second. */
const polling = (scene: Scene, clients: number, fromS: number, untilS: number): void => {
  const { rng, beganUs } = scene;
  const site = { server: scene.inside(3), port: 443, tripUs: 2_000 };
  for (let k = 0; k < clients; k += 1) {
    const atUs = beganUs + fromS * 1e6 + rng.between(0, 1e5);
    const line = talk(scene, { ...site, client: scene.outside(), atUs });
    line.open();
    while (line.nowUs() < beganUs + untilS * 1e6) {
      line.say('client', 200, '\x17\x03\x03');
      line.say('server', 900, '\x17\x03\x03');
      line.wait(100_000);
    }
  }
};

test.each([
  [20, []],
  [80, ['ddos']],
])('a server that 20 clients polled before a silence has %i after it', async (clients, threats) => {
  const make = (scene: Scene): void => {
    polling(scene, 20, 0, 40);
    polling(scene, clients, 640, 660);
  };
  expect(await threatsOf(make)).toEqual(threats);
});
