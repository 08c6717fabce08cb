import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Kept, keptAt, newKept, settleAt } from '#actors/math/habits/kept.ts';
import { entriesOf } from '#proto/lru.ts';

const SEED = 20_261_221;
const SIZE_MAX = 6;

/** The reference model: a list of keys for each half of the cache, least recently used first. */
const modelOf = () => {
  const fresh: string[] = [];
  const settled: string[] = [];
  const renew = (half: string[], key: string): void => {
    if (half.includes(key)) half.splice(half.indexOf(key), 1);
    half.push(key);
    if (half.length > SIZE_MAX / 2) half.shift();
  };
  return {
    halves: { fresh, settled },
    meet: (key: string) => renew(settled.includes(key) ? settled : fresh, key),
    settle: (key: string) => {
      if (!fresh.includes(key)) return;
      fresh.splice(fresh.indexOf(key), 1);
      renew(settled, key);
    },
  };
};

const keysOf = ({ fresh, settled }: Kept<number>) => ({
  fresh: entriesOf(fresh).map(([key]) => key),
  settled: entriesOf(settled).map(([key]) => key),
});

test('the least recent gives way, in whatever order things come, come again and settle', () => {
  const step = fc.record({
    of: fc.nat(1),
    key: fc.constantFrom(...'abcdefgh'),
    settles: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      // Two caches are used in turn, so the most recently renewed entry may belong to the other one.
      const pairs = [0, 1].map(() => ({ kept: newKept<number>(SIZE_MAX), model: modelOf() }));
      for (const { of, key, settles } of steps) {
        const { kept, model } = pairs[of]!;
        keptAt(kept, key, () => 0);
        model.meet(key);
        if (settles) {
          settleAt(kept, key);
          model.settle(key);
        }
        expect(keysOf(kept)).toEqual(model.halves);
      }
    }),
    { seed: SEED, numRuns: 100 },
  );
});
