/** Floods of requests that the server does answer, but that are expensive for it and useless to the client. */
import { expect, test } from 'vitest';
import { lookUp } from '#test/lab/names.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

/** One client makes 90 TLS handshakes a second. After each it sends a request of `asked` bytes, or none if that is 0. */
const keys = (asked: number) => (scene: Scene) => {
  const ends = { client: scene.inside(30), server: scene.inside(20), port: 443, tripUs: 300 };
  for (let i = 0; i < 1_200; i += 1) {
    const line = talk(scene, { ...ends, clientPort: 20_000 + i, atUs: scene.beganUs + i * 11_000 });
    line.open();
    line.say('client', 230, '\x16\x03\x01\0\xe1\x01');
    line.say('server', 1_300, '\x16\x03\x03\0\x5a\x02');
    line.say('client', 126, '\x16\x03\x03\0\x46\x10');
    line.say('server', 51, '\x14\x03\x03\0\x01\x01');
    if (asked > 0) line.say('client', asked, '\x17\x03\x03\x02\0\0');
    line.close('client');
  }
};

test('who exchanges keys with a server and wants nothing is a flood, and a proxy is none', async () => {
  expect(await threatsOf(keys(0))).toEqual(['dos']);
  expect(await threatsOf(keys(700))).toEqual([]);
});

/** An external host sends twenty DNS ANY queries a second, and each response has `answerBytes` bytes. */
const everything = (answerBytes: number) => (scene: Scene) => {
  const ends = { client: scene.outside(), server: scene.inside(20), port: 53 };
  for (let i = 0; i < 500; i += 1) {
    lookUp(
      scene,
      { ...ends, atUs: scene.beganUs + i * 50_000 },
      'a.shop.example',
      255,
      answerBytes,
    );
  }
};

test('a name server that is made to send large answers to somebody else is found', async () => {
  expect(await threatsOf(everything(2_800))).toEqual(['dos']);
  expect(await threatsOf(everything(200))).toEqual([]);
});

/** Resolvers send a name server 600 queries a second, of which `lostShare` are for nonexistent names. */
const names = (lostShare: number) => (scene: Scene) => {
  const resolvers = Array.from({ length: 60 }, () => scene.outside());
  const server = scene.inside(20);
  for (let i = 0; i < 3_000; i += 1) {
    const isLost = (i % 10) / 10 < lostShare;
    const atUs = scene.beganUs + i * 1_600;
    const client = resolvers[i % resolvers.length]!;
    lookUp(scene, { client, server, port: 53, atUs }, `x${i}.shop.example`, 1, isLost ? 0 : 16);
  }
};

test('a name server that is asked for names that nobody has is under attack, a busy one is not', async () => {
  expect(await threatsOf(names(1))).toEqual(['ddos']);
  expect(await threatsOf(names(0.5))).toEqual([]);
});
