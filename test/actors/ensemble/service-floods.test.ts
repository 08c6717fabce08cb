/** Floods that resemble ordinary use, because each client sends no more than a proxy would, or gets responses. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { busyProxy, redirection } from '#test/lab/services.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

test.each(['home-pages', 'silent-connections'])(
  'a server that is kept busy for nothing is under attack: %s',
  async (name) => {
    for (const variant of [21, 22, 23]) {
      const { incidents, rightS } = await judgeVariant(scenarioNamed(name), 'test', variant, false);
      expect(rightS).toBeLessThan(10);
      expect(incidents.filter(({ threat }) => threat !== 'ddos' && threat !== 'dos')).toEqual([]);
    }
  },
);

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const scenario = { ...scenarioNamed('coffee-break'), make };
  const { incidents } = await judgeVariant(scenario, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

test('a proxy that passes on whole pages, and visitors who are sent on, are no attack', async () => {
  expect(await threatsOf((scene) => busyProxy(scene, scene.beganUs))).toEqual([]);
  expect(await threatsOf((scene) => redirection(scene, scene.beganUs))).toEqual([]);
});

test('whoever finds a thousand ports open and says nothing there floods none of them', async () => {
  const threats = await threatsOf((scene) => {
    const [client, server] = [scene.outside(), scene.inside(9)];
    for (let port = 1; port <= 1_000; port += 1) {
      const line = talk(scene, { client, server, port, atUs: scene.beganUs + port * 5_000 });
      line.open();
      line.close('client');
    }
  });
  expect(threats).not.toContain('dos');
  expect(threats).not.toContain('ddos');
});

test('a server that is made to send large answers to somebody else is found', async () => {
  for (const variant of [21, 22, 23]) {
    const { incidents, rightS } = await judgeVariant(
      scenarioNamed('reflector'),
      'test',
      variant,
      false,
    );
    expect(rightS).toBeLessThan(10);
    expect(incidents.map(({ action }) => action)).not.toContain('drop');
  }
});

test.each([
  ['the signed time for one busy network of the Internet', 123, 68, 68, true],
  ['large answers of a directory or a cache to a server beside it', 11_211, 40, 1_400, false],
  ['large answers about names to a resolver', 53, 40, 1_200, true],
  ['the tables of a router for whoever looks after it from elsewhere', 161, 50, 1_300, true],
] as const)('%s: nobody is made to send that', async (_, port, question, answer, isOutside) => {
  const threats = await threatsOf((scene) => {
    const ends = { client: isOutside ? scene.outside() : scene.inside(8), server: scene.inside(9) };
    for (let i = 0; i < 2_000; i += 1) {
      const atUs = scene.beganUs + i * 5_000;
      ask(scene, { ...ends, port, atUs, tripUs: 300 }, question, answer);
    }
  });
  expect(threats).toEqual([]);
});

test.each([
  ['a form that its server has refused', 'HTTP/1.1 405 Not Allowed', '&a=b', ['dos']],
  ['a socket of a page', 'HTTP/1.1 101 Switching Protocols', '\x89\x80', []],
  ['a check of a page that is missing', 'HTTP/1.1 404 Not Found', 'HEAD / HTTP/1.1', []],
])(
  'a hundred connections that say a word now and then, each %s',
  async (_, answer, word, threats) => {
    const found = await threatsOf((scene) => {
      const ends = { client: scene.outside(), server: scene.inside(9), port: 80 };
      for (let i = 0; i < 100; i += 1) {
        const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 20_000 });
        line.open();
        line.say('client', 330, 'POST / HTTP/1.1');
        line.say('server', 300, answer);
        for (let k = 0; k < 4; k += 1) {
          line.wait(4e6);
          line.say('client', 40, word);
        }
      }
    });
    expect([...new Set(found)]).toEqual(threats);
  },
);

test.each([
  ['pairs of a SYN and an ACK are a flood', 0, ['ddos']],
  ['as many visitors with a request are none', 300, []],
])("without the server's direction, %s", async (_, bytes, threats) => {
  const found = await threatsOf((scene) => {
    const whole = { ...scene, packets: [] as Scene['packets'] };
    for (let i = 0; i < 1_500; i += 1) {
      const ends = { client: scene.outside(), server: scene.inside(9), port: 443 };
      const line = talk(whole, { ...ends, atUs: scene.beganUs + i * 3_000, tripUs: 600 });
      line.open();
      if (bytes > 0) line.say('client', bytes, '\x16\x03\x01');
    }
    scene.packets.push(...whole.packets.filter(({ toPort }) => toPort === 443));
  });
  expect(found).toEqual(threats);
});
