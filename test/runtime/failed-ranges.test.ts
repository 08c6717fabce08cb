import fc from 'fast-check';
import { expect, test } from 'vitest';
import { FailedRanges, failedRangesBytes, RANGES_MAX } from '#runtime/mailbox/failed-ranges.ts';

const open = () => new FailedRanges(new SharedArrayBuffer(failedRangesBytes), 0);

test('a number counts as failed exactly if its last attempt has failed', () => {
  const attempt = fc.record({ ahead: fc.integer({ min: 1, max: 12 }), fails: fc.boolean() });
  const first = fc.constantFrom(0, 2 ** 52);
  const property = fc.property(first, fc.array(attempt, { maxLength: 100 }), (from, attempts) => {
    const [failed, model] = [open(), new Map<number, boolean>()];
    let accepted = from;
    for (const { ahead, fails } of attempts) {
      const n = accepted + ahead;
      model.set(n, fails);
      if (fails) failed.add([n, n], accepted);
      else {
        failed.remove(n);
        accepted = n;
      }
    }
    expect([...model.keys()].map((n) => failed.has(n))).toEqual([...model.values()]);
  });
  fc.assert(property, { seed: 15, numRuns: 200 });
});

test('removing a span removes exactly its numbers', () => {
  const number = fc.integer({ min: 1, max: 40 });
  const property = fc.property(
    fc.uniqueArray(number, { maxLength: 30 }),
    number,
    number,
    (all, a, b) => {
      const [failed, first, last] = [open(), Math.min(a, b), Math.max(a, b)];
      const numbers = Array.from({ length: 40 }, (_, k) => k + 1);
      let accepted = 0;
      for (const n of numbers) {
        if (all.includes(n)) failed.add([n, n], accepted);
        else accepted = n;
      }
      failed.remove(first, last);
      const left = numbers.filter((n) => all.includes(n) && (n < first || n > last));
      expect(numbers.filter((n) => failed.has(n))).toEqual(left);
      expect(failed.highestUpTo(last)).toBe(left.findLast((n) => n <= last) ?? 0);
    },
  );
  fc.assert(property, { seed: 15, numRuns: 300 });
});

test('what was confirmed before it failed stays confirmed', () => {
  const failed = open();
  failed.add([1, 2], 5);
  failed.add([4, 7], 5);
  expect([1, 2, 4, 5, 6, 7, 8].filter((n) => failed.has(n))).toEqual([6, 7]);
});

test('beyond its size it forgets the oldest runs', () => {
  const failed = open();
  const numbers = Array.from({ length: RANGES_MAX + 3 }, (_, k) => 10 * (k + 1));
  for (const n of numbers) failed.add([n, n + 2], n - 1);
  expect(numbers.filter((n) => !failed.has(n))).toEqual([10, 20, 30]);
  failed.remove(101);
  expect([40, 50, 100, 101, 102].filter((n) => failed.has(n))).toEqual([50, 100, 102]);
});
