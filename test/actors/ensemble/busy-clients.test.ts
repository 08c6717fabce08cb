/** Hosts that have hundreds of requests in flight at any moment, such as a recursive resolver. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';

/** It asks `perSecond` name servers all over the Internet, which answer with `answerBytes`. */
const resolving = (perSecond: number, lastsS: number, answerBytes: number) => (scene: Scene) => {
  const { rng, beganUs } = scene;
  const servers = Array.from({ length: 3_000 }, scene.outside);
  for (let atUs = beganUs; atUs < beganUs + lastsS * 1e6; atUs += rng.gapUs(perSecond)) {
    const ends = { client: scene.inside(3), server: servers[rng.between(0, 2_999)]!, port: 53 };
    ask(scene, { ...ends, atUs, tripUs: rng.around(50_000, 0.7) }, 50, answerBytes);
  }
};

test('a resolver whose queries are still on their way is no scanner', async () => {
  expect(await threatsOf(resolving(1_000, 2, 300))).toEqual([]);
});

test('nor is a host that connects to a hundred distant servers at once', async () => {
  const make = (scene: Scene): void => {
    for (let k = 0; k < 100; k += 1) {
      const ends = { client: scene.inside(3), server: scene.outside(), port: 22 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + k * 200, tripUs: 180_000 });
      line.open();
      line.say('server', 41, 'SSH-2.0-');
    }
  };
  expect(await threatsOf(make)).toEqual([]);
});

test('a burst of probes that stay unanswered is a scan, also if its sender is silent afterwards', async () => {
  const make = (scene: Scene): void => {
    resolving(2_000, 0.03, 0)(scene);
    // Other traffic moves the clock, in steps that close each second just after it has ended.
    for (let k = 0; k < 300; k += 1) {
      const ends = { client: scene.inside(4), server: scene.inside(5), port: 123 };
      ask(scene, { ...ends, atUs: scene.beganUs + k * 10_000 }, 48, 48);
    }
  };
  const atEndOfSecond = (scene: Scene): void =>
    make({ ...scene, beganUs: Math.ceil(scene.beganUs / 1e6) * 1e6 - 35_000 });
  expect(await threatsOf(atEndOfSecond)).toEqual(['port_scan']);
});

test('answers are not taken for a reflection when the table of conversations is full', async () => {
  expect(await threatsOf(resolving(4_000, 25, 300))).toEqual([]);
});

test('a service that reconnects to its dead back ends five times a second is no scanner', async () => {
  const make = (scene: Scene): void => {
    for (let k = 0; k < 600; k += 1) {
      const ends = { from: scene.inside(3), to: scene.inside(10 + (k % 50)), toPort: 9_042 };
      const attempt = { protocol: TCP, flags: TCP_FLAG.syn, fromPort: 40_000 + k };
      scene.packets.push({ ...ends, ...attempt, timeUs: scene.beganUs + k * 4_000 });
    }
  };
  expect(await threatsOf(make)).toEqual([]);
});
