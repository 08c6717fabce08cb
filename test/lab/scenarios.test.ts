import { expect, test } from 'vitest';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { BATCH_MAX, PACKET, recordsOf } from '#proto/flow-batch.ts';
import { captureOf, isArp } from './packet.ts';
import { captureBytes, fileOf, make, SCENARIOS, seedOf } from './scenarios.ts';

const attacks = SCENARIOS.filter((one) => one.class !== 'benign');

test('every scenario makes a capture in which each packet can be read and nothing goes back in time', () => {
  for (const scenario of attacks) {
    const { packets, attackUs } = make(scenario, 'development', 1);
    const reader = captureReader(0, BATCH_MAX);
    const batches = reader.push(captureOf(packets));
    const { batch, truncated } = reader.end();
    expect(truncated, scenario.name).toBe(false);
    const { counts } = reader;
    expect([counts.packets, counts.malformed], scenario.name).toEqual([packets.length, 0]);
    expect(counts.notIp, scenario.name).toBeLessThanOrEqual(packets.filter(isArp).length);
    let lastUs = 0;
    // Count and assert once, because an assertion for each of a million packets is too slow.
    let backwards = 0;
    for (const { bytes, count } of batch === undefined ? batches : [...batches, batch]) {
      const view = recordsOf(bytes);
      for (let row = 0; row < count; row += 1) {
        const timeUs = PACKET.get.timeUs(view, row);
        if (timeUs < lastUs) backwards += 1;
        lastUs = timeUs;
      }
    }
    expect(backwards, scenario.name).toBe(0);
    expect(attackUs).toBeLessThan(lastUs);
  }
});

test('a seed makes the same bytes again, another one others', () => {
  for (const scenario of attacks.slice(0, 8)) {
    const once = captureBytes(scenario, 'test', 2);
    expect(captureBytes(scenario, 'test', 2)).toEqual(once);
    expect(captureBytes(scenario, 'test', 3)).not.toEqual(once);
  }
});

test('development and test share no seed and no file', () => {
  const all = (split: 'development' | 'test') =>
    SCENARIOS.flatMap(({ name }) =>
      Array.from({ length: 20 }, (_, variant) => seedOf(split, name, variant)),
    );
  const test = new Set(all('test'));
  expect(test.size).toBe(SCENARIOS.length * 20);
  expect(all('development').filter((seed) => test.has(seed))).toEqual([]);
  const names = new Set(SCENARIOS.map((one) => fileOf(one, 'test', 1)));
  expect(names.size).toBe(SCENARIOS.length);
});
