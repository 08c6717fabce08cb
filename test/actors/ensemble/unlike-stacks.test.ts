/** Floods whose senders complete connections but behave unlike any real TCP stack, compared with real clients. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');
const { syn, fin } = TCP_FLAG;

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

/** Takes packets out of the scene, as if nobody had sent them. */
const without = (scene: Scene, isLost: (packet: Scene['packets'][number]) => boolean): void => {
  const kept = scene.packets.filter((packet) => !isLost(packet));
  scene.packets.length = 0;
  scene.packets.push(...kept);
};

/** Thirty clients, each of which sends ten segments a second for seven seconds. */
const pushing = (isAcknowledged: boolean) => (scene: Scene) => {
  const server = scene.inside(20);
  for (let i = 0; i < 30; i += 1) {
    const line = talk(scene, {
      ...{ client: scene.outside(), server, port: 80, tripUs: 9_000 },
      atUs: scene.beganUs + i * 10_000,
    });
    line.open();
    for (let sent = 0; sent < 70; sent += 1) {
      line.say('client', 768, '\x9a\x01\x77\xe0');
      line.wait(90_000);
    }
  }
  if (isAcknowledged) return;
  without(scene, ({ fromPort, flags = 0 }) => fromPort === 80 && (flags & syn) === 0);
};

test('who goes on to push where nothing is acknowledged is a flood, and an upload is none', async () => {
  expect(await threatsOf(pushing(false))).toEqual(['ddos']);
  expect(await threatsOf(pushing(true))).toEqual([]);
});

/** A server answers ninety clients a second, each of them once, and closes their connections soon. */
const visiting = (isReal: boolean) => (scene: Scene) => {
  const server = scene.inside(20);
  for (let i = 0; i < 900; i += 1) {
    const line = talk(scene, {
      ...{ client: scene.outside(), server, port: 80, tripUs: 9_000 },
      atUs: scene.beganUs + i * 11_000,
    });
    line.open();
    line.say('client', 180, 'GET /a HTTP/1.1\r\n');
    line.say('server', 900, 'HTTP/1.1 200 OK\r\n');
    line.wait(2e5);
    line.close('server');
  }
  if (isReal) return;
  without(scene, ({ toPort, flags = 0 }) => toPort === 80 && (flags & fin) !== 0);
};

test('clients who never notice that they were hung up on do not exist', async () => {
  expect(await threatsOf(visiting(false))).toEqual(['ddos']);
  expect(await threatsOf(visiting(true))).toEqual([]);
});

/** 240 clients send `first`, and then `more` repeatedly with pauses, while the server waits for the end of the request. */
const dripping = (first: string, more: string) => (scene: Scene) => {
  const server = scene.inside(20);
  for (let i = 0; i < 240; i += 1) {
    const atUs = scene.beganUs + i * 50_000;
    const line = talk(scene, { client: scene.outside(), server, port: 8080, atUs });
    line.open();
    for (const text of [first, more, more]) {
      line.say('client', text.length, text);
      line.wait(8e6);
    }
  }
};

test('slow requests of many are a flood, and devices that only report are none', async () => {
  expect(await threatsOf(dripping('GET /a HTTP/1.1\r\nHost: a\r\n', 'X-a: 4021\r\n'))).toEqual([
    'ddos',
  ]);
  expect(await threatsOf(dripping('$GPGLL,4916.45,N\r\n', '$GPGLL,4917.02,N\r\n'))).toEqual([]);
});

/** The capture begins in the middle of 240 connections of 60 clients, each of which sends a line every nine seconds. */
const telling = (text: string) => (scene: Scene) => {
  const server = scene.inside(20);
  for (let i = 0; i < 60; i += 1) {
    const ends = { client: scene.outside(), server, port: 80, tripUs: 9_000 };
    for (let k = 0; k < 4; k += 1) {
      const atUs = scene.beganUs + i * 100_000 + k * 25_000;
      const line = talk(scene, { ...ends, atUs, clientPort: 30_000 + k });
      for (let n = 0; n < 5; n += 1) {
        line.say('client', text.length, text);
        line.wait(9e6);
      }
    }
  }
};

test('requests that never end are known by their headers, though nobody saw them begin', async () => {
  expect(await threatsOf(telling('X-a: 4021\r\n'))).toEqual(['ddos']);
  expect(await threatsOf(telling('$GPGLL,4916.45,N\r\n'))).toEqual([]);
});
