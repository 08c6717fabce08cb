/** A sensor that sees one direction must not take a conversation that goes on for a failed attempt. */
import { describe, expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { serverList } from '#test/lab/applications.ts';
import { branches } from '#test/lab/lookalikes.ts';
import { firstVisits, type MirrorFault, mirrored } from '#test/lab/mirror-port.ts';
import { recruiting } from '#test/lab/orders.ts';
import { TCP, UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Traffic = (scene: Scene, atUs: number) => void;

const threatsOf = async (traffic: Traffic, fault?: MirrorFault): Promise<string[]> => {
  const make = (scene: Scene): void => {
    firstVisits(scene, 40);
    traffic(scene, scene.beganUs + 10e6);
  };
  const whole = { ...scenarioNamed('coffee-break'), make };
  const scenario = fault === undefined ? whole : mirrored(whole, fault);
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return [...new Set(incidents.map(({ threat }) => threat))];
};

/** An external host turns to two new ports a second, and sends to each for five seconds. */
const toManyPorts =
  (perSecond: number): Traffic =>
  ({ inside, outside, packets }, atUs) => {
    const ends = { from: outside(), to: inside(16), protocol: UDP, payload: 172 };
    for (let n = 0; n < 60; n += 1) {
      const ports = { fromPort: 40_000 + 2 * n, toPort: 16_384 + 2 * n };
      for (let i = 0; i < 5 * perSecond; i += 1) {
        packets.push({ ...ends, ...ports, timeUs: atUs + n * 5e5 + (i * 1e6) / perSecond });
      }
    }
  };

/** WebRTC tries several ports of each of its peer's addresses, and then uses one. */
const checkedCall =
  (caller: 'inside' | 'outside'): Traffic =>
  ({ inside, outside, packets }, atUs) => {
    const [from, first, second] =
      caller === 'inside'
        ? [inside(70), outside(), outside()]
        : [outside(), inside(70), inside(71)];
    const ends = { from, fromPort: 50_000, protocol: UDP, payload: 172 };
    for (let n = 0; n < 24; n += 1) {
      const to = n % 2 ? first : second;
      packets.push({ ...ends, to, toPort: 41_000 + n, timeUs: atUs + n * 2e4 });
    }
    for (let i = 0; i < 500; i += 1) {
      packets.push({ ...ends, to: first, toPort: 41_001, timeUs: atUs + 5e5 + i * 2e4 });
    }
  };

/** An internal host sends one datagram to each of 200 external ones. */
const sweep =
  (toPort: number, payload: number): Traffic =>
  ({ inside, outside, packets }, atUs) => {
    const ends = { from: inside(30), fromPort: 40_000, protocol: UDP, toPort, payload };
    for (let n = 0; n < 200; n += 1)
      packets.push({ ...ends, to: outside(), timeUs: atUs + n * 2e4 });
  };

describe('datagrams to many ports', () => {
  test('are no scan at an inbound mirror if each port gets the stream of a call', async () => {
    expect(await threatsOf(toManyPorts(50), 'in')).toEqual([]);
  });

  test('are no scan if the checks of a call go to two hosts, and its stream to one', async () => {
    expect(await threatsOf(checkedCall('inside'), 'out')).toEqual([]);
    expect(await threatsOf(checkedCall('outside'), 'in')).toEqual([]);
  });

  test('are a scan at an inbound mirror if each probe is only repeated', async () => {
    expect(await threatsOf(toManyPorts(2), 'in')).toEqual(['port_scan']);
  });

  test('are a scan at any rate if the sensor would see a response', async () => {
    expect(await threatsOf(toManyPorts(50))).toContain('port_scan');
  });
});

describe('at an outbound mirror', () => {
  test('a game that queries its list of servers is no scanner', async () => {
    expect(await threatsOf(serverList, 'out')).toEqual([]);
    expect(await threatsOf(sweep(27_015, 25), 'out')).toEqual([]);
  });

  test('empty datagrams, and those to a system port, are still a scan', async () => {
    expect(await threatsOf(sweep(27_015, 0), 'out')).toEqual(['port_scan']);
    expect(await threatsOf(sweep(161, 40), 'out')).toEqual(['port_scan']);
  });

  test('SSH sessions with forty sites, and their later outage, are no worm', async () => {
    expect(await threatsOf(branches, 'out')).toEqual([]);
  });

  test('a worm is still detected', async () => {
    expect(await threatsOf(recruiting, 'out')).toContain('malware_c2');
  });
});

test('with both directions, queries that no game server answers are a scan', async () => {
  expect(await threatsOf(sweep(27_015, 25))).toEqual(['port_scan']);
});

/** A client turns to another port of one server every minute. Without `bytes` it sends only a SYN, and gets no response. */
const portAfterPort =
  (caller: 'inside' | 'outside', bytes?: number): Traffic =>
  (scene, atUs) => {
    const [near, far] = [scene.inside(16), scene.outside()];
    const [client, server] = caller === 'inside' ? [near, far] : [far, near];
    for (let n = 0; n < 30; n += 1) {
      const [port, timeUs] = [8_000 + n, atUs + n * 60e6];
      if (bytes === undefined) {
        const probe = { from: client, to: server, fromPort: 40_000 + n, toPort: port, timeUs };
        scene.packets.push({ ...probe, protocol: TCP, flags: TCP_FLAG.syn, payload: 0 });
        continue;
      }
      const line = talk(scene, { client, server, port, atUs: timeUs });
      line.open();
      line.say('client', bytes);
      line.say('server', bytes * n);
      line.close('client');
    }
  };

describe.each([
  ['outside', 'in'],
  ['inside', 'out'],
] as const)('a client %s the site, of which only the requests are seen', (caller, fault) => {
  test.each([0, 200])(
    'is no slow scanner if it gets in at each port, and sends %d bytes',
    async (bytes) => {
      expect(await threatsOf(portAfterPort(caller, bytes), fault)).toEqual([]);
    },
  );

  test('is one if nothing follows its SYNs', async () => {
    expect(await threatsOf(portAfterPort(caller), fault)).toEqual(['port_scan']);
  });
});

test.each([
  ['outside', 'out'],
  ['inside', 'in'],
] as const)('the responses alone show no slow scan by a client %s', async (caller, fault) => {
  expect(await threatsOf(portAfterPort(caller, 200), fault)).toEqual([]);
});
