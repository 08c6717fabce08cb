import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { TCP, UDP } from '#test/lab/packet.ts';
import { address, ephemeral, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';

const SCANNER = '45.1.2.3';
const SERVER = '10.1.1.5';

type Part = (scene: Scene) => void;
type Ends = (k: number) => readonly [from: string, to: string, port: number];

/** Unanswered SYNs or datagrams, from second `fromS` to second `toS`. */
const sends =
  (
    count: number,
    [fromS, toS]: readonly [number, number],
    ends: Ends,
    protocol: number = TCP,
  ): Part =>
  ({ packets, beganUs, rng }) => {
    for (let k = 0; k < count; k += 1) {
      const [from, to, toPort] = ends(k);
      packets.push({
        ...{ from: address(from), to: address(to), fromPort: ephemeral(rng), toPort, protocol },
        timeUs: Math.round(beganUs + 1e6 * (fromS + ((toS - fromS) * k) / count)),
        flags: TCP_FLAG.syn,
      });
    }
  };

const scansIn = async (...parts: readonly Part[]): Promise<string[]> => {
  const incidents = await incidentsOf((scene) => {
    for (const part of parts) part(scene);
  });
  return incidents
    .filter(({ threat }) => threat === 'port_scan')
    .map(({ source, action }) => `${source || 'nobody'} ${action}`);
};

test.each([TCP, UDP])(
  'a flood does not hide a sweep by the same source (protocol %i)',
  async (protocol) => {
    const flood = sends(6_000, [0, 6], () => [SCANNER, SERVER, 80]);
    const sweep = sends(150, [2, 5], (k) => [SCANNER, `10.1.2.${k + 1}`, 5_060], protocol);
    expect(await scansIn(flood, sweep)).toEqual([`${SCANNER} rate_limit`]);
  },
);

test('a busy client whose dead peers each have their own port is no scanner', async () => {
  const upload: Part = (scene) => {
    const line = talk(scene, {
      client: address(SCANNER),
      server: address(SERVER),
      port: 873,
      atUs: scene.beganUs,
    });
    line.open();
    for (let k = 0; k < 3_000; k += 1) line.say('client', 1_400);
  };
  const peers = sends(100, [2, 9], (k) => [SCANNER, `91.${k}.2.3`, 20_000 + k], UDP);
  expect(await scansIn(upload, peers)).toEqual([]);
});

const botnet = sends(6_000, [0, 6], (k) => [`91.2.3.${1 + (k % 100)}`, SERVER, 443]);

test('a distributed flood of one port does not hide a SYN scan of its target', async () => {
  const scan = sends(200, [2, 5], (k) => [SCANNER, SERVER, k + 1]);
  expect(await scansIn(botnet, scan)).toEqual([`${SCANNER} rate_limit`]);
});

test.each([61, 60_001])('bots that add a flood of %i ports are no scanners', async (ports) => {
  const wide = sends(900, [2, 6], (k) => [`92.2.3.${1 + (k % 5)}`, SERVER, 1 + (k % ports)]);
  expect(await scansIn(botnet, wide)).toEqual([]);
});

test('the SYNs of its own flood do not hide that a source searches for files', async () => {
  const search: Part = (scene) => {
    const line = talk(scene, {
      client: address(SCANNER),
      server: address(SERVER),
      port: 80,
      atUs: scene.beganUs + 2e6,
    });
    line.open();
    for (let k = 0; k < 30; k += 1) {
      line.say('client', 200, `GET /${(1e6 + k * 7_919).toString(36)} HTTP/1.1\r\n`);
      line.say('server', 300, 'HTTP/1.1 404 Not Found');
    }
  };
  const flood = sends(600, [0, 6], () => [SCANNER, SERVER, 443]);
  expect(await scansIn(botnet, flood, search)).toEqual([`${SCANNER} rate_limit`]);
});

const rotated = (k: number, network = 2): string => `2a01:4f8:1:${network}:9::${k.toString(16)}`;
const host = (k: number): string => `2001:db8:1::${k + 1}`;

test.each<[string, Ends, number]>([
  ['the ports of a host', (k) => [rotated(k), host(0), k + 1], 1],
  ['one port of many hosts', (k) => [rotated(k), host(k), 22], 1],
  ['many hosts, from two networks', (k) => [rotated(k, k % 2), host(k), 22], 2],
  ['a few servers that are down', (k) => [rotated(k), host(k % 8), 993], 0],
  ['the addresses of a CDN', (k) => [rotated(k), host(k), 443], 0],
  ['ephemeral ports', (k) => [rotated(k), host(0), 40_000 + k], 0],
  ['many hosts, through a translator', (k) => [`64:ff9b::5db8:${k}`, host(k), 22], 0],
  ['many hosts of their own site', (k) => [`2001:db8:1:2:9::${k}`, host(k), 7_680], 0],
])('changing addresses of a /64 that fail at %s', async (_, ends, scans) => {
  expect(await scansIn(sends(100, [0, 20], ends))).toEqual(Array(scans).fill('nobody none'));
});

test('carpet bombing from one /64 that begins slowly is no scan', async () => {
  const carpet = sends(18_000, [0, 12], (k) => [rotated(k), host(k % 200), 1 + (k % 7)]);
  const onset = sends(100, [-2, 0], (k) => [rotated(k), host(k), 22]);
  expect(await scansIn(onset, carpet)).toEqual([]);
});

const { syn, ack, fin, rst } = TCP_FLAG;

test.each([
  ['retransmit their SYNs', [syn, syn, syn]],
  ['make half-open health checks', [syn, syn | ack, rst]],
  ['close forgotten connections', [fin | ack]],
])('hosts of a /64 that %s are no scanner', async (_, segments) => {
  const part: Part = ({ packets, beganUs }) => {
    for (let k = 0; k < 60; k += 1) {
      const [from, to] = [address(rotated(k)), address(host(k))];
      const there = { from, to, fromPort: 40_000, toPort: 9_092 };
      const back = { from: to, to: from, fromPort: 9_092, toPort: 40_000 };
      for (const [n, flags] of segments.entries()) {
        const ends = flags === (syn | ack) ? back : there;
        packets.push({ ...ends, protocol: TCP, flags, timeUs: beganUs + (k + n) * 1e6 });
      }
    }
  };
  expect(await scansIn(part)).toEqual([]);
});

test('a NAT router whose time servers are blocked, and whose resolver is busy, is no scanner', async () => {
  const lookups: Part = (scene) => {
    const ends = { client: address(SCANNER), server: address('8.8.8.8'), port: 53 };
    for (let k = 0; k < 600; k += 1)
      ask(scene, { ...ends, atUs: scene.beganUs + k * 33e3 }, 40, 90);
  };
  const clocks = sends(120, [0, 20], (k) => [SCANNER, `91.${k}.2.3`, 123], UDP);
  expect(await scansIn(lookups, clocks)).toEqual([]);
});

test('a client that fails at the high ports of a flooded server is no scanner', async () => {
  const transfers = sends(60, [2, 5], (k) => [SCANNER, SERVER, 50_000 + k]);
  expect(await scansIn(botnet, transfers)).toEqual([]);
});

test('a client that negotiates the ports at which it fails during a flood is no scanner', async () => {
  const control: Part = (scene) => {
    const ends = { client: address(SCANNER), server: address(SERVER), port: 990 };
    const line = talk(scene, { ...ends, atUs: scene.beganUs });
    line.open();
    line.say('client', 300);
  };
  const transfers = sends(60, [2, 5], (k) => [SCANNER, SERVER, 5_000 + k]);
  expect(await scansIn(botnet, control, transfers)).toEqual([]);
});

const probes = (count: number, ports: number): Part =>
  sends(count, [2, 5], (k) => [SCANNER, SERVER, 1 + Math.floor((k * ports) / count)]);
const spoofed = (count: number, ports: number): Part =>
  sends(count, [0, 6], (k) => [`92.2.${k >> 8}.${k & 255}`, SERVER, 1 + (k % ports)]);

test.each([
  ['tries few of the flooded ports', [botnet, spoofed(900, 900), probes(60, 60)]],
  ['sends much of the traffic', [spoofed(1_200, 1), probes(1_200, 600)]],
  ['keeps trying each port', [botnet, probes(300, 60)]],
  ['tries the ports of a wide flood', [spoofed(12_000, 60), probes(60, 60)]],
])('a sender that %s is part of the flood', async (_, parts) => {
  expect(await scansIn(...parts)).toEqual([]);
});

test('an internal host that retries one server and fails at many others is no scanner', async () => {
  const retries = sends(6_000, [0, 6], () => ['10.1.1.9', SERVER, 80]);
  const others = sends(150, [2, 5], (k) => ['10.1.1.9', `10.1.2.${k + 1}`, 5_060]);
  expect(await scansIn(retries, others)).toEqual([]);
});

test('a flooder whose dead peers each have their own port is no scanner', async () => {
  const flood = sends(6_000, [0, 6], () => [SCANNER, SERVER, 80]);
  const peers = sends(100, [2, 5], (k) => [SCANNER, `91.${k}.2.3`, 20_000 + k], UDP);
  expect(await scansIn(flood, peers)).toEqual([]);
});

test('a few hosts of a /64 that each fail at a few servers are no scanner', async () => {
  expect(await scansIn(sends(30, [0, 20], (k) => [rotated(k % 6), host(k), 22]))).toEqual([]);
});

test('hosts of a /64 that also reach their servers are no scanner', async () => {
  const served: Part = (scene) => {
    for (let k = 0; k < 40; k += 1) {
      const ends = { client: address(rotated(k)), server: address(host(99)), port: 8_883 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + k * 5e5 });
      line.open();
      line.close('client');
    }
  };
  const failed = sends(40, [0, 20], (k) => [rotated(k), host(k), 8_883]);
  expect(await scansIn(served, failed)).toEqual([]);
});
