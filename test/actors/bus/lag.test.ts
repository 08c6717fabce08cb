import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { config } from '#actors/bus/config.ts';
import { openDriver } from '#actors/bus/drivers.ts';
import { lagGauges, lagsOf } from '#actors/bus/lag.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder();
afterAll(folder.remove);

test('the lag of a consumer that asks for nothing more grows with its topic', async () => {
  const told: [string, string, number][] = [];
  const lags = lagsOf((...lag) => void told.push(lag));
  const bus = await openDriver(
    config.parse({}),
    {
      file: path.join(folder.path, 'bus.sqlite'),
      now: Date.now,
      say: () => undefined,
      appended: () => undefined,
      ends: lags.ends,
    },
    {},
  );
  const topic = TOPICS.anomalies;
  const some = (count: number) =>
    [...Array(count).keys()].map((k) => ({
      ...{ topic, key: `host ${k}`, headers: {} },
      value: new Uint8Array(1),
    }));
  await bus.publish(some(3));
  expect(told).toEqual([]); // The topic has no consumer yet.
  const page = await bus.fetch(topic, 'validator-v1', [], 2);
  if (page.outcome !== 'ok') throw new Error(page.outcome);
  lags.reached(topic, 'validator-v1', page.positions);
  await bus.publish(some(5));
  expect(told).toEqual([
    [topic, 'validator-v1', 1],
    [topic, 'validator-v1', 6],
  ]);
  await bus.close();
});

test('the first 64 groups keep their gauges when more appear, which count for the largest lag only', () => {
  const gauges = new Map<string, number>();
  const lag = lagGauges((name, value) => void gauges.set(name, value));
  for (let k = 1; k <= 65; k++) lag('t', `g${k}`, 1);
  lag('t', 'g64', 7);
  lag('t', 'g65', 9);
  expect(gauges.get('lag_records_g64')).toBe(7);
  expect(gauges.has('lag_records_g65')).toBe(false);
  expect(gauges.get('lag_records')).toBe(9);
});

test.for([
  ['site.a', 'site-a'],
  [`${'x'.repeat(36)}1`, `${'x'.repeat(36)}2`],
] as const)('a gauge that %s shares with %s shows the larger lag', ([slow, quick]) => {
  const gauges = new Map<string, number>();
  const lag = lagGauges((name, value) => void gauges.set(name, value));
  lag('t', slow, 900);
  lag('t', quick, 2);
  expect([...gauges.values()]).toEqual([900, 900]);
  lag('t', slow, 0);
  expect([...gauges.values()]).toEqual([2, 2]);
});
