/** Floods and legitimate peaks in a router's samples, from the collector to the report. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { habitWords } from '#actors/ensemble/explain/habit-words.ts';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { err } from '#proto/result.ts';
import { TCP, UDP } from '#test/lab/packet.ts';
import { SAMPLED_FLOODS } from '#test/lab/sampled/floods.ts';
import {
  AFTER,
  ALWAYS,
  CHANGE_S,
  type Link,
  type Span,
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
    reflection({}, [CHANGE_S, CHANGE_S + 600])(link);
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
  const meeting = await judged((link) => serve(link, [CHANGE_S, CHANGE_S + 30], 1e6, calls), {
    isInbound: true,
  });
  const outage = await judged(SAMPLED_PEAKS.outage, { name: 'outage', sampling: 2_048 });
  expect([meeting.incidents, outage.incidents]).toEqual([[], []]);
});
