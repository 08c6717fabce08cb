import fc from 'fast-check';
import { expect, test } from 'vitest';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { LinkTable } from '#runtime/system/link-table.ts';
import type { Link } from '#runtime/system/thread.ts';

const ACTORS = [0, 1, 2, 3];
const actor = fc.constantFrom(...ACTORS);
const pair = fc.record({ from: actor, to: actor });
const memory = new SharedArrayBuffer(laneBytes(64));
const ids = (links: Iterable<Link>) => Array.from(links, ({ id }) => id);

test('the table answers as a plain list would, whatever is set and dropped', () => {
  const scripts = fc.array(fc.oneof(pair, pair, pair, fc.subarray(ACTORS)), { minLength: 10 });
  const property = fc.property(scripts, (script) => {
    const table = new LinkTable();
    let list: Link[] = [];
    for (const [id, step] of script.entries()) {
      if (Array.isArray(step)) {
        const over = list.filter(({ from, to }) => step.includes(from) || step.includes(to));
        expect(ids(table.drop(step)).sort()).toEqual(ids(over).sort());
        list = list.filter((link) => !over.includes(link));
      } else {
        const known = list.find(({ from, to }) => from === step.from && to === step.to);
        expect(table.between(step.from, step.to)).toBe(known);
        const link = { ...step, id, memory } as Link;
        table.set(link);
        list = [...list.filter((one) => one !== known), link];
      }
    }
    expect(ids(table.all())).toEqual(ids(list));
    for (const end of ['from', 'to'] as const) {
      const expected = ACTORS.map((k) => ids(list.filter((link) => link[end] === k)));
      expect(ACTORS.map((k) => ids(table[end](k)))).toEqual(expected);
    }
  });
  fc.assert(property, { seed: 20_270_101 });
});
