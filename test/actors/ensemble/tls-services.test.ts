/** TLS also carries databases, message brokers and DNS, whose busy clients are no HTTP flood. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const client = address('93.184.7.7');
const [HANDSHAKE, DATA] = ['\x16\x03\x03', '\x17\x03\x03'];

/** Opens `count` connections within three seconds. Each has a handshake, and then `each` equal exchanges. */
const sessions =
  (port: number, count: number, each: number, firstPort = 40_000) =>
  (scene: Scene): void => {
    for (let k = 0; k < count; k += 1) {
      const ends = { client, server: scene.inside(2), port, clientPort: firstPort + k };
      const line = talk(scene, { ...ends, tripUs: 500, atUs: scene.beganUs + (3e6 * k) / count });
      line.open();
      line.say('client', 300, HANDSHAKE);
      line.say('server', 1_200, HANDSHAKE);
      for (let n = 0; n < each; n += 1) {
        line.say('client', 120, DATA);
        line.say('server', 90, DATA);
      }
      line.close('client');
    }
  };

test.each<[string, readonly string[], (scene: Scene) => void]>([
  ['a busy client of PostgreSQL', [], sessions(5432, 1, 3_000)],
  ['a pool of connections to Redis', [], sessions(6380, 30, 100)],
  ['the same at an unknown port', ['dos rate_limit'], sessions(7443, 30, 100)],
  ['an HTTPS flood from the port of PostgreSQL', ['dos rate_limit'], sessions(443, 1, 3_000, 5432)],
  ['a flood of handshakes at an MQTT broker', ['dos drop'], sessions(8883, 2_500, 0)],
  ['a flood of logins at PostgreSQL', ['dos rate_limit'], sessions(5432, 600, 3)],
])('%s leads to %j', async (_, expected, make) => {
  const views = { oneWay: false, v6: false };
  const scenario = { ...scenarioNamed('coffee-break'), views, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  const seen = incidents.map(({ threat, action }) => `${threat} ${action}`);
  expect(new Set(seen)).toEqual(new Set(expected));
});
