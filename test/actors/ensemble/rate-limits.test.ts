/** A flood is not only reported: the policies that validators derive from its reports apply to its packets, for as long as it lasts. */

import { describe, expect, test } from 'vitest';
import type { AttackVector } from '#actors/ensemble/attack-vectors.ts';
import { config } from '#actors/ensemble/config.ts';
import { limitFor, type RateLimits } from '#actors/ensemble/rate-limits.ts';
import type { Subject } from '#actors/ensemble/subjects.ts';
import { newCrowdedLru } from '#proto/crowded-lru.ts';
import { defaultParameters } from '#proto/genesis.ts';
import { sizeOf } from '#proto/lru.ts';
import { visitors } from '#test/lab/busy-server.ts';
import { sendWave, type Wave } from '#test/lab/campaigns.ts';
import { ICMP, type LabPacket, UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { coverageOf, rulesFrom } from '../../../bench/detection/evaluation/coverage.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Header = Omit<LabPacket, 'timeUs' | 'from' | 'to'>;

const wave = (vector: Wave['vector'], port?: number, more: Partial<Wave> = {}): Wave => ({
  ...{ vector, port, fromS: 0, lastsS: 5, perSecond: 300 },
  ...more,
});

/** The limits as `<IP protocol>/<port>`, and the longest time for which none applied. The target has `visits` a second on port 443. */
const flooded = async (waves: readonly Wave[], visits = 0, visitedS = 5) => {
  const past = (scene: Scene): void => {
    const site = { server: scene.inside(2), port: 443 };
    if (visits > 0)
      visitors(scene, site, visits, scene.beganUs - 5e6, scene.beganUs + visitedS * 1e6);
  };
  const make = (scene: Scene): void => {
    for (const one of waves) sendWave(scene, scene.inside(2), scene.outside, one);
  };
  const scenario = { ...scenarioNamed('coffee-break'), past, make };
  const { told, inbound } = await judgeVariant(scenario, 'development', 1, false);
  const limits = rulesFrom(told).map(
    ({ protocol = '*', ports }) => `${protocol}/${ports?.from ?? '*'}`,
  );
  return { limits: limits.sort(), gapS: coverageOf(inbound(), told).gapS };
};

const LATER = { fromS: 5 };

test.each([
  ['changes its protocol', [wave('syn', 80), wave('udp', 53, { fromS: 24 })], ['17/53', '6/80']],
  ['changes to one without ports', [wave('syn', 80), wave('icmp', 0, LATER)], ['1/*', '6/80']],
  ['moves to another port', [wave('udp', 7_000), wave('udp', 7_001, LATER)], ['17/*', '17/7000']],
  ['spreads over all ports', [wave('syn', 80), wave('syn', undefined, LATER)], ['6/*', '6/80']],
  ['has three vectors at once', [wave('syn'), wave('udp'), wave('icmp')], ['1/*', '17/*', '6/*']],
])('the limits follow a flood that %s', async (_, waves, limits) => {
  const result = await flooded(waves);
  expect(result.limits).toEqual(limits);
  expect(result.gapS).toBeLessThanOrEqual(2);
});

test.each([
  ['syn', 443, '6/443'],
  ['syn', 8_080, '6/*'],
  ['ack', 8_080, '6/*'],
  ['icmp', 0, '1/*'],
  ['esp', 0, '*/*'],
] as const)(
  'at a busy server the limit is on the flood, not on its visitors: %s %i',
  async (vector, port, limit) => {
    const { limits, gapS } = await flooded([wave(vector, port)], 100);
    expect(limits).toEqual([limit]);
    expect(gapS).toBeLessThanOrEqual(2);
  },
);

test('the visitors that remain after a flood do not widen its limit', async () => {
  const { limits } = await flooded([wave('syn', 80, { perSecond: 3_000, lastsS: 1 })], 0.3, 15);
  expect(limits).toEqual(['6/80']);
});

test('pings beside a flood, which would not be reported by themselves, get no limit', async () => {
  const { limits } = await flooded([wave('syn'), wave('icmp', 0, { perSecond: 60 })]);
  expect(limits).toEqual(['6/*']);
});

test('a flood that outlasts its policy gets the next one within seconds', async () => {
  const { limits, gapS } = await flooded([wave('syn', 80, { lastsS: 640, perSecond: 20 })]);
  expect(limits).toEqual(['6/80', '6/80']);
  expect(gapS).toBeLessThan(10);
});

test('the limit on a tunnel does not inherit the port of earlier beacons to its server', async () => {
  const scenario = scenarioNamed('callbacks');
  const make = ({ packets, inside, outside, beganUs }: Scene): void => {
    const [from, to] = [inside(20), outside()];
    const exchange = (atS: number, asked: Header, answered: Header): void => {
      const timeUs = beganUs + atS * 1e6;
      packets.push({ ...asked, from, to, timeUs });
      packets.push({ ...answered, from: to, to: from, timeUs: timeUs + 5_000 });
    };
    for (let k = 0; k < 80; k += 1) {
      const beacon = { protocol: UDP, payload: 300, fromPort: 40_000 + k, toPort: 443 };
      exchange(5_000 + 60 * k, beacon, { ...beacon, fromPort: 443, toPort: beacon.fromPort });
    }
    for (let k = 0; k < 200; k += 1) {
      const ping = { protocol: ICMP, icmpType: 8, payload: 32 };
      exchange(11_000 + k / 4, ping, { ...ping, icmpType: 0, payload: 100 + k });
    }
  };
  const { told } = await judgeVariant({ ...scenario, make }, 'development', 1, false);
  const limits = rulesFrom(told).map(({ protocol, ports }) => `${protocol}/${ports?.from ?? '*'}`);
  expect([...new Set(limits)]).toEqual(['17/443', '1/*']);
});

describe('the reports that ask for a limit', () => {
  const settings = config.parse({});
  const ask = (limits: RateLimits, atS: number, vector: AttackVector, target = '192.0.2.9') => {
    const subject = { kind: 'flow', target, firstMs: atS * 1000, lastMs: atS * 1000 } as Subject;
    return limitFor(settings, limits, subject, [vector]);
  };
  const WEB = { protocol: 'tcp', port: 80 };

  test('come soon after the end of the first two policies, and seldom in the rest of a day', () => {
    const limits: RateLimits = newCrowdedLru();
    const seconds = Array.from({ length: 86_400 }, (_, atS) => atS);
    const asked = seconds.filter((atS) => ask(limits, atS, WEB).isDue);
    const [firstS, secondS] = defaultParameters.ttlLadderS as [number, number];
    const gapS = (endS: number): number => asked.find((atS) => atS >= endS)! - endS;
    expect([gapS(firstS), gapS(firstS + 5 + secondS)]).toEqual([5, 30]);
    expect(asked.length).toBeLessThan(300);
  });

  test('name four ports at most, and then all', () => {
    const limits: RateLimits = newCrowdedLru();
    const wanted = [1, 2, 3, 4, 5, 6, 1].map((port) => ask(limits, 0, { ...WEB, port }));
    expect(wanted.filter((one) => one.isDue).map((one) => one.limit.port)).toEqual([1, 2, 3, 4, 0]);
  });

  test('begin anew after the clock was set back', () => {
    const limits: RateLimits = newCrowdedLru();
    expect([3_600, 3_601, 2, 3].map((atS) => ask(limits, atS, WEB).isDue)).toEqual([
      true,
      false,
      true,
      false,
    ]);
  });

  test('are remembered for a bounded number of targets', () => {
    const limits: RateLimits = newCrowdedLru();
    for (let k = 0; k <= settings.incidentsMax; k += 1) ask(limits, 0, WEB, `host ${k}`);
    expect(sizeOf(limits)).toBe(settings.incidentsMax);
  });
});
