/** Rate limits let established connections pass, so only a drop stops a flood over them. These tests check which sources get one. */
import { expect, test } from 'vitest';
import type { Address } from '#test/lab/packet.ts';
import { scenarioNamed, make as staged } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { actionOf } from '../../../bench/detection/evaluation/incidents.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';
import { judgeVariant, stepsTo } from '../../../bench/detection/evaluation/variant.ts';
import { opened, waiting } from './web-clients.ts';

const [STRANGER, COLLEAGUE] = [address('93.184.7.7'), address('10.9.0.7')];
const SECRET = '\x17\x03\x03';

type Sizes = (k: number) => readonly [request: number, answer: number];
const SAME: Sizes = () => [120, 700];
const BLOCKS: Sizes = () => [120, 4_096 + 290];
const OVER_TLS = [SECRET, SECRET];
const IN_PLAIN = ['GET /disk.img HTTP/1.1', 'HTTP/1.1 206 Partial Content'];
const UPLOADS = ['PUT /disk.img HTTP/1.1', 'HTTP/1.1 204 No Content'];

/** Sends 1,000 requests a second for three seconds, `each` of them per connection. */
const asking =
  (client: Address, sizes: Sizes, each: number, idleS = 0, texts = IN_PLAIN) =>
  (scene: Scene): void => {
    for (let first = 0; first < 3_000; first += each) {
      const line = opened(scene, client, first / 1_000 - idleS, first);
      for (let k = first; k < first + each; k += 1) {
        line.wait(Math.max(0, scene.beganUs + k * 1_000 - line.nowUs()));
        line.say('client', sizes(k)[0], texts[0]);
        line.say('server', sizes(k)[1], texts[1]);
      }
      line.close('client');
    }
  };

/** 1,000 plain requests a second for three seconds, all of one size and with the same response. */
const lookingUp =
  (urlOf: (k: number) => string, headerOf = (_k: number) => '') =>
  (scene: Scene): void => {
    const line = opened(scene, STRANGER, 0, 0);
    for (let k = 0; k < 3_000; k += 1) {
      line.wait(Math.max(0, scene.beganUs + k * 1_000 - line.nowUs()));
      line.say('client', 120, `HEAD ${urlOf(10_000 + k)} HTTP/1.1\r\n${headerOf(10_000 + k)}`);
      line.say('server', 150, 'HTTP/1.1 200 OK');
    }
  };

/** Each object is fetched over a connection of its own, and twice, because the first response asks for a password. */
const challenged = (scene: Scene): void => {
  for (let k = 0; k < 3_000; k += 1) {
    const line = opened(scene, STRANGER, k / 1_000, k);
    line.say('client', 120, `GET /objects/${10_000 + k} HTTP/1.1`);
    line.say('server', 150, 'HTTP/1.1 401 Unauthorized');
    line.say('client', 300, `GET /objects/${10_000 + k} HTTP/1.1`);
    line.say('server', 700, 'HTTP/1.1 200 OK');
    line.close('client');
  }
};

/** 300 connections at once, which are first used after a pause. */
const pausing =
  (pauseS: number) =>
  (scene: Scene): void => {
    for (let k = 0; k < 300; k += 1) {
      const line = opened(scene, STRANGER, k / 10_000, k);
      line.wait(pauseS * 1e6);
      line.say('client', 300 + k, SECRET);
      line.say('server', 700, SECRET);
    }
  };

/** A downloader shares its bandwidth among 200 connections, so each has a full window most of the time. */
const throttled = (scene: Scene): void => {
  for (let k = 0; k < 200; k += 1) {
    const line = opened(scene, STRANGER, k / 20, k);
    line.say('client', 120, IN_PLAIN[0]);
    line.wait(7e6);
    line.say('server', 64_000, IN_PLAIN[1]);
    const acknowledgement = scene.packets.pop()!;
    const timeUs = acknowledgement.timeUs + 10e6;
    scene.packets.push({ ...acknowledgement, window: 0 }, { ...acknowledgement, timeUs });
  }
};

/** Somebody else behind the address has read pages before. */
const besideReader =
  (attack: (scene: Scene) => void) =>
  (scene: Scene): void => {
    const line = opened(scene, STRANGER, -20, 9_000);
    for (let k = 0; k < 16; k += 1) {
      line.say('client', 400, SECRET);
      line.say('server', Math.round(1_100 * 1.4 ** k), SECRET);
    }
    line.close('client');
    attack(scene);
  };

/** Keeps only the client's side of the attack, which is all that a spoofing sender can produce. */
const forged =
  (attack: (scene: Scene) => void) =>
  (scene: Scene): void => {
    attack(scene);
    const sent = scene.packets.filter(({ from }) => from === STRANGER);
    scene.packets.splice(0, scene.packets.length, ...sent);
  };

/** Every `nth` segment with the attacker's payload is captured `times` times. */
const captured =
  (nth: number, times: number, attack: (scene: Scene) => void) =>
  (scene: Scene): void => {
    attack(scene);
    let count = 0;
    const all = scene.packets.splice(0).flatMap((one) => {
      if (one.from !== STRANGER || !one.payload) return [one];
      count += 1;
      return Array.from({ length: count % nth === 0 ? times : 1 }, (_, serial) => ({
        ...one,
        serial,
      }));
    });
    for (const one of all) scene.packets.push(one);
  };

/** The address belongs to a partner who makes 25 connections a second, for longer than the attack lasts. */
const besidePartner =
  (attack: (scene: Scene) => void) =>
  (scene: Scene): void => {
    attack(scene);
    for (let k = 0; k < 25 * 130; k += 1) {
      const line = opened(scene, STRANGER, k / 25 - 70, 1_000 + k);
      line.say('client', 300 + (k % 7), SECRET);
      line.say('server', 90, SECRET);
      line.close('client');
    }
  };

/** The same address has sent identical health checks to the server before. */
const afterChecks =
  (work: (scene: Scene) => void) =>
  (scene: Scene): void => {
    for (let k = 0; k < 2_400; k += 1) {
      const line = opened(scene, STRANGER, k / 4 - 600, 3_000 + k);
      line.say('client', 80, SECRET);
      line.say('server', 200, SECRET);
      line.close('client');
    }
    work(scene);
  };

test.each<[string, string, (scene: Scene) => void]>([
  ['the same request again and again', 'drop', asking(STRANGER, SAME, 500)],
  ['the same, each over a connection of its own', 'drop', asking(STRANGER, SAME, 1)],
  [
    'the same, over connections that were made long before',
    'drop',
    asking(STRANGER, SAME, 500, 30),
  ],
  [
    'the same, with signatures that differ in length',
    'drop',
    asking(STRANGER, (k) => [120, 700 + (k % 3)], 1, 0, OVER_TLS),
  ],
  ['200 requests that never end', 'drop', waiting(STRANGER, 200)],
  [
    'a partner whose answers differ',
    'rate_limit',
    asking(STRANGER, (k) => [120, 300 + (k % 7)], 500),
  ],
  ['a partner who brings events', 'rate_limit', asking(STRANGER, (k) => [300 + (k % 7), 90], 500)],
  [
    'the same in batches of several segments',
    'rate_limit',
    asking(STRANGER, (k) => [3_000 + (k % 7), 90], 500),
  ],
  ['a flood of one such batch', 'drop', asking(STRANGER, () => [3_000, 90], 500)],
  [
    'the same, of which the sensor misses segments',
    'drop',
    captured(
      30,
      0,
      asking(STRANGER, () => [3_000, 90], 500),
    ),
  ],
  [
    'a flood whose requests are retransmitted',
    'drop',
    captured(10, 2, asking(STRANGER, SAME, 500)),
  ],
  [
    'small events after many checks',
    'rate_limit',
    afterChecks(asking(STRANGER, (k) => [300 + (k % 7), 90], 500)),
  ],
  [
    'a file that is read in blocks',
    'rate_limit',
    asking(STRANGER, (k) => (k % 500 === 0 ? [517, 3_000] : BLOCKS(k)), 500),
  ],
  ['the same, a connection for each', 'rate_limit', asking(STRANGER, BLOCKS, 1)],
  [
    'a flood of TLS handshakes of the size of a block',
    'drop',
    asking(STRANGER, () => [517, 4_500], 1, 0, OVER_TLS),
  ],
  ['a flood for a page larger than a block', 'drop', asking(STRANGER, () => [120, 5_500], 500)],
  ['lookups of different objects', 'rate_limit', lookingUp((k) => `/objects/${k}`)],
  ['the same by a key in the query', 'rate_limit', lookingUp((k) => `/objects?${k}`)],
  [
    'the same over TLS, which shows only sizes',
    'rate_limit',
    asking(STRANGER, SAME, 500, 0, OVER_TLS),
  ],
  ['lookups of different objects that each take two requests', 'rate_limit', challenged],
  ['lookups of one object', 'drop', lookingUp(() => '/objects?1')],
  [
    'different ranges of one object',
    'rate_limit',
    lookingUp(
      () => '/object',
      (k) => `Range: bytes=${k}0-${k}9\r\n`,
    ),
  ],
  ['uploads of equal chunks', 'rate_limit', asking(STRANGER, () => [3_000, 90], 500, 0, UPLOADS)],
  ['the same, over a connection each', 'rate_limit', asking(STRANGER, SAME, 1, 0, UPLOADS)],
  ['connections that are used after two seconds', 'rate_limit', pausing(2)],
  ['connections that stay unused for long', 'drop', pausing(20)],
  ['calls through a relay', 'rate_limit', asking(STRANGER, () => [210, 210], 500)],
  ['a test of load by a colleague', 'rate_limit', asking(COLLEAGUE, SAME, 500)],
  ['a flood from behind a NAT', 'rate_limit', besideReader(asking(STRANGER, SAME, 500))],
  ['a flood that is forged', 'rate_limit', forged(asking(STRANGER, SAME, 500))],
  ['the same, connection by connection', 'rate_limit', forged(asking(STRANGER, SAME, 1))],
  [
    '160 requests forged in the name of a partner',
    'rate_limit',
    besidePartner(forged(waiting(STRANGER, 160))),
  ],
  ['200 downloads that are throttled', 'rate_limit', throttled],
  ['100 requests that never end', 'rate_limit', waiting(STRANGER, 100)],
  ['200 of them from behind a NAT', 'rate_limit', besideReader(waiting(STRANGER, 200))],
  ['200 of them of a colleague', 'rate_limit', waiting(COLLEAGUE, 200)],
])('%s: %s', async (_, action, make) => {
  const views = { oneWay: false, v6: false };
  const scenario = { ...scenarioNamed('coffee-break'), views, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  expect(new Set(incidents.map((one) => one.action))).toEqual(new Set([action]));
});

test('a flood that closes its connections unused is dropped without that wait', async () => {
  const make = (scene: Scene): void => {
    for (let k = 0; k < 5_000; k += 1) opened(scene, STRANGER, k / 1_000, k).close('client');
  };
  const scenario = { ...scenarioNamed('coffee-break'), views: { oneWay: false, v6: false }, make };
  const { told } = await judgeVariant(scenario, 'development', 1, false);
  const drop = told.find(({ id, payload }) => actionOf(id, payload) === 'drop')!;
  expect(drop.readUs / 1_000 - drop.payload.first_seen_ms).toBeLessThan(2_000);
});

test.each([
  ['over TLS', asking(STRANGER, SAME, 500, 0, OVER_TLS)],
  ['with a changing query', lookingUp((k) => `/objects?${k}`)],
])('a flood %s is dropped if the operator lets equal sizes count', async (_, make) => {
  const scenario = { ...scenarioNamed('coffee-break'), make };
  const steps = stepsTo(scenario, staged(scenario, 'development', 1).packets);
  const features = { windows: { repeatsBySize: true } };
  const { incidents } = await judge(steps, { ml: false, features });
  expect(incidents.map(({ action }) => action)).toContain('drop');
});
