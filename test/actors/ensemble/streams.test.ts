/** Cameras and phones stream for days without a response. That is not a flood, however long ago the stream was requested. */
import { expect, test } from 'vitest';
import { UDP } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const threatsOf = async (make: (scene: Scene) => void): Promise<string[]> => {
  const views = { oneWay: false, v6: false };
  const scenario = { name: 'streams', class: 'benign', views, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return [...new Set(incidents.map(({ threat }) => threat))];
};

/** The header of RTP (RFC 3550, 5.1). */
const rtp = (n: number): string => `\x80\x60${String.fromCharCode(n >> 8, n & 255)}timessrc`;

/** Host 13 streams to host 12 from `fromS` to `toS`. */
const stream = (
  { inside, beganUs, packets }: Scene,
  [fromS, toS]: readonly [number, number],
  perSecond: number,
  textOf: (n: number) => string = () => '',
): void => {
  const ends = { from: inside(13), to: inside(12), fromPort: 6_970, toPort: 50_000, protocol: UDP };
  for (let n = 0; n < (toS - fromS) * perSecond; n += 1) {
    const timeUs = Math.round(beganUs + (fromS + n / perSecond) * 1e6);
    packets.push({ ...ends, timeUs, payload: 1_316, text: textOf(n) });
  }
};

/** Host 12 has an RTSP connection to host 13, and sends a keep-alive once a minute. */
const control = (scene: Scene, minutes: number, isOpeningHeard: boolean): void => {
  const ends = { client: scene.inside(12), server: scene.inside(13), port: 554, tripUs: 600 };
  const line = talk(scene, { ...ends, atUs: scene.beganUs });
  if (isOpeningHeard) line.open();
  for (let minute = 0; minute <= minutes; minute += 1) {
    line.say('client', 140, 'GET_PARAMETER rtsp://');
    line.say('server', 180, 'RTSP/1.0 200 OK');
    line.wait(60e6);
  }
};

test('a stream that was asked for once is no flood an hour later', async () => {
  const threats = await threatsOf((scene) => {
    control(scene, 0, true);
    stream(scene, [1, 3_700], 0.5);
    stream(scene, [3_700, 3_705], 700);
  });
  expect(threats).toEqual([]);
});

test.each([
  ['an hour ago', true],
  ['before the sensor began', false],
])('nor is a new one, where the connection that asks for it was opened %s', async (_, isHeard) => {
  const threats = await threatsOf((scene) => {
    control(scene, 62, isHeard);
    stream(scene, [3_700, 3_702], 5_000);
  });
  expect(threats).toEqual([]);
});

test('when that connection has been silent for an hour, it is one', async () => {
  const threats = await threatsOf((scene) => {
    control(scene, 0, true);
    stream(scene, [3_700, 3_705], 700);
  });
  expect(threats).toEqual(['dos']);
});

test('pictures that already flow when the sensor begins are no flood', async () => {
  expect(await threatsOf((scene) => stream(scene, [0, 5], 700, rtp))).toEqual([]);
});

test('nor is video without RTP, unlike a flood that looks like it now and then', async () => {
  const video = (every: number) => (scene: Scene) =>
    stream(scene, [0, 5], 700, (n) => (n % every === 0 ? '\x47\x01\x00\x10' : ''));
  expect(await threatsOf(video(1))).toEqual([]);
  expect(await threatsOf(video(20))).toEqual(['dos']);
});

test.each<[string, (n: number) => string]>([
  ['WireGuard', (n) => `\x04\0\0\0peer${String.fromCharCode(n & 255, n >> 8)}\0\0`],
  ['OpenVPN', (n) => `\x49\0\0\x07\0\0${String.fromCharCode(n >> 8, n & 255)}tag`],
  ['Nebula', (n) => `\x11\0\0\0peer\0\0\0\0\0\0${String.fromCharCode(n >> 8, n & 255)}`],
])('nor is a tunnel of %s that carries such a stream', async (_, data) => {
  expect(await threatsOf((scene) => stream(scene, [0, 5], 700, data))).toEqual([]);
  expect(await threatsOf((scene) => stream(scene, [0, 5], 700, () => data(7)))).toEqual(['dos']);
});

test.each([
  [69, []],
  [70, ['ddos']],
])('machines that boot at once send 250 datagrams a second to port %d', async (toPort, threats) => {
  const boot = ({ inside, beganUs, packets }: Scene): void => {
    for (let n = 0; n < 1_000; n += 1) {
      const ends = { from: inside(20 + (n % 80)), to: inside(2), fromPort: 40_000 + n, toPort };
      packets.push({ ...ends, protocol: UDP, timeUs: beganUs + n * 4_000, payload: 40 });
    }
  };
  expect(await threatsOf(boot)).toEqual(threats);
});

test('a flood that already runs is one, and so are pictures that begin unasked later', async () => {
  expect(await threatsOf((scene) => stream(scene, [0, 5], 700, () => rtp(7)))).toEqual(['dos']);
  const later = (scene: Scene): void => {
    talk(scene, {
      client: scene.inside(2),
      server: scene.inside(3),
      port: 80,
      atUs: scene.beganUs,
    }).open();
    stream(scene, [5, 10], 700, rtp);
  };
  expect(await threatsOf(later)).toEqual(['dos']);
});
