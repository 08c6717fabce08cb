/**
 * When a network card merges segments, the model takes any download for part of a flood. Only the number and uniformity of the flows
 * tell the two apart.
 */

import { expect, test } from 'vitest';
import { burdens, type ServerLoads } from '#actors/ensemble/server-load.ts';
import { CONTEXT } from '#proto/context.ts';
import { newLru } from '#proto/lru.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Flows = {
  everyMs: number;
  openMs: number;
  bytes?: (n: number) => number;
  target?: string;
  context?: number;
};

/** Returns the 1-based number of the first flow that counts as a burden on its server, or 0 if none of 5,000 does. */
const firstBurden = (flows: Flows, loads: ServerLoads = newLru(), fromMs = 0): number => {
  const { everyMs, openMs, bytes = () => 11_000, target = 'a', context = 0 } = flows;
  return (
    1 +
    Array.from({ length: 5_000 }).findIndex((_, n) => {
      const firstMs = fromMs + n * everyMs;
      return burdens(
        loads,
        { source: 'client', target, firstMs, lastMs: firstMs + openMs },
        bytes(n),
        context,
      );
    })
  );
};
const varied = (n: number): number => 3_000 + 7_000 * (n % 4);

test('answered flows weigh by how long they were open, and less where their answers differ', () => {
  expect(firstBurden({ everyMs: 1, openMs: 5 })).toBe(305);
  expect(firstBurden({ everyMs: 1, openMs: 5, bytes: (n) => 11_000 + (n % 90) })).toBe(305);
  expect(firstBurden({ everyMs: 0.01, openMs: 5, bytes: varied })).toBeCloseTo(3_000, -2);
  expect(firstBurden({ everyMs: 1, openMs: 12_000 })).toBe(101);
  expect(firstBurden({ everyMs: 1, openMs: 12_000, context: CONTEXT.stalled })).toBe(21);
  expect(firstBurden({ everyMs: 1, openMs: 110_000, context: CONTEXT.stalled })).toBe(5);
  expect(firstBurden({ everyMs: 1, openMs: 5, bytes: () => 0 })).toBe(1);
});

test('what comes slowly never adds up, and each server has its own load, which ends with its recording', () => {
  expect(firstBurden({ everyMs: 40, openMs: 5 })).toBe(0);
  const loads: ServerLoads = newLru();
  const flood = { everyMs: 1, openMs: 5 };
  firstBurden(flood, loads, 1e9);
  expect(firstBurden({ ...flood, target: 'b' }, loads, 1e9)).toBe(305);
  expect(firstBurden(flood, loads, 0)).toBe(305);
});

const fetches =
  (count: number, everyUs: number, bytes: (n: number) => number, isCrowd = false) =>
  (scene: Scene) => {
    const ends = { client: scene.inside(30), server: scene.inside(20), port: 80, tripUs: 300 };
    for (let n = 0; n < count; n += 1) {
      const atUs = scene.beganUs + n * everyUs;
      const client = isCrowd ? scene.outside() : ends.client;
      const line = talk(scene, {
        ...ends,
        client,
        clientPort: 20_000 + n,
        atUs,
        segmentBytes: 7_240,
      });
      line.open();
      line.say('client', 330, `GET /f${n}.js HTTP/1.1\r\n`);
      line.say('server', bytes(n), 'HTTP/1.1 200 OK\r\n');
      line.close('server');
    }
  };

const incidentsOf = async (make: (scene: Scene) => void) => {
  const scenario = { ...scenarioNamed('coffee-break'), make };
  return (await judgeVariant(scenario, 'development', 1, true)).incidents;
};

test('neither downloads nor a crowd flood a server, and the model still finds a client that does', async () => {
  const threatsOf = async (make: (scene: Scene) => void) =>
    (await incidentsOf(make)).map(({ threat }) => threat);
  expect(await threatsOf(fetches(12, 1_000, () => 11_600))).toEqual([]);
  expect(await threatsOf(fetches(300, 1_000, varied))).toEqual([]);
  expect(await threatsOf(fetches(400, 50_000, () => 11_600))).toEqual([]);
  expect(await threatsOf(fetches(600, 16_000, () => 11_600, true))).toEqual([]);
  expect(await threatsOf(fetches(600, 16_000, () => 11_600))).toEqual(['dos']);
});

test('a client that goes on after the rules have reported it is dropped, however its answers differ', async () => {
  const incidents = await incidentsOf(fetches(1_500, 1_200, varied));
  expect(incidents.map(({ action }) => action)).toEqual(['drop']);
});

test('what the model says of a flood is not held against a visitor who loads a large page meanwhile', async () => {
  const make = (scene: Scene): void => {
    fetches(1_500, 1_200, () => 11_600)(scene);
    const ends = { client: scene.outside(), server: scene.inside(20), port: 80, tripUs: 2_000 };
    const line = talk(scene, { ...ends, atUs: scene.beganUs + 3e6 });
    line.open();
    for (let n = 0; n < 300; n += 1) {
      line.say('client', 330, `GET /f${n}.js HTTP/1.1\r\n`);
      line.say('server', varied(n), 'HTTP/1.1 200 OK\r\n');
    }
  };
  const incidents = await incidentsOf(make);
  expect(incidents.map(({ action }) => action)).toEqual(['drop']);
});
