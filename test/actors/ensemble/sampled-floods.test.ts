/** Floods and legitimate peaks in a router's samples, from the collector to the report. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { endWords } from '#actors/ensemble/explain/ends.ts';
import { habitWords } from '#actors/ensemble/explain/habit-words.ts';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { err } from '#proto/result.ts';
import { ICMP, TCP, UDP } from '#test/lab/packet.ts';
import { SAMPLED_FLOODS } from '#test/lab/sampled/floods.ts';
import {
  AFTER,
  ALWAYS,
  CHANGE_S,
  type Link,
  type Span,
  sample,
  serve,
  WEB,
} from '#test/lab/sampled/link.ts';
import { SAMPLED_PEAKS } from '#test/lab/sampled/peaks.ts';
import { judgeSamples, type Variant } from '../../../bench/detection/evaluation/sampled-variant.ts';
import { evidenceIn } from './lab-packets.ts';

const [SFLOW, NETFLOW] = [1, 2];

/** The high sampling rate keeps the scenes small. */
const judged = (make: (link: Link) => void, more: Partial<Variant> = {}) =>
  judgeSamples(make, {
    ...{ name: '', split: 'development', variant: SFLOW, isInbound: false, sampling: 4_096 },
    ...more,
  });

test.each([
  ['syn', SFLOW, true],
  ['syn-ack', NETFLOW, true],
  ['flags', SFLOW, true],
  ['misplaced-udp', NETFLOW, true],
  ['amplification', SFLOW, true],
  ['fragments', NETFLOW, true],
  ['icmp', SFLOW, true],
  ['ack', NETFLOW, false],
  ['udp', SFLOW, false],
  ['protocols', NETFLOW, false],
] as const)(
  'the flood %s is one incident that blames no sender',
  async (name, variant, isInbound) => {
    const { incidents, floodedS } = await judged(SAMPLED_FLOODS[name], {
      name,
      variant,
      isInbound,
    });
    expect(floodedS).toBeGreaterThan(0);
    const floods = incidents.filter(({ threat }) => threat !== 'anomaly');
    expect(floods).toMatchObject([{ threat: 'ddos', source: '', action: 'rate_limit' }]);
  },
);

test.each(Object.entries(SAMPLED_PEAKS))('the peak %s leads to no policy', async (name, make) => {
  for (const [variant, isInbound] of [
    [NETFLOW, false],
    [SFLOW, true],
  ] as const) {
    const { incidents } = await judged(make, { name, variant, isInbound, sampling: 8_192 });
    expect(incidents.filter(({ action }) => action !== 'none')).toEqual([]);
  }
});

const reflection =
  (content: object, span: Span = AFTER, perSecond = 80_000) =>
  (link: Link): void =>
    serve(link, span, perSecond, {
      ...{ protocol: TCP, port: 80, isClient: true },
      parts: [['in', 1, { flags: 0x12, ...content }]],
    });

test.each([
  ['its port', { toPort: 443 }, [443]],
  ['all ports', {}, []],
])('the reports of a flood ask for one limit on %s', async (_, content, ports) => {
  const { told } = await judged(reflection(content));
  const limits = told.map(({ payload }) => `${payload.protocol} ${payload.dst_ports}`);
  expect(new Set(limits)).toEqual(new Set([`tcp ${ports}`]));
});

test('a report gives its estimate in words, and can be replayed', async () => {
  const [report] = (await judged(reflection({}))).told;
  const texts = report!.payload.engines[0]!.reasons.map(
    ({ feature, value, limit }) => habitWords(feature.slice('habit.'.length), value, limit).text,
  );
  expect(texts).toEqual([
    expect.stringMatching(/^[\d,]+ SYN-ACKs, .* within a minute, .* \(limit [\d,]+\)$/),
    expect.stringMatching(/^the target usually gets up to [\d,]+ a minute$/),
    'these are estimates from one packet in 4,096',
  ]);
  const again = replay(report!.payload, evidenceIn(report!), () => err('no rule has voted'));
  expect(again).toMatchObject({ value: { same: true } });
});

test('a lasting flood is not learned, and its reports end with it', async () => {
  const { told } = await judged((link) => {
    reflection({}, [CHANGE_S, CHANGE_S + 600], 35_000)(link);
    reflection({}, [CHANGE_S + 600, CHANGE_S + 900], 2_000)(link);
  });
  const { first_seen_ms: firstMs, last_seen_ms: lastMs } = told.at(-1)!.payload;
  expect((lastMs - firstMs) / 1000).toSatisfy((lastedS: number) => lastedS > 480 && lastedS < 640);
});

test('the responses to a SYN flood do not hide an ACK flood beside it', async () => {
  const parts = [
    ['in', 1, { flags: 0x02 }],
    ['out', 1, { flags: 0x12 }],
    ['in', 1, { flags: 0x10 }],
  ] as const;
  const { floodedS } = await judged((link) =>
    serve(link, AFTER, 120_000, { protocol: TCP, port: 443, parts }),
  );
  expect(floodedS).toBeGreaterThan(0);
});

test('a crowd is no flood of a host whose responses mostly take another route', async () => {
  const inbound = { ...WEB, parts: WEB.parts.filter(([way]) => way === 'in') };
  const { incidents } = await judged(
    (link) => {
      serve(link, ALWAYS, 20_000, inbound);
      serve(link, AFTER, 300_000, inbound);
    },
    { sampling: 8_192 },
  );
  expect(incidents).toEqual([]);
});

test('the windows take neither the calls of a server for a flood, nor the visitors of one that is down', async () => {
  const calls = {
    protocol: UDP,
    port: 3_478,
    peers: 600,
    parts: [['in', 1, { payload: 900 }]],
  } as const;
  const meeting = await judged((link) => serve(link, [CHANGE_S, CHANGE_S + 30], 250_000, calls), {
    isInbound: true,
    sampling: 1_024,
  });
  const outage = await judged(SAMPLED_PEAKS.outage, { name: 'outage', sampling: 2_048 });
  expect([meeting.incidents, outage.incidents]).toEqual([[], []]);
});

const datagrams = (link: Link, span: Span, perSecond: number, port: number, peers: number): void =>
  serve(link, span, perSecond, {
    protocol: UDP,
    port,
    peers,
    parts: [['in', 1, { payload: 900 }]],
  });

test('carpet bombing is one report that names the network and leads to no policy', async () => {
  const { incidents, told } = await judged((link) =>
    sample(link, AFTER, 60_000, () => ({
      ...{ from: link.outside(), to: link.inside(link.rng.between(1, 250)), protocol: TCP },
      ...{ fromPort: 443, toPort: link.rng.between(1_024, 65_535), flags: 0x12 },
    })),
  );
  expect(incidents).toMatchObject([{ threat: 'ddos', source: '', target: '', action: 'none' }]);
  expect(endWords(told[0]!.payload, evidenceIn(told[0]!)).to).toMatch(/^[\d.]+\.0\/24$/);
});

test.each([
  [
    'is named, and not dropped',
    80,
    200_000,
    [{ threat: 'dos', source: expect.stringMatching(/\d/), action: 'rate_limit' }],
  ],
  ['may be a tunnel at a lower rate', 80, 60_000, []],
  ['may be a stream at another port', 5_004, 200_000, []],
])('a single sender of datagrams %s', async (_, port, perSecond, expected) => {
  const { incidents } = await judged((link) => datagrams(link, AFTER, perSecond, port, 1));
  expect(incidents).toMatchObject(expected);
});

test.each([
  [700_000, 1],
  [150_000, 0],
])(
  '%d datagrams a second between fixed ports are %d incidents if no response is sampled',
  async (perSecond, count) => {
    const flood = (link: Link) => datagrams(link, AFTER, perSecond, 27_016, 100);
    expect((await judged(flood, { isInbound: true, sampling: 16_384 })).incidents).toHaveLength(
      count,
    );
  },
);

test('the limit spares the port of a service that was there before', async () => {
  const { told } = await judged((link) => {
    datagrams(link, ALWAYS, 20_000, 80, 100);
    datagrams(link, AFTER, 130_000, 22, 100);
  });
  expect(told[0]?.payload.dst_ports).toEqual([22]);
});

test('a flood of resets is found although it grows slowly', async () => {
  const { floodedS } = await judged((link) => {
    for (let minute = 0; minute < 8; minute += 1)
      reflection({ flags: 0x04 }, [60 * minute, 60 * minute + 60], 3_000 * 1.7 ** minute)(link);
  });
  expect(floodedS).toBeDefined();
});

test('the outage of a service excuses no SYNs to another port', async () => {
  const { floodedS } = await judged((link) => {
    serve(link, [0, CHANGE_S], 200_000, WEB);
    serve(link, [CHANGE_S + 20, AFTER[1]], 130_000, {
      protocol: TCP,
      port: 22,
      parts: [['in', 1, { flags: 0x02 }]],
    });
  });
  expect(floodedS).toBeGreaterThan(0);
});

test('the many calls of a few gateways are no flood', async () => {
  const calls = (link: Link): void => {
    const gateways = Array.from({ length: 16 }, link.outside);
    sample(link, [CHANGE_S, CHANGE_S + 10], 40_000, () => {
      const call = link.rng.between(0, 799);
      const ports = { fromPort: 20_000 + 2 * call, toPort: 30_000 + 2 * call };
      return { from: gateways[call % 16]!, to: link.server, protocol: UDP, payload: 172, ...ports };
    });
  };
  const { incidents } = await judged(calls, { variant: NETFLOW, isInbound: true, sampling: 64 });
  expect(incidents.filter(({ action }) => action !== 'none')).toEqual([]);
});

test.each([
  ['the requests of a monitor are no flood', 8, 0],
  ['no request are a flood', 3, 1],
])('echo replies to %s', async (_, icmpType, count) => {
  const parts = [
    ['out', 1, { icmpType }],
    ['in', 1, { icmpType: 0 }],
  ] as const;
  const sweep = (link: Link) =>
    serve(link, [CHANGE_S, CHANGE_S + 10], 25_000, { protocol: ICMP, port: 0, parts });
  const { incidents } = await judged(sweep, { sampling: 256 });
  expect(incidents.filter(({ action }) => action !== 'none')).toHaveLength(count);
});
