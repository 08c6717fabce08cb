import { expect, test } from 'vitest';
import { NONE, slotIndex } from '#actors/telemetry/exporters/slot-index.ts';
import { random } from '#test/kit/simulator/random.ts';

const SLOTS = 16;

test.each([1, 2, 3])('slots are found until they are removed, as in a map (seed %i)', (seed) => {
  const chance = random(seed);
  const index = slotIndex<number>(SLOTS, (slot, wanted) => slot === wanted);
  // There are few hashes, and some map to the end of the table, so entries collide and wrap around.
  const hashes = [0, 1 << 27, 2 << 27, -1, -2, -1 - (1 << 27), chance.int(0, 2 ** 32 - 1)];
  const model = new Map<number, number>();
  for (let step = 0; step < 2_000; step += 1) {
    const slot = chance.int(0, SLOTS - 1);
    const known = model.get(slot);
    if (known === undefined) {
      const hash = hashes[chance.int(0, hashes.length - 1)]!;
      model.set(slot, hash);
      index.add(hash, slot);
    } else {
      model.delete(slot);
      index.remove(known, slot);
      expect(index.find(known, slot)).toBe(NONE);
    }
    expect([...model].filter(([one, hash]) => index.find(hash, one) !== one)).toEqual([]);
  }
});

test('to remove a slot that is not there is an error, and no endless search', () => {
  expect(() => slotIndex(SLOTS, () => true).remove(7, 3)).toThrow('slot 3 is not in the index');
});
