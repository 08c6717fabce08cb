import { expect, test } from 'vitest';
import { detectedBy, type Passing } from '#test/kit/traffic/exporting-router.ts';

const SERVER = '192.0.2.80';
const client = (k: number): string => `198.51.100.${1 + (k % 200)}`;

/** Many clients make `perSecond` web connections a second in all, each with a request, a response and a clean close. */
const web = (perSecond: number, seconds: number): readonly Passing[] =>
  Array.from({ length: perSecond * seconds }, (_, k) => ({
    at: k / perSecond,
    tookMs: 400,
    from: client(k),
    to: SERVER,
    ports: [20_000 + k, 443],
    there: { packets: 8, bytes: 1_400, flags: 0x1b },
    back: { packets: 9, bytes: 9_000, flags: 0x1b },
  }));

/** One SYN to each port, refused. */
const scan: readonly Passing[] = Array.from({ length: 200 }, (_, k) => ({
  at: 5 + k / 50,
  from: '203.0.113.66',
  to: SERVER,
  ports: [55_555, 1 + k],
  there: { packets: 1, bytes: 44, flags: 0x02 },
  back: { packets: 1, bytes: 40, flags: 0x14 },
}));

/** Unanswered datagrams from many sources. */
const flood: readonly Passing[] = Array.from({ length: 6_000 }, (_, k) => ({
  at: 5 + k / 1_500,
  from: `203.0.${k % 113}.${k % 251}`,
  to: SERVER,
  ports: [1_024 + k, 9_999],
  protocol: 17,
  there: { packets: 1, bytes: 540 },
}));

const sorted = (...traffic: readonly (readonly Passing[])[]): readonly Passing[] =>
  traffic.flat().sort((one, other) => one.at - other.at);

const typesOf = async (
  traffic: readonly Passing[],
  directions: 'both' | 'one',
  sampling?: number,
) => new Set((await detectedBy(traffic, directions, sampling)).map(({ payload }) => payload.type));

test.each(['both', 'one'] as const)(
  'a busy web server is no attack, if %s of its directions are told',
  async (directions) => {
    expect(await typesOf(web(150, 12), directions)).toEqual(new Set());
  },
);

test.each(['both', 'one'] as const)(
  'a scan is found in the flows of a router that tells %s of the directions',
  async (directions) => {
    expect(await typesOf(sorted(web(10, 12), scan), directions)).toEqual(new Set(['port_scan']));
  },
);

test('a browser whose trackers are blocked is no scanner, if one direction is told', async () => {
  const pages: readonly Passing[] = Array.from({ length: 120 }, (_, k) => ({
    ...{
      at: 2 + k / 4,
      tookMs: 400,
      from: '10.3.0.7',
      to: `45.9.${k}.1`,
      ports: [40_000 + k, 443],
    },
    there:
      k % 4 === 3
        ? { packets: 3, bytes: 180, flags: 0x02 }
        : { packets: 9, bytes: 2_400, flags: 0x1b },
  }));
  expect(await typesOf(pages, 'one')).toEqual(new Set());
});

test('a flood of datagrams is found where the router would have told answers', async () => {
  expect(await typesOf(sorted(web(10, 12), flood), 'both')).toEqual(new Set(['ddos']));
});

test('datagrams whose answers are not told are no flood', async () => {
  const answered = flood.map((one) => ({ ...one, back: { packets: 1, bytes: 540 } }));
  expect(await typesOf(sorted(web(10, 12), answered), 'one')).toEqual(new Set());
});

test('five thousand of them a second, each from another address, are one', async () => {
  const large = Array.from({ length: 10_000 }, (_, k) => ({
    ...flood[k % 6_000]!,
    at: 5 + k / 5_000,
    ports: [1_024 + k, 9_999] as const,
  }));
  expect(await typesOf(sorted(web(10, 12), large), 'one')).toEqual(new Set(['ddos']));
});

test('a sample of a busy web server is no attack', async () => {
  // Sampling one packet in a hundred misses most connections, and catches one arbitrary packet of the others.
  const sampled = web(2_000, 12)
    .filter((_, k) => k % 10 === 0)
    .map((one, k) => {
      const flags = [0x02, 0x10, 0x18, 0x10, 0x11][k % 5]!;
      const there = { packets: 1, bytes: 90, flags };
      return { ...one, there };
    });
  expect(await typesOf(sampled, 'one', 100)).toEqual(new Set());
});

/** Returns `perSecond` sampled packets a second, each from a different connection. */
const met = (perSecond: number, like: (k: number) => Partial<Passing>): readonly Passing[] =>
  Array.from({ length: 4 * perSecond }, (_, k) => ({
    ...{ at: 2 + k / perSecond, from: `45.${k % 113}.${k % 251}.9`, to: SERVER },
    ...{ ports: [1_024 + k, 443], there: { packets: 1, bytes: 60, flags: 0x10 } },
    ...like(k),
  }));
const datagram = (ports: readonly [number, number], bytes: number) => ({
  ...{ protocol: 17, ports, there: { packets: 1, bytes } },
});
const SYN = { there: { packets: 1, bytes: 60, flags: 0x02 } };

test.each([
  ['SYN', () => SYN],
  ['datagrams', (k: number) => datagram([1_024 + k, 80], 900)],
  ['reflected names', (k: number) => datagram([53, 1_024 + k], 1_400)],
  ['reflected times', (k: number) => datagram([123, 1_024 + k], 468)],
])('a flood of %s is found in a sample, beside the clients of its victim', async (_, like) => {
  const clients = met(200, (k) => ({ from: client(k) }));
  expect(await typesOf(sorted(clients, met(500, like)), 'one', 1_000)).toEqual(new Set(['ddos']));
});

test.each<[string, (k: number) => Partial<Passing>]>([
  ['questions for names', (k) => datagram([1_024 + k, 53], 70)],
  ['answers to a resolver', (k) => datagram([53, 1_024 + k], 150)],
  ['pages over HTTP/3 for a NAT', (k) => datagram([443, 1_024 + k], 1_300)],
  [
    'players of a server that answers',
    (k) =>
      k % 2 === 0
        ? datagram([1_024 + k, 27_016], 90)
        : { from: SERVER, to: client(k), ...datagram([27_016, 1_024 + k], 300) },
  ],
])('%s are no flood in a sample', async (_, like) => {
  expect(await typesOf(met(600, like), 'one', 1_000)).toEqual(new Set());
});

test('programs of the own network that wait for a service are no flood in a sample', async () => {
  const waiting = met(100, (k) => ({ from: `192.0.3.${1 + (k % 9)}`, ...SYN }));
  expect(await typesOf(waiting, 'one', 1_000)).toEqual(new Set());
});

test('nor is one stream', async () => {
  const [stream] = met(1, () => datagram([5_004, 5_004], 0));
  const there = { packets: 2_400, bytes: 3e6 };
  expect(await typesOf([{ ...stream!, at: 9, tookMs: 4_000, there }], 'one', 1_000)).toEqual(
    new Set(),
  );
});

test('a ping that a sample of a thousand happened to meet is no flood', async () => {
  const pings: readonly Passing[] = Array.from({ length: 8 }, (_, k) => ({
    at: 2 + k,
    from: client(k),
    to: SERVER,
    ports: [0, 0x0800],
    protocol: 1,
    there: { packets: 1, bytes: 84 },
  }));
  expect(await typesOf(pings, 'one', 1_000)).toEqual(new Set());
});

test('a download that is told once a minute is no burst', async () => {
  // Five thousand packets a second for a minute, in one record.
  const download: Passing = {
    at: 75,
    tookMs: 60_000,
    from: client(7),
    to: SERVER,
    ports: [50_000, 443],
    there: { packets: 300_000, bytes: 300_000 * 52, flags: 0x18 },
    back: { packets: 300_000, bytes: 300_000 * 1_450, flags: 0x18 },
  };
  const traffic = sorted(web(10, 80), [download]);
  expect(await typesOf(traffic, 'both')).toEqual(new Set());
  expect(await typesOf(traffic, 'one')).toEqual(new Set());
});
