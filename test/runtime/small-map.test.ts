import fc from 'fast-check';
import { expect, test } from 'vitest';
import { SmallMap } from '#runtime/mailbox/small-map.ts';

test('a small map behaves like a Map', () => {
  const KEYS = [0, 1, '', '1'];
  const calls = fc.array(fc.tuple(fc.boolean(), fc.constantFrom(...KEYS)), { maxLength: 40 });
  const property = fc.property(calls, (all) => {
    const [small, model] = [new SmallMap(), new Map()];
    for (const [n, [isSet, key]] of all.entries()) {
      if (isSet) for (const map of [small, model]) map.set(key, { n });
      else expect(small.delete(key)).toBe(model.delete(key));
      expect(KEYS.map((one) => small.get(one))).toEqual(KEYS.map((one) => model.get(one)));
      expect([...small.values()]).toEqual([...model.values()]);
    }
  });
  fc.assert(property, { seed: 1 });
});
