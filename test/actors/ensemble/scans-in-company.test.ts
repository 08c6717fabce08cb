import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { TCP, UDP } from '#test/lab/packet.ts';
import { address, ephemeral, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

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
  ['a few servers that are down', (k) => [rotated(k), host(k % 8), 443], 0],
  ['many hosts, through a translator', (k) => [`64:ff9b::5db8:${k}`, host(k), 22], 0],
  ['many hosts of their own site', (k) => [`2001:db8:1:2:9::${k}`, host(k), 7_680], 0],
])('changing addresses of a /64 that fail at %s', async (_, ends, scans) => {
  expect(await scansIn(sends(100, [0, 20], ends))).toEqual(Array(scans).fill('nobody none'));
});

test('carpet bombing from one /64 that begins slowly is no scan', async () => {
  const carpet = sends(18_000, [0, 12], (k) => [rotated(k), host(k % 200), 1 + (k % 7)]);
  const onset = sends(100, [-2, 0], (k) => [rotated(k), host(k), 80]);
  expect(await scansIn(onset, carpet)).toEqual([]);
});
