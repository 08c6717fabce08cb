/** A site whose hosts have public addresses, as nearly every site with IPv6 has, is judged like one with private addresses. */

import { describe, expect, test } from 'vitest';
import { recordsOf } from '#proto/flow-batch.ts';
import { haveOnePrefix } from '#proto/private-networks.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import type { Address } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { refusedLogins } from './forwarded-logins.ts';

type Work = (scene: Scene, client: Address, server: Address) => void;

/** Equal requests over one connection. */
const asking =
  (perSecond: number, lastsS: number): Work =>
  (scene, client, server) => {
    const line = talk(scene, { client, server, port: 80, atUs: scene.beganUs, tripUs: 200 });
    line.open();
    for (let k = 0; k < perSecond * lastsS; k += 1) {
      line.wait(Math.max(0, scene.beganUs + (k * 1e6) / perSecond - line.nowUs()));
      line.say('client', 120, 'GET /stock HTTP/1.1');
      line.say('server', 700, 'HTTP/1.1 200 OK');
    }
  };

const pool: Work = (scene, client, server) => {
  for (let k = 0; k < 200; k += 1) {
    talk(scene, { client, server, port: 8_080, atUs: scene.beganUs + k * 150_000 }).open();
  }
};

const balancer: Work = (scene, client, server) => refusedLogins(scene, client, 1 / 3, server);

const caching: Work = (scene, client, server) => {
  for (let k = 0; k < 1_000; k += 1) {
    ask(scene, { client, server, port: 11_211, atUs: scene.beganUs + k * 5_000 }, 30, 1_300);
  }
};

const WORKS: [string, Work, readonly string[], readonly string[]][] = [
  ['an application that asks 100 times a second', asking(100, 10), [], ['dos: rate_limit']],
  ['a load test', asking(1_000, 3), ['dos: rate_limit'], ['dos: drop']],
  ['a pool of idle connections', pool, [], ['dos: rate_limit']],
  ['a balancer whose visitors mistype passwords', balancer, [], ['brute_force: rate_limit']],
  ['a client of memcached over UDP', caching, [], ['dos: rate_limit']],
];

const answersTo = async (work: Work, client: string, server: string) => {
  const incidents = await incidentsOf((scene) => work(scene, address(client), address(server)));
  return [...new Set(incidents.map(({ threat, action }) => `${threat}: ${action}`))];
};

describe.each([
  ['IPv4', '130.60.1.5', '130.61.1.5', '130.60.200.9'],
  ['IPv6', '2a01:4f8:7:1::5', '2a01:4f8:8:1::5', '2a01:4f8:7:c8::9'],
])('with %s', (_, colleague, stranger, server) => {
  test.each(WORKS)('%s is internal only at the site of its server', async (_, work, ...answers) => {
    const inside = await answersTo(work, colleague, server);
    expect([inside, await answersTo(work, stranger, server)]).toEqual(answers);
  });
});

test.each([
  ['a prefix of the site', '2a01:4f8:7:46::93.184.7.7', '2a01:4f8:7:c8::9'],
  ['the well-known prefix', '64:ff9b::93.184.7.7', '64:ff9b::130.60.200.9'],
])('an IPv4 client that is translated into %s is external', async (_, client, server) => {
  expect(await answersTo(asking(1_000, 3), client, server)).toEqual(['dos: drop']);
});

test.each([
  ['a server of a quiet site is not taken for C2', '93.184.7.7', '130.60.200.9', []],
  ['a server elsewhere is', '130.60.200.9', '93.184.7.7', ['malware_c2: rate_limit']],
])('if somebody posts to random paths, %s', async (_, client, server, answers) => {
  const posting: Work = (scene, client, server) => {
    for (const k of [1, 2, 3]) {
      const visit = { client: address('130.60.1.5'), server: address(`${40 + k}.1.1.1`) };
      const line = talk(scene, { ...visit, port: 443, atUs: scene.beganUs + k * 1e6 });
      line.open();
      line.say('client', 500);
      line.say('server', 4_000);
      line.close('client');
    }
    for (const [k, path] of ['x4tk7t4jo6', 'q9zr2m8kd1', 'b7wq3x5nv2'].entries()) {
      const line = talk(scene, { client, server, port: 80, atUs: scene.beganUs + (k + 1) * 20e6 });
      line.open();
      line.say('client', 600, `POST /${path} HTTP/1.1\r\n`);
      line.say('server', 300, 'HTTP/1.1 200 OK');
      line.close('client');
    }
  };
  expect(await answersTo(posting, client, server)).toEqual(answers);
});

test('the unknown address is at no site', () => {
  const view = recordsOf(Uint8Array.of(...address('::'), ...address('130.60.1.5')));
  expect([haveOnePrefix(view, 0, 16), haveOnePrefix(view, 16, 0)]).toEqual([false, false]);
});
