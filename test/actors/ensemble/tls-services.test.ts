/** TLS also carries databases, message brokers and DNS, whose busy clients are no HTTP flood. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const client = address('93.184.7.7');
const [HANDSHAKE, DATA] = ['\x16\x03\x03', '\x17\x03\x03'];
const HELLO = '\x16\x03\x01\x01\x27\x01';

/** Opens `count` connections within three seconds. Each has a handshake, and then `each` equal exchanges. */
const sessions =
  (port: number, count: number, each: number, firstPort = 40_000, startsPlain = false) =>
  (scene: Scene): void => {
    for (let k = 0; k < count; k += 1) {
      const ends = { client, server: scene.inside(2), port, clientPort: firstPort + k };
      const line = talk(scene, { ...ends, tripUs: 500, atUs: scene.beganUs + (3e6 * k) / count });
      line.open();
      if (startsPlain) {
        line.say('client', 8, '\0\0\0\x08\x04\xd2\x16\x2f');
        line.say('server', 1, 'S');
      }
      line.say('client', 300, HANDSHAKE);
      line.say('server', 1_200, HANDSHAKE);
      for (let n = 0; n < each; n += 1) {
        line.say('client', 120, DATA);
        line.say('server', 90, DATA);
      }
      line.close('client');
    }
  };

type Ending = (line: Talk) => void;
const byClient: Ending = (line) => line.close('client');
const byServer: Ending = (line) => line.close('server');
const afterQuit: Ending = (line) => {
  line.say('client', 27, DATA);
  line.close('server');
};

/** One short session after another, whose requests have one of `lengths` sizes. Session tickets vary the responses by up to `ticketBytes`. */
const logins =
  (port: number, end: Ending, ticketBytes = 0, lengths = 7) =>
  (scene: Scene): void => {
    for (let k = 0; k < 110; k += 1) {
      const ends = { client, server: scene.inside(2), port, clientPort: 40_000 + k };
      const line = talk(scene, { ...ends, tripUs: 40_000, atUs: scene.beganUs + 2e5 * k });
      line.open();
      line.say('client', 300, HELLO);
      line.say('server', 1_200, HANDSHAKE);
      line.say('client', 120 + (k % lengths), DATA);
      line.say('server', 90 + (k % 2) * ticketBytes, DATA);
      end(line);
    }
  };

test.each<[string, readonly string[], (scene: Scene) => void]>([
  ['a busy client of PostgreSQL', [], sessions(5432, 1, 3_000)],
  ['a pool of connections to Redis', [], sessions(6380, 30, 100)],
  ['a pool of 130 connections to PostgreSQL that fills at once', [], sessions(5432, 130, 8)],
  ['consumers that poll Kafka', [], sessions(9093, 8, 150)],
  ['calls through a TURN relay', [], sessions(5349, 30, 100)],
  ['lookups in a directory', [], sessions(636, 8, 150)],
  ['lookups in a global catalog', [], sessions(3269, 8, 150)],
  ['a pool at an unknown port', ['dos rate_limit'], sessions(7443, 30, 100)],
  ['an HTTPS flood from the port of PostgreSQL', ['dos rate_limit'], sessions(443, 1, 3_000, 5432)],
  ['a flood of handshakes at an MQTT broker', ['dos drop'], sessions(8883, 2_500, 0)],
  ['a flood of logins at PostgreSQL', ['dos rate_limit'], sessions(5432, 600, 3)],
  ['the same after asking for TLS', ['dos rate_limit'], sessions(5432, 600, 3, 40_000, true)],
  ['one write to PostgreSQL in each connection', [], logins(5432, byClient)],
  ['one write to MySQL, which closes when it is told to', [], logins(3306, afterQuit)],
  ['guesses that an MQTT broker refuses', ['brute_force rate_limit'], logins(8883, byServer, 32)],
  ['one write to Redis in each connection', [], logins(6380, byClient)],
  ['guesses at a server that stays connected', ['brute_force rate_limit'], logins(7443, byClient)],
  ['three kinds of requests at that server', [], logins(7443, byClient, 0, 3)],
  ['guesses in Base64 at a mail server', ['brute_force rate_limit'], logins(587, afterQuit, 0, 3)],
  ['a mail program with an outdated password', [], logins(587, afterQuit, 0, 1)],
])('%s leads to %j', async (_, expected, make) => {
  const views = { oneWay: false, v6: false };
  const scenario = { ...scenarioNamed('coffee-break'), views, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  const seen = incidents.map(({ threat, action }) => `${threat} ${action}`);
  expect(new Set(seen)).toEqual(new Set(expected));
});
