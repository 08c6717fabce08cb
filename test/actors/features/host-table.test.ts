import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Host } from '#actors/features/windows/host.ts';
import { find, forget, newHostTable, touch } from '#actors/features/windows/host-table.ts';
import { addSign, newSigns } from '#actors/features/windows/signs.ts';

/** Many addresses share a few hashes, so they collide. Some hashes are at the end of the index, so probing wraps around. */
const hashOf = (number: number): number => [0, 1, 30, 31][number % 4]! + 2 ** 31 * (number % 2);

const viewOf = (number: number): DataView => {
  const view = new DataView(new ArrayBuffer(24));
  view.setUint32(8, number % 3 === 0 ? 0 : 0x20010db8);
  view.setUint32(20, number);
  return view;
};

const PACKETS_UNTIL_REMEMBERED = 3;

test('a table finds exactly the hosts that it has not forgotten, each with its own memory', () => {
  // Hosts are rarely forgotten, so that many are in the table at once.
  const seldom = fc.nat(15).map((n) => n === 15);
  const step = fc.tuple(fc.nat(11), fc.integer({ min: 1, max: 50 }), seldom);
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const table = newHostTable('source', 16);
      const model = new Map<number, Host>();
      const seen = new Map<number, number>();
      for (const [number, second, isForgetting] of steps) {
        const view = viewOf(number);
        const host = touch(table, hashOf(number), view, 8, 1);
        const count = (seen.get(number) ?? 0) + 1;
        seen.set(number, count);
        if (!model.has(number) && count >= PACKETS_UNTIL_REMEMBERED) {
          expect([...model.values()]).not.toContain(host);
          model.set(number, host!);
        }
        expect(host).toBe(model.get(number));
        if (host !== undefined) host.lastSecond = second;
        if (!isForgetting) continue;
        forget(table, second);
        for (const [other, { lastSecond }] of model) {
          if (lastSecond < second && model.delete(other)) seen.delete(other);
        }
        for (let other = 0; other < 12; other += 1) {
          expect(find(table, hashOf(other), viewOf(other), 8)).toBe(model.get(other));
        }
      }
    }),
    { seed: 20_261_221 },
  );
});

/** A table that is full with 16 sources, all seen in this second. `remember` adds another one. */
const fullTable = (second: number) => {
  const table = newHostTable('source', 16);
  const remember = (number: number): Host | undefined => {
    for (let i = 1; i < PACKETS_UNTIL_REMEMBERED; i += 1) {
      touch(table, hashOf(number), viewOf(number), 8, second);
    }
    return touch(table, hashOf(number), viewOf(number), 8, second);
  };
  return { table, remember, hosts: Array.from({ length: 16 }, (_, number) => remember(number)!) };
};

test('in a full table the lightest of a few neighbours gives way, and is not found any more', () => {
  const { table, remember, hosts } = fullTable(1);
  hosts.forEach((host, number) => {
    host.dirty = number !== 5;
  });
  expect(remember(100)).toBe(hosts[5]);
  expect(find(table, hashOf(5), viewOf(5), 8)).toBeUndefined();
  expect(find(table, hashOf(13), viewOf(13), 8)).toBe(hosts[13]);
});

test('a sign of intrusion keeps a source in a full table only while it is recent', () => {
  const NOW = 100;
  const { remember, hosts } = fullTable(NOW);
  hosts.forEach((host, number) => {
    host.lastSecond = NOW;
    host.signs = newSigns();
    addSign(host.signs, 1, 1, number === 5 ? NOW - 60 : NOW);
  });
  expect(remember(100)).toBe(hosts[5]);
});
