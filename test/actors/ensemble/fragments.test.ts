/** Datagrams that are cut into fragments on their way: by a tunnel, or by whoever floods a host. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { ICMP, type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

type Datagram = Omit<LabPacket, 'timeUs'>;

const FULL = 1_480;
const LASTS_S = 10;

/** Sends `perSecond` datagrams a second, each followed by further fragments of the given sizes. */
const send = (
  scene: Scene,
  datagram: Datagram,
  perSecond: number,
  parts: readonly number[],
): void => {
  for (let k = 0; k < LASTS_S * perSecond; k += 1) {
    const alike = {
      ...datagram,
      timeUs: Math.round(scene.beganUs + 1e6 + (k * 1e6) / perSecond),
      serial: k + 1,
    };
    const header = datagram.protocol === TCP ? 20 : 8;
    scene.packets.push({ ...alike, payload: FULL - header, moreFragments: parts.length > 0 });
    for (const [i, payload] of parts.entries()) {
      const fragmentAt = FULL * (i + 1);
      scene.packets.push({ ...alike, payload, fragmentAt, moreFragments: i < parts.length - 1 });
    }
  }
};

const back = ({ from, to, fromPort = 0, toPort = 0, protocol }: Datagram): Datagram => ({
  ...{ from: to, to: from, fromPort: toPort, toPort: fromPort, protocol, icmpType: 0 },
});

/** A datagram from an external host to an internal one. */
const between = ({ outside, inside }: Scene, protocol: number, toPort = 0): Datagram => ({
  ...{ from: outside(), to: inside(7), protocol, fromPort: toPort === 0 ? 0 : 40_000, toPort },
});

const answered =
  (protocol: number, port: number, perSecond: number, parts: readonly number[]) =>
  (scene: Scene): void => {
    const there = between(scene, protocol, port);
    send(scene, there, perSecond, parts);
    send(scene, back(there), protocol === ICMP ? perSecond : 20, protocol === ICMP ? parts : []);
  };

/** A download from a VPN gateway whose datagrams begin with `text`. IKE has four zeros there, and ESP the number of its tunnel. */
const fromGateway =
  (port: number, text: string) =>
  (scene: Scene): void => {
    const there = between(scene, UDP, port);
    send(scene, there, 50, []);
    send(scene, { ...back(there), text }, 100, [60]);
  };
const [OF_IKE, OF_ESP] = ['\0\0\0\0\x32\x32\x8d\x7a', '\x32\x32\x8d\x7a\0\0\0\x01'];

const ESP = 50;
const LARGEST = [...Array(43).fill(FULL), 400];

test.each<[string, (scene: Scene) => void]>([
  ['a tunnel over UDP', answered(UDP, 1_194, 800, [60])],
  ['a tunnel of IPsec', answered(ESP, 0, 800, [60])],
  ['a tunnel of IPsec through a NAT', fromGateway(4_500, OF_ESP)],
  ['files over UDP', answered(UDP, 2_049, 100, [FULL, FULL, FULL, FULL, 900])],
  ['the largest ping, once a second', answered(ICMP, 0, 1, LARGEST)],
  [
    'a download through a router that cuts it',
    (scene) => {
      const there = between(scene, TCP, 443);
      const ends = { client: there.from, server: there.to, port: 443, clientPort: 40_000 };
      talk(scene, { ...ends, atUs: scene.beganUs }).open();
      send(scene, { ...back(there), flags: TCP_FLAG.ack }, 400, [60]);
      send(scene, { ...there, flags: TCP_FLAG.ack }, 100, []);
    },
  ],
])('%s is no flood', async (_, make) => {
  expect(await threatsOf(make)).toEqual([]);
});

test.each<[string, (scene: Scene) => void]>([
  ['that nobody answers', (scene) => send(scene, between(scene, UDP, 1_194), 20, LARGEST)],
  [
    'that are tiny, behind datagrams that are answered',
    answered(UDP, 1_194, 20, Array(20).fill(8)),
  ],
  ['of key exchanges at the port of an IPsec tunnel', fromGateway(4_500, OF_IKE)],
  ['of another reflector that look like ESP', fromGateway(1_900, OF_ESP)],
  ['of large pings, though they are answered', answered(ICMP, 0, 5, LARGEST)],
  [
    'with which a name server answers one address outside',
    (scene) => {
      const there = between(scene, UDP, 53);
      send(scene, there, 1, []);
      send(scene, back(there), 30, [FULL, 900]);
    },
  ],
])('fragments %s are a flood', async (_, make) => {
  expect(await threatsOf(make)).toEqual(['dos']);
});
