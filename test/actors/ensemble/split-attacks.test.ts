/** One client that attacks several servers at once, and clients that use several for a good reason. */
import { describe, expect, test } from 'vitest';
import { incidentsOf, threatsOf } from '#test/kit/traffic/staged.ts';
import { type Scenario, scenarioNamed, seedOf } from '#test/lab/scenarios.ts';
import { address, newScene, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const STRANGER = '45.1.2.3';
const SERVERS = ['81.20.1.5', '81.20.1.6', '81.20.1.7'].map(address);
const PACKETS_EACH = 25_000;

/** The same attack of the lab on each server. */
const onAll = (name: string, variant: number) => (scene: Scene) => {
  for (const [k, server] of SERVERS.entries()) {
    const own = newScene(seedOf('development', name, variant), { oneWay: false, v6: false });
    const ends = { inside: () => server, outside: () => address(STRANGER) };
    scenarioNamed(name).make({ ...own, ...ends, beganUs: scene.beganUs + 137 * k });
    scene.packets.push(...own.packets.sort((a, b) => a.timeUs - b.timeUs).slice(0, PACKETS_EACH));
  }
};

/** One URL, `perSecond` times at each server, which answers at once. */
const polls =
  (client: string, perSecond: number, perConnection = 100) =>
  (scene: Scene) => {
    for (const server of SERVERS) {
      for (let i = 0; i < 12 * perSecond; i += perConnection) {
        const atUs = scene.beganUs + (1e6 * i) / perSecond;
        const line = talk(scene, { client: address(client), server, port: 80, atUs, tripUs: 400 });
        line.open();
        for (let k = 0; k < perConnection; k += 1) {
          line.wait(Math.max(0, atUs + (1e6 * k) / perSecond - line.nowUs()));
          const request = 'GET /api/items HTTP/1.1\r\nHost: shop.example\r\n\r\n';
          line.say('client', request.length, request);
          line.say('server', 700, 'HTTP/1.1 200 OK');
        }
        line.close('client');
      }
    }
  };

const outcomesOf = async (make: Scenario['make'], toldBy?: Scenario['toldBy']) =>
  (await incidentsOf(make, toldBy)).map(({ threat, source, action }) => [threat, source, action]);

describe('at three servers', () => {
  test.each([
    ['slow-headers', 'dos', 'drop'],
    ['silent-connections', 'dos', 'drop'],
    ['name-flood', 'dos', 'none'],
    ['web-scan', 'port_scan', 'rate_limit'],
  ])('%s is reported as %s, with the action %s', async (name, threat, action) => {
    expect(await outcomesOf(onAll(name, 1))).toContainEqual([threat, STRANGER, action]);
  });

  test.each([
    [40, []],
    [400, [['dos', STRANGER, 'none']]],
    [700, [['dos', STRANGER, 'drop']]],
  ])('%i requests a second each are judged as at one', async (perSecond, outcomes) => {
    expect(await outcomesOf(polls(STRANGER, perSecond))).toEqual(outcomes);
  });

  test("a flood is reported from a router's flows", async () => {
    expect(await threatsOf(polls(STRANGER, 100, 1), 'router')).toEqual(['dos']);
  });

  test('the model is the second engine for a flood that it recognises', async () => {
    const scenario = { ...scenarioNamed('coffee-break'), make: onAll('http-flood', 5) };
    const { incidents } = await judgeVariant(scenario, 'development', 1, true);
    expect(incidents).toMatchObject([{ source: STRANGER, action: 'drop' }]);
  });

  test.each(['10.0.0.9', '81.20.7.9'])("the site's load balancer %s is no flood", async (own) => {
    expect(await outcomesOf(polls(own, 150))).toEqual([]);
  });
});

test('a crawler that misses the same three files on thirty servers is no scan', async () => {
  const threats = await threatsOf((scene) => {
    const client = scene.outside();
    for (let i = 0; i < 90; i += 1) {
      const atUs = scene.beganUs + i * 200_000;
      const line = talk(scene, { client, server: scene.inside(2 + (i % 30)), port: 80, atUs });
      const file = ['robots.txt', 'ads.txt', 'sitemap.xml'][Math.floor(i / 30)];
      line.open();
      line.say('client', 200, `GET /${file} HTTP/1.1\r\n`);
      line.say('server', 300, 'HTTP/1.1 404 Not Found');
      line.close('client');
    }
  });
  expect(threats).toEqual([]);
});

test.each(['closes', 'is silent'])(
  'a partner is not dropped when one of its two servers %s',
  async (fault) => {
    const outcomes = await outcomesOf((scene) => {
      const request = 'GET /api/items HTTP/1.1\r\nHost: shop.example\r\n\r\n';
      for (let i = 0; i < 27_000; i += 1) {
        const ends = { client: address(STRANGER), server: SERVERS[i % 2]!, clientPort: 20_000 + i };
        const line = talk(scene, {
          ...ends,
          port: 80,
          atUs: scene.beganUs + i * 1_100,
          tripUs: 2_000,
        });
        const isDown = i > 11_000 && i % 2 === 0;
        line.open();
        if (isDown && fault === 'is silent') {
          scene.packets.length -= 2;
          continue;
        }
        line.say('client', request.length, request);
        if (!isDown) line.say('server', 700, 'HTTP/1.1 200 OK');
        line.close(isDown ? 'server' : 'client');
      }
    });
    expect(outcomes).toContainEqual(['dos', STRANGER, 'none']);
    expect(outcomes.flat()).not.toContain('drop');
  },
);

test('a client that fills a pool for each node of a database is not dropped', async () => {
  const outcomes = await outcomesOf((scene) => {
    for (let i = 0; i < 600; i += 1) {
      const ends = { client: address(STRANGER), server: SERVERS[i % 3]!, clientPort: 40_000 + i };
      const line = talk(scene, { ...ends, port: 6_379, atUs: scene.beganUs + i * 7_000 });
      line.open();
      line.wait(25e6);
      line.say('client', 90);
      line.say('server', 300);
    }
  });
  expect(outcomes).toEqual([['dos', STRANGER, 'none']]);
});
