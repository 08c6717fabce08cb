/** The order in which actors drain and close, in random trees. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ChildSpec, SupervisorSpec } from '#runtime/spec.ts';
import { inTurns } from '#runtime/system/concurrency.ts';
import { actorsOf } from '#runtime/system/directory.ts';
import type { Member } from '#runtime/system/member.ts';
import { actor, supervisor } from '#test/kit/actors/system.ts';

const group = (name: string, concurrency: number, children: readonly ChildSpec[] = []) => ({
  ...supervisor(name, children),
  concurrency,
});
const leaf = fc.constant(actor('', new URL(import.meta.url)));
const groups = (depth: number): fc.Arbitrary<SupervisorSpec> =>
  fc
    .tuple(
      fc.integer({ min: 1, max: 3 }),
      fc.array(depth === 0 ? leaf : fc.oneof(leaf, groups(depth - 1)), {
        minLength: 1,
        maxLength: 5,
      }),
    )
    .map(([limit, children]) =>
      group(
        '',
        limit,
        children.map((child, k) => ({ ...child, name: `c${k}` })),
      ),
    );

/** The model: in each group, the first `concurrency` unfinished children are at work. */
const dueIn = (spec: ChildSpec, path: string[], done: ReadonlySet<string>): string[] => {
  if (spec.kind === 'actor') return done.has(path.join('.')) ? [] : [path.join('.')];
  const inner = spec.children.map((child) => dueIn(child, [...path, child.name], done));
  return inner
    .filter(({ length }) => length > 0)
    .slice(0, spec.concurrency)
    .flat();
};

const begin = (root: SupervisorSpec, places: readonly { path: string; origin?: string }[]) => {
  const open = new Map<string, { end: () => void; isAwaited: boolean }>();
  const members = places.map((place) => ({ place }) as Member);
  const all = inTurns(
    root,
    members,
    ({ place }, isAwaited) => new Promise<void>((end) => open.set(place.path, { end, isAwaited })),
  );
  const finish = async (path: string) => {
    open.get(path)!.end();
    open.delete(path);
    await new Promise(setImmediate);
  };
  return { open, all, finish };
};

test('exactly the first unfinished children of each group are at work, whichever finishes next', async () => {
  const property = fc.asyncProperty(groups(2), fc.infiniteStream(fc.nat()), async (root, picks) => {
    const { open, all, finish } = begin(root, actorsOf(root));
    const done = new Set<string>();
    for (let due = dueIn(root, [], done); due.length > 0; due = dueIn(root, [], done)) {
      expect([...open.keys()].sort()).toEqual(due);
      // Those that may use all the remaining time never keep another from beginning.
      if (open.values().every(({ isAwaited }) => !isAwaited))
        expect(done.size + open.size).toBe(actorsOf(root).length);
      const path = due[picks.next().value % due.length]!;
      done.add(path);
      await finish(path);
    }
    await all;
  });
  await fc.assert(property, { seed: 20_270_101 });
});

test('children that were started alternately in two groups overlap, after the initial tree', async () => {
  const root = group('', 1, [group('a', 8), group('b', 8)]);
  const started = ['a.x', 'b.x', 'a.y', 'b.y'].map((path) => ({ path, origin: path }));
  const { open, finish } = begin(root, [{ path: 'a.first' }, ...started]);
  for (const turn of [['a.first'], ['a.x', 'a.y'], ['b.x', 'b.y']]) {
    expect([...open.keys()]).toEqual(turn);
    for (const path of turn) await finish(path);
  }
});
