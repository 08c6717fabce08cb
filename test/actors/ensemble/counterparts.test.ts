/** With BFD, each router sends from a port of its own choice to the same port of the other, so nothing looks like an answer. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { UDP } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';

const BFD = 3_784;
const CONNTRACKD = 3_780;
const LASTS_S = 2;

type Way = { readonly perSecond: number; readonly port?: number; readonly lastsS?: number };

/** A router sends `out` to each of its peers, and each sends `back`. The peers begin one after the other within an interval. */
const exchange =
  (peers: number, out: Way, back: Way) =>
  ({ inside, beganUs, packets }: Scene): void => {
    const router = inside(7);
    for (let k = 0; k < peers; k += 1) {
      const peer = inside(20 + k);
      const ways = [
        { from: router, to: peer, share: k / peers, ...out },
        { from: peer, to: router, share: ((7 * k + 3) % peers) / peers, ...back },
      ];
      for (const { from, to, share, perSecond, port = BFD, lastsS = LASTS_S } of ways) {
        for (let n = 0; n < lastsS * perSecond; n += 1) {
          const timeUs = beganUs + 3e6 + Math.round(((n + share) * 1e6) / perSecond);
          const ports = { fromPort: 49_152 + k, toPort: port };
          packets.push({ from, to, ...ports, protocol: UDP, timeUs, payload: 24 });
        }
      }
    }
  };

test.each([
  [40, 10],
  [40, 1],
  [4, 300],
])(
  '%i peers that exchange %i datagrams a second with a router are no attack',
  async (peers, perSecond) => {
    expect(await threatsOf(exchange(peers, { perSecond }, { perSecond }))).toEqual([]);
  },
);

test('a stream whose receiver sends only keep-alives to the same port is no flood', async () => {
  const [out, back] = [
    { perSecond: 5, port: CONNTRACKD },
    { perSecond: 400, port: CONNTRACKD },
  ];
  expect(await threatsOf(exchange(1, out, back))).toEqual([]);
});

test.each<[string, Way, Way]>([
  ['sends to another port', { perSecond: 5, port: 514 }, { perSecond: 400 }],
  ['repeats DNS queries', { perSecond: 50, port: 53 }, { perSecond: 400, port: 53 }],
  ['repeats SIP requests', { perSecond: 50, port: 5_060 }, { perSecond: 400, port: 5_060 }],
  ['gets far too much', { perSecond: 5 }, { perSecond: 240_000, lastsS: 0.25 }],
])('a flood is reported if its victim %s', async (_, out, back) => {
  expect(await threatsOf(exchange(1, out, back))).toEqual(['dos']);
});

test('a sweep of hosts that send nothing in return is a scan', async () => {
  expect(await threatsOf(exchange(40, { perSecond: 1 }, { perSecond: 0 }))).toEqual(['port_scan']);
});

test('a scan is reported although its victim probes the same ports in return', async () => {
  const scans = ({ inside, beganUs, packets }: Scene): void => {
    for (let n = 0; n < 600; n += 1) {
      const ends = { from: inside(7 + (n % 2)), to: inside(8 - (n % 2)) };
      const ports = { fromPort: 49_152, toPort: 1_000 + Math.floor(n / 2) };
      packets.push({
        ...ends,
        ...ports,
        protocol: UDP,
        timeUs: beganUs + 3e6 + n * 5_000,
        payload: 24,
      });
    }
  };
  expect(await threatsOf(scans)).toEqual(['port_scan']);
});

test('a flood that is spoofed to come from its victim is reported', async () => {
  const flood = ({ inside, beganUs, packets }: Scene): void => {
    const ends = { from: inside(7), to: inside(7), fromPort: 49_152, toPort: BFD };
    for (let n = 0; n < 1_000; n += 1) {
      packets.push({ ...ends, protocol: UDP, timeUs: beganUs + 3e6 + n * 1_000, payload: 24 });
    }
  };
  expect(await threatsOf(flood)).toEqual(['dos']);
});
