import fc from 'fast-check';
import { expect, test } from 'vitest';
import { admit, type CrowdedLru, dismiss, newCrowdedLru } from '#proto/crowded-lru.ts';
import { entriesOf, holds, newLru, sizeOf, touch } from '#proto/lru.ts';

const SEED = 1;
const MAX = 64;
const always = (): boolean => true;

/** Uses each of `count` keys `burst` times in a row, and returns how many of them the table held. */
const round = (table: CrowdedLru<number>, name: string, count: number, burst = 1): number => {
  let held = 0;
  for (let k = 0; k < count; k += 1) {
    if (holds(table, `${name} ${k}`)) held += 1;
    for (let use = 0; use < burst; use += 1) admit(table, `${name} ${k}`, k, MAX, always);
  }
  return held;
};

test.each([
  [MAX + 1, 1],
  [4 * MAX, 1],
  [2 * MAX, 3],
])('of %d keys that take turns with %d uses each, all that fit but one stay', (count, burst) => {
  const table = newCrowdedLru<number>();
  const held = [0, 1, 2].map(() => round(table, 'host', count, burst));
  expect(held).toEqual([0, MAX - 1, MAX - 1]);
});

test('keys that were guests take the place of those that are no longer used', () => {
  const table = newCrowdedLru<number>();
  round(table, 'host', 2 * MAX);
  expect([0, 1, 2].map(() => round(table, 'host', MAX))).toEqual([0, 0, MAX]);
});

test('keys that never return are evicted oldest first, and leave a bounded trace', () => {
  const table = newCrowdedLru<number>();
  round(table, 'forged', 10 * MAX);
  expect(entriesOf(table).map(([, k]) => k - 9 * MAX)).toEqual([...Array(MAX).keys()]);
  expect(sizeOf(table.evicted)).toBe(3 * MAX);
});

test('a key that was evicted when it was no longer in use returns as a new one', () => {
  const table = newCrowdedLru<string>();
  const gone = [...'abcad'].map((key) => admit(table, key, key, 2, (one) => one !== 'a'));
  expect(gone.slice(2)).toEqual([
    { value: 'a', wasInUse: false },
    { value: 'b', wasInUse: true },
    { value: 'c', wasInUse: true },
  ]);
});

test('where a plain Lru with one slot less holds a key, only a guest is missed, and only once', () => {
  const size = 8;
  const uses = fc.array(fc.nat(20).map(String), { minLength: 100, maxLength: 200 });
  const property = fc.property(uses, (keys) => {
    const [table, plain] = [newCrowdedLru<true>(), newLru<string, true>()];
    const guests = new Set<string>();
    for (const key of keys) {
      const wasGuest = guests.delete(key);
      const isDue = holds(plain, key);
      if (isDue && !wasGuest && !holds(table, key)) return false;
      admit(table, key, true, size, always);
      touch(plain, key, true, size - 1);
      if (table.guest === key) guests.add(key);
      if ((isDue && table.guest === key) || sizeOf(table) > size) return false;
    }
    return true;
  });
  fc.assert(property, { seed: SEED, numRuns: 100 });
});

test('the other entries keep their times of use when one is dismissed', () => {
  const table = newCrowdedLru<string>();
  for (const key of 'abcd') admit(table, key, key, MAX, always);
  for (const key of 'axc') dismiss(table, key);
  expect(table.keys.map((key, slot) => `${key}${table.usedAt[slot]}`)).toEqual(['d4', 'b2']);
});
