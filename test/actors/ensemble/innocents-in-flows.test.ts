/**
 * Flow records and logs lack sequence numbers, and may sum up a flood in one record. Neither may cause a policy against an innocent
 * host.
 */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, TCP, UDP } from '#test/lab/packet.ts';
import type { Scenario } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { ask, type Ends, type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const INNOCENT = address('81.2.69.1');
const OTHER = address('81.2.69.2');
const SERVER = address('10.0.0.7');

const judged = (
  toldBy: Scenario['toldBy'],
  make: (scene: Scene) => void,
  quirk?: Scenario['quirk'],
) => {
  const views = { oneWay: false, v6: false };
  return judgeVariant(
    { name: 's', class: 'benign', views, make, toldBy, quirk },
    'development',
    1,
    false,
  );
};

const actionsOf = async (...given: Parameters<typeof judged>): Promise<string[]> => [
  ...new Set((await judged(...given)).incidents.map(({ action }) => action)),
];

const connect = (scene: Scene, client: Address, atS: number, ends: Partial<Ends> = {}): Talk => {
  const atUs = scene.beganUs + atS * 1e6;
  const line = talk(scene, { client, server: SERVER, port: 80, atUs, tripUs: 2_000, ...ends });
  line.open();
  return line;
};

const request = (line: Talk): Talk => {
  line.say('client', 300, 'GET / HTTP/1.1\r\n');
  line.say('server', 900, 'HTTP/1.1 200 OK');
  return line;
};

/** Leaves what somebody else can forge, and the SYN-ACKs, which a server sends to anybody. */
const forge = (scene: Scene, act: (scene: Scene) => void): void => {
  const before = scene.packets.length;
  act(scene);
  const all = scene.packets.splice(before);
  scene.packets.push(
    ...all.filter(({ from, flags = 0 }) => from === INNOCENT || (flags & TCP_FLAG.syn) !== 0),
  );
};

const emptyConnections = (scene: Scene): void => {
  for (let i = 0; i < 2_000; i += 1) {
    connect(scene, INNOCENT, i / 200, { clientPort: 2_000 + i }).close('client');
  }
};

test.each(['router', 'zeek', 'eve'] as const)(
  'nobody is dropped for connections that the server has never accepted (%s)',
  async (toldBy) => {
    expect(await actionsOf(toldBy, emptyConnections)).toEqual(['drop']);
    expect(await actionsOf(toldBy, (scene) => forge(scene, emptyConnections))).toEqual([
      'rate_limit',
    ]);
  },
);

test('a firewall that tells no flags has nobody dropped who would be by flags', async () => {
  expect(await actionsOf('router', emptyConnections, 'no-flags')).toEqual(['rate_limit']);
});

test('nobody is dropped for logged requests that were never answered', async () => {
  const forged = (scene: Scene): void => {
    for (let i = 0; i < 240; i += 1) request(connect(scene, INNOCENT, i / 3)).close('server');
    forge(scene, () => {
      const line = connect(scene, INNOCENT, 60);
      for (let i = 0; i < 2_500; i += 1) request(line);
    });
  };
  expect(await actionsOf('zeek', forged)).toEqual(['rate_limit']);
});

test('a flood of logged requests is dropped although the server fails to answer some', async () => {
  const flood = (scene: Scene): void => {
    for (let i = 0; i < 6_000; i += 1) {
      const line = connect(scene, OTHER, i / 400, { clientPort: 2_000 + i });
      if (i % 50 === 0) line.say('client', 300, 'GET / HTTP/1.1\r\n');
      else request(line).close('server');
    }
  };
  expect(await actionsOf('zeek', flood)).toContain('drop');
});

test.each(['router', 'zeek'] as const)(
  'a flood in one flow is not held against the client and the port with most flows (%s)',
  async (toldBy) => {
    const { told } = await judged(toldBy, (scene) => {
      for (let i = 0; i < 600; i += 1) {
        const atUs = scene.beganUs + i * 50_000;
        ask(scene, { client: INNOCENT, server: SERVER, port: 53, atUs }, 40, 90);
      }
      const datagram = { from: OTHER, to: SERVER, fromPort: 4_000, toPort: 80, protocol: UDP };
      for (let i = 0; i < 10_000; i += 1) {
        scene.packets.push({ ...datagram, payload: 500, timeUs: scene.beganUs + 15e6 + i * 500 });
      }
    });
    expect(told.map(({ payload }) => payload.dst_ip)).toContain('10.0.0.7');
    expect(told.map(({ payload }) => payload.src_ip)).not.toContain('81.2.69.1');
    expect(told.flatMap(({ payload }) => payload.dst_ports)).not.toContain(53);
  },
);

test('a server is no scanner for SYN-ACKs that a router exports by themselves', async () => {
  const { incidents } = await judged('router', (scene) => {
    for (let i = 0; i < 20; i += 1) {
      const answer = { from: SERVER, to: OTHER, fromPort: 80, toPort: 2_000 + i, protocol: TCP };
      const flags = TCP_FLAG.syn | TCP_FLAG.ack;
      scene.packets.push({ ...answer, flags, timeUs: scene.beganUs + i * 1e6 });
    }
  });
  expect(incidents).toEqual([]);
});

/** Four pairs of hosts and four ports, which fill the slots of the heaviest peers and ports before a flood begins. */
const chatter = (scene: Scene, endsOf: (other: Address) => Pick<Ends, 'client' | 'server'>) => {
  for (let i = 0; i < 120; i += 1) {
    const ends = endsOf(address(`81.2.70.${20 + (i % 4)}`));
    ask(scene, { ...ends, port: 120 + (i % 4), atUs: scene.beganUs + i * 125_000 }, 48, 48);
  }
};

const queriesFromOneSocket = (scene: Scene): void => {
  chatter(scene, (server) => ({ client: OTHER, server }));
  const ends = { client: OTHER, server: SERVER, port: 53, clientPort: 4_000 };
  for (let i = 0; i < 4_000; i += 1) {
    ask(scene, { ...ends, atUs: scene.beganUs + 10e6 + i * 500 }, 40, 90);
  }
};

const requestsInOneConnection = (scene: Scene): void => {
  chatter(scene, (server) => ({ client: OTHER, server }));
  const line = connect(scene, OTHER, 5);
  for (let i = 0; i < 2_500; i += 1) request(line);
};

const datagramsAmongClients = (scene: Scene): void => {
  chatter(scene, (client) => ({ client, server: SERVER }));
  const ends = { client: OTHER, server: SERVER, port: 80, clientPort: 4_000 };
  for (let i = 0; i < 8_000; i += 1) {
    ask(scene, { ...ends, atUs: scene.beganUs + 10e6 + i * 250 }, 500, 0);
  }
};

test.each([
  ['DNS queries', 'router', queriesFromOneSocket, 53],
  ['DNS queries', 'zeek', queriesFromOneSocket, 53],
  ['web requests', 'router', requestsInOneConnection, 80],
  ['datagrams', 'router', datagramsAmongClients, 80],
] as const)(
  'a flood of %s in one flow keeps its ends and its port beside other flows (%s)',
  async (_, toldBy, make, port) => {
    const { told } = await judged(toldBy, make);
    expect(told[0]?.payload).toMatchObject({
      ...{ src_ip: '81.2.69.2', dst_ip: '10.0.0.7', dst_ports: [port] },
    });
  },
);

const lookUp = (scene: Scene, atS: number): void => {
  const ends = { client: OTHER, server: SERVER, port: 53, clientPort: 4_000 + atS };
  for (let i = 0; i < 400; i += 1) {
    ask(scene, { ...ends, atUs: scene.beganUs + atS * 1e6 + i * 2_000 }, 40, 90);
  }
};

const browse = (scene: Scene, atS: number): void => {
  const line = connect(scene, OTHER, atS);
  for (let i = 0; i < 200; i += 1) request(line);
  line.close('client');
};

test.each([
  ['DNS queries', lookUp],
  ['web requests', browse],
])('a scan keeps its port although its source also sends %s', async (_, work) => {
  const { told } = await judged('router', (scene) => {
    for (const atS of [0, 5, 10]) work(scene, atS);
    for (let i = 0; i < 80; i += 1) {
      const probe = { from: OTHER, to: address(`10.0.1.${1 + i}`), fromPort: 30_000 + i };
      const timeUs = scene.beganUs + 5e6 + i * 125_000;
      scene.packets.push({ ...probe, toPort: 445, protocol: TCP, flags: TCP_FLAG.syn, timeUs });
    }
  });
  expect(told[0]?.payload).toMatchObject({ src_ip: '81.2.69.2', dst_ports: [445] });
});
