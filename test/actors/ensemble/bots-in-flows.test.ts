/** HTTP floods of many clients in flow records and logs, and the crowds that look like them. Traffic and labels are generated. */
import { describe, expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { visitors } from '#test/lab/busy-server.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

const BOTS = {
  ...{ clients: 30, perSecond: 10, fromS: 60, visits: 3, port: 443, perConnection: 1 },
  ...{ isInternal: false, areAnswersVaried: false, areUrlsVaried: false, status: 200, bytes: 900 },
};
const UNTIL_S = 75;

const crowd = (changes: Partial<typeof BOTS>) => (scene: Scene) => {
  const { rng, beganUs } = scene;
  const { clients, perSecond, fromS, port, perConnection, ...how } = { ...BOTS, ...changes };
  const site = { server: scene.inside(2), port };
  const shown = (text: string): string => (port === 443 ? '\x17\x03\x03' : text);
  visitors(scene, site, how.visits, beganUs, beganUs + UNTIL_S * 1e6);
  for (let k = 0; k < clients; k += 1) {
    const client = how.isInternal ? scene.inside(10 + k) : scene.outside();
    for (let s = fromS + rng.unit(); s < UNTIL_S; s += perConnection / perSecond) {
      const line = talk(scene, { ...site, client, atUs: beganUs + s * 1e6 });
      line.open();
      for (let i = 0; i < perConnection; i += 1) {
        line.wait(Math.max(0, beganUs + (s + i / perSecond) * 1e6 - line.nowUs()));
        const query = rng.between(1e5, 9e5) + 'a'.repeat(how.areUrlsVaried ? rng.between(0, 9) : 0);
        line.say('client', 300 + query.length, shown(`GET /api?q=${query} HTTP/1.1\r\n`));
        const bytes = how.areAnswersVaried ? rng.between(800, 1_000) : how.bytes;
        line.say('server', bytes, shown(`HTTP/1.1 ${how.status} -`));
      }
      line.close('client');
    }
  }
};

const LIMITED = [{ threat: 'ddos', source: '', action: 'rate_limit' }];
const KEPT_ALIVE = { port: 80, perConnection: 150 };

test.each(['zeek', 'eve'] as const)('%s: made-up URLs of one length are a flood', async (by) => {
  expect(await incidentsOf(crowd(KEPT_ALIVE), by)).toMatchObject(LIMITED);
});

describe.each(['router', 'zeek'] as const)('%s', (by) => {
  test('bots that reconnect over TLS are a flood', async () => {
    expect(await incidentsOf(crowd({}), by)).toMatchObject(LIMITED);
  });

  test.each<[string, Partial<typeof BOTS>]>([
    ['steady pollers', { fromS: 0, clients: 28 }],
    ['sudden pollers with two requests a second', { clients: 150, perSecond: 2 }],
    ['clients that get different responses', { areAnswersVaried: true }],
    ['internal programs', { isInternal: true }],
    ['pollers among more visitors', { clients: 14, visits: 180 }],
    ['events for a tracking pixel', { ...KEPT_ALIVE, areUrlsVaried: true }],
    ['pixels with identifiers of one length', { ...KEPT_ALIVE, bytes: 243 }],
    ['equal error pages in an outage', { ...KEPT_ALIVE, status: 503 }],
    ['redirects of short links', { ...KEPT_ALIVE, status: 301 }],
    ['map tiles', { ...KEPT_ALIVE, areAnswersVaried: true }],
  ])('%s are no flood', async (_, changes) => {
    expect(await incidentsOf(crowd(changes), by)).toEqual([]);
  });
});
