/** A partner's batch raises a quiet server's traffic as much as a flood does. Only whether the server copes tells them apart. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const [STRANGER, VISITOR] = [address('93.184.7.7'), address('45.1.2.3')];
const VISITS = 135;

const actionsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const scenario = { ...scenarioNamed('coffee-break'), views: { oneWay: false, v6: false }, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return incidents.map(({ action }) => action);
};

type Service = { readonly waitMs: number; readonly bytes: number };

/** After a time with three visits a second, a stranger looks up 100 different objects a second, each over a connection of its own. */
const batch =
  ({ waitMs, bytes }: Service) =>
  (scene: Scene): void => {
    for (let k = -VISITS; k < 1_200; k += 1) {
      const isQuiet = k < 0;
      const line = talk(scene, {
        ...{ client: isQuiet ? VISITOR : STRANGER, clientPort: 20_000 + k },
        ...{ server: scene.inside(2), port: 80, tripUs: 500, segmentBytes: 40_000 },
        atUs: scene.beganUs + k * (isQuiet ? 1e6 / 3 : 1e4),
      });
      line.open();
      line.say('client', 120, `GET /?id=${10_000 + k} HTTP/1.1\r\n`);
      line.wait(1_000 * (isQuiet ? 5 : waitMs));
      line.say('server', isQuiet ? 700 : bytes, 'HTTP/1.1 200 OK\r\n');
      line.close('client');
    }
  };

test.each<[string, string, Service]>([
  ['takes 50 ms', 'rate_limit', { waitMs: 50, bytes: 700 }],
  ['takes 300 ms', 'drop', { waitMs: 300, bytes: 700 }],
  ['no longer answers', 'drop', { waitMs: 5, bytes: 0 }],
  ['has to send large files', 'drop', { waitMs: 5, bytes: 80_000 }],
])('the only busy client of a server that %s: %s', async (_, action, service) => {
  expect(await actionsOf(batch(service))).toEqual([action]);
});

const PLAIN = ['GET /health HTTP/1.1\r\n', 'HTTP/1.1 200 OK\r\n'];
const TLS = ['\x16\x03\x03', '\x16\x03\x03'];

/** A stranger makes the same connection 500 times a second. */
const polling =
  (texts: readonly string[], waitMs: number) =>
  (scene: Scene): void => {
    for (let k = 0; k < 3_500; k += 1) {
      const ends = { client: STRANGER, clientPort: 20_000 + k, server: scene.inside(2), port: 443 };
      const line = talk(scene, { ...ends, tripUs: 500, atUs: scene.beganUs + k * 2_000 });
      line.open();
      line.say('client', 120, texts[0]);
      line.wait(1_000 * waitMs);
      line.say('server', 700, texts[1]);
      line.close('client');
    }
  };

test.each<[string, string, (scene: Scene) => void]>([
  ['one request that is answered promptly', 'rate_limit', polling(PLAIN, 20)],
  ['a TLS handshake that is answered promptly', 'rate_limit', polling(TLS, 20)],
  ['a TLS handshake that has to queue', 'drop', polling(TLS, 300)],
])('a client that keeps repeating %s: %s', async (_, action, make) => {
  expect(await actionsOf(make)).toEqual([action]);
});
