import { deserialize, serialize } from 'node:v8';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { renew } from '#proto/bounded-map.ts';
import {
  clear,
  entriesOf,
  evict,
  holds,
  type Lru,
  lruOf,
  newLru,
  peek,
  put,
  remove,
  sizeOf,
  touch,
} from '#proto/lru.ts';

const SEED = 20_261_229;

type Tables = { lru: Lru<number, number>; readonly model: Map<number, number> };

/** Each operation is applied both to the LRU table and to a Map that models it by insertion order. */
const OPERATIONS = {
  touch: ({ lru, model }: Tables, key: number, value: number, sizeMax: number) => {
    touch(lru, key, value, sizeMax);
    renew(model, key, value, sizeMax);
  },
  put: ({ lru, model }: Tables, key: number, value: number, sizeMax: number) => {
    put(lru, key, value, sizeMax);
    if (model.has(key)) model.set(key, value);
    else renew(model, key, value, sizeMax);
  },
  remove: ({ lru, model }: Tables, key: number) => {
    expect(remove(lru, key)).toBe(model.get(key));
    model.delete(key);
  },
  evict: ({ lru, model }: Tables) => {
    const [oldest] = model;
    expect(evict(lru)).toEqual(oldest);
    if (oldest !== undefined) model.delete(oldest[0]);
  },
  clear: ({ lru, model }: Tables) => {
    clear(lru);
    model.clear();
  },
  save: (tables: Tables) => {
    tables.lru = deserialize(serialize(tables.lru));
  },
  migrate: (tables: Tables) => {
    tables.lru = lruOf(tables.model);
  },
};

test(`it holds what a Map holds, in the same order, whatever is done to it (seed ${SEED})`, () => {
  const name = fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom('touch', 'put', 'remove') },
    fc.constantFrom(...(Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[])),
  );
  const steps = fc.array(fc.tuple(name, fc.nat(7)), { minLength: 10, maxLength: 60 });
  const property = fc.property(fc.integer({ min: 1, max: 6 }), steps, (sizeMax, all) => {
    const tables: Tables = { lru: newLru(), model: new Map() };
    for (const [value, [operation, key]] of all.entries()) {
      OPERATIONS[operation](tables, key, value, sizeMax);
      const { lru, model } = tables;
      expect(`${entriesOf(lru)} ${sizeOf(lru)} ${holds(lru, key)} ${peek(lru, key)}`).toBe(
        `${[...model]} ${model.size} ${model.has(key)} ${model.get(key)}`,
      );
    }
  });
  fc.assert(property, { seed: SEED, numRuns: 300 });
});

test.each([
  ['one key is used again and again', () => 0],
  ['every key is new', (k: number) => -k],
])('a large table is about as fast as a small one when %s', (_, keyAt) => {
  const usAt = (size: number): number => {
    const lru = lruOf(Array.from({ length: size }, (_, k) => [k, k] as const));
    const before = process.threadCpuUsage();
    for (let k = 0; k < 200_000; k += 1) touch(lru, keyAt(k), k, size);
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  };
  // The kernel may count in ticks, so a short run can seem to take no time.
  const smallUs = Math.max(10_000, usAt(64));
  expect(usAt(40_000)).toBeLessThan(20 * smallUs);
});

test('a Map is refused where the table would be large', () => {
  expect(() => renew(new Map(), 'key', 1, 4_096)).toThrow('must be an Lru');
});
