/** A load balancer sends the requests of all visitors, and a connection may last for days. Neither is an attack by itself. */

import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';
import { refusedLogins } from './forwarded-logins.ts';

const OFFICE = scenarioNamed('coffee-break');
const { syn, ack, rst } = TCP_FLAG;

const answersTo = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, true);
  return incidents.map(({ threat, action }) => `${threat}: ${action}`);
};

test('a balancer whose visitors mistype twenty passwords a minute guesses none', async () => {
  expect(await answersTo((scene) => refusedLogins(scene, scene.inside(5), 1 / 3))).toEqual([]);
});

test('guesses through a balancer are reported, and the balancer is not dropped', async () => {
  const answers = await answersTo((scene) => refusedLogins(scene, scene.inside(5), 5));
  expect(answers).toEqual(['brute_force: rate_limit']);
});

test('a stranger gains nothing by saying that he passes requests on', async () => {
  const answers = await answersTo((scene) => refusedLogins(scene, scene.outside(), 1 / 3));
  expect(answers).toEqual(['brute_force: rate_limit']);
});

test('devices that keep their lines to a broker alive deny it nothing', async () => {
  const answers = await answersTo((scene) => {
    for (let device = 0; device < 60; device += 1) {
      const ends = { client: scene.outside(), server: scene.inside(9), port: 1883 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + device * 1e6 });
      line.open();
      line.say('client', 90);
      line.say('server', 4);
      for (let ping = 0; ping < 20; ping += 1) {
        line.wait(scene.rng.pick([30e6, 60e6]));
        line.say('client', scene.rng.pick([2, 120]));
        line.say('server', 2);
      }
    }
  });
  expect(answers).toEqual([]);
});

/** Two hundred clients were connected before the recording began; then their server is away, and all try again and again. */
const restart = (pauseUs: number, wereConnected: boolean) => (scene: Scene) => {
  const { rng, beganUs, packets } = scene;
  const server = scene.inside(9);
  const goneUs = beganUs + 600e6;
  for (let i = 0; i < 200; i += 1) {
    const client = scene.outside();
    const line = talk(scene, { client, server, port: 443, atUs: beganUs + i * 100_000 });
    while (wereConnected && line.nowUs() < goneUs) {
      line.say('server', 24);
      line.say('client', 28);
      line.wait(pauseUs);
    }
    for (const afterS of [1, 2, 3]) {
      const timeUs = Math.round(goneUs + (afterS + rng.unit()) * 1e6);
      const [port, bare] = [rng.between(33_000, 60_000), { protocol: TCP, payload: 0 }];
      const there = { from: client, to: server, fromPort: port, toPort: 443, flags: syn };
      const back = { from: server, to: client, fromPort: 443, toPort: port, flags: rst | ack };
      packets.push({ ...bare, ...there, timeUs }, { ...bare, ...back, timeUs: timeUs + 200 });
    }
  }
};

test('clients of long connections who come back to a restarted server are no flood, and as many strangers are', async () => {
  expect(await answersTo(restart(30e6, true))).toEqual([]);
  // This pause is longer than the sensor remembers an idle connection.
  expect(await answersTo(restart(200e6, true))).toEqual([]);
  expect(await answersTo(restart(30e6, false))).toEqual(['ddos: rate_limit']);
});

/** A few pages a second, each on a connection of its own, and after two minutes many more for `rushS`. */
const sale =
  (header: string, ttls: readonly [number, ...number[]], perSecond = 400, rushS = 10) =>
  (scene: Scene) => {
    const { rng, beganUs, packets } = scene;
    const ends = { client: scene.inside(5), server: scene.inside(9), port: 8080, tripUs: 400 };
    for (
      let atUs = 0;
      atUs < (120 + rushS) * 1e6;
      atUs += atUs < 120e6 ? 500_000 : 1e6 / perSecond
    ) {
      const from = packets.length;
      const line = talk(scene, { ...ends, atUs: beganUs + atUs });
      line.open();
      line.say('client', rng.between(300, 400), `GET /seats HTTP/1.1\r\nHost: a\r\n${header}\r\n`);
      line.wait(rng.between(2_000, 9_000));
      line.say('server', rng.between(11_000, 12_000), 'HTTP/1.1 200 OK\r\n\r\n');
      line.close('server');
      const ttl = rng.pick(ttls);
      packets.push(...packets.splice(from).map((packet) => ({ ...packet, ttl })));
    }
  };

test('a flood that one machine is dropped for costs an address of several a rate limit', async () => {
  expect(await answersTo(sale('', [64]))).toEqual(['dos: drop']);
  expect(await answersTo(sale('', [64, 128]))).toEqual(['dos: rate_limit']);
});

test('a rush that no rule reports is no reason for a drop, and costs a balancer nothing', async () => {
  expect(await answersTo(sale('', [64], 20))).toEqual([]);
  expect(await answersTo(sale('', [64], 150))).toEqual(['dos: rate_limit']);
  expect(await answersTo(sale('X-Forwarded-For: 203.0.113.7\r\n', [64], 80))).toEqual([]);
});

test('nobody is dropped for a second of a rush', async () => {
  expect(await answersTo(sale('', [64], 40, 1))).not.toContain('dos: drop');
});

/** For twenty seconds one public address fetches images, ten per connection. The machines behind it run `systems` operating systems. */
const pictures = (perSecond: number, systems: 1 | 2) => (scene: Scene) => {
  const [client, server] = [scene.outside(), scene.inside(9)];
  for (let i = 0; i < 2 * perSecond; i += 1) {
    const first = scene.packets.length;
    const atUs = scene.beganUs + (i * 10e6) / perSecond;
    const line = talk(scene, { client, server, port: 80, atUs, tripUs: 4_000 });
    line.open();
    for (let k = 0; k < 10; k += 1) {
      line.say('client', 300, `GET /${scene.rng.between(1, 500)}.png HTTP/1.1\r\n`);
      line.say('server', 1_000, 'HTTP/1.1 200 OK\r\nContent-Type: image/png\r\n');
    }
    line.close('client');
    const ttl = i % systems === 0 ? 55 : 119;
    const own = scene.packets.splice(first);
    scene.packets.push(...own.map((one) => (one.from === client ? { ...one, ttl } : one)));
  }
};

test('an office behind one public address may ask for as much as a proxy, and no more', async () => {
  expect(await answersTo(pictures(120, 2))).toEqual([]);
  expect((await answersTo(pictures(120, 1))).join()).toMatch(/^dos/);
  expect(await answersTo(pictures(450, 2))).toEqual(['dos: rate_limit']);
});

/** Five logins a second to a database are refused. Before that the client got `readBytes` in one session. */
const rotated =
  (readBytes: number, isInside = true) =>
  (scene: Scene) => {
    const client = isInside ? scene.inside(5) : scene.outside();
    for (let i = 0; i <= 200; i += 1) {
      const atUs = scene.beganUs + i * 200_000;
      const line = talk(scene, { client, server: scene.inside(9), port: 3306, atUs, tripUs: 400 });
      line.open();
      line.say('server', 78, '\x4a\0\0\0\x0a');
      line.say('client', 180, '\x55\0\0\x01');
      if (i > 0) line.say('server', 80, '\x48\0\0\x02\xff\x15\x04#28000Access');
      else line.say('server', readBytes, '\x07\0\0\x02\0');
      line.close('client');
    }
  };

test('an application whose database password was changed guesses none', async () => {
  expect(await answersTo(rotated(3_000))).toEqual([]);
  expect(await answersTo(rotated(80))).toEqual(['brute_force: rate_limit']);
  expect(await answersTo(rotated(3_000, false))).toEqual(['brute_force: drop']);
});
