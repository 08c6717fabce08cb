import fc from 'fast-check';
import { expect, test } from 'vitest';
import { follow, newSequence } from '#actors/telemetry/exporters/sequence.ts';

const SEED = 20_261_226;

test(`an exporter that numbers by RFC 7011 has lost nothing, also where packets have templates alone (seed ${SEED})`, () => {
  const counts = fc.array(fc.integer({ min: 0, max: 8 }), { maxLength: 30 });
  const property = fc.property(counts, fc.nat({ max: 2 ** 32 - 1 }), (all, first) => {
    const sequence = newSequence();
    let number = first;
    for (const count of all) {
      expect(follow(sequence, number, count)).toBe(0);
      number = (number + count) >>> 0;
    }
  });
  fc.assert(property, { seed: SEED });
});

test('records that are missing behind such a packet are counted', () => {
  const sequence = newSequence();
  const lost = (
    [
      [10, 0],
      [10, 4],
      [21, 2],
    ] as const
  ).map(([number, count]) => follow(sequence, number, count));
  expect(lost).toEqual([0, 0, 7]);
});
