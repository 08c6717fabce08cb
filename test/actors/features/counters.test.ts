/** The ring buffers of counters, checked against a plain list of events. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  BUCKET,
  C,
  COARSE,
  COARSE_SECONDS,
  clearCounters,
  countAt,
  FINE,
  newSums,
  plus,
  RING_NUMBERS,
  settle,
  sumOf,
  sumRing,
} from '#actors/features/windows/counters.ts';

const counters = Object.values(C);
const event = fc.record({
  host: fc.nat(1),
  pauseS: fc.nat(12),
  counter: fc.constantFrom(...counters),
  amount: fc.integer({ min: 1, max: 1000 }),
});

test('two neighbours in used memory keep their sums while they begin to use further counters', () => {
  const property = fc.property(fc.array(event, { maxLength: 30 }), (events) => {
    const numbers = new Float64Array(2 * BUCKET).fill(7);
    const rings = new Float64Array(2 * RING_NUMBERS).fill(7);
    const hosts = [0, 1].map((k) => ({
      numbers,
      at: k * BUCKET,
      rings,
      ringsAt: k * RING_NUMBERS,
      width: 0,
      slowSecond: 0,
    }));
    hosts.forEach(clearCounters);
    const counted: ((typeof events)[number] & { second: number })[] = [];
    let second = 1;
    for (const one of events) {
      const host = hosts[one.host]!;
      second += one.pauseS;
      counted.push({ ...one, second });
      countAt(host, second, second * 1e6);
      plus(host, one.counter, one.amount);
      settle(host);
      for (const ring of [FINE, COARSE]) {
        const unit = ring === FINE ? 1 : COARSE_SECONDS;
        const to = Math.floor(second / unit);
        const from = to - ring.buckets + 1;
        const within = counted.filter((old) => old.host === one.host && old.second >= from * unit);
        const expected = counters.map((counter) =>
          within.reduce((sum, old) => sum + (old.counter === counter ? old.amount : 0), 0),
        );
        const sums = newSums();
        sumRing(host, ring, from, to, sums);
        expect(counters.map((counter) => sums[counter])).toEqual(expected);
        expect(counters.map((counter) => sumOf(host, ring, from, to, counter))).toEqual(expected);
      }
    }
  });
  fc.assert(property, { seed: 1, numRuns: 60 });
});
