import { expect, test } from 'vitest';
import { PROXIES_MAX } from '#runtime/spec.ts';
import { Census, GUESTS_MAX, type Refusal, STARTED_MAX } from '#runtime/system/census.ts';
import { resolve } from '#runtime/system/directory.ts';
import { actor, supervisor } from '#test/kit/actors/system.ts';

const here = new URL(import.meta.url);
const census = () =>
  new Census(
    supervisor('root', [actor('first', here), supervisor('group', [actor('second', here)])]),
  );
const refusal = (what: () => void): string => {
  try {
    what();
    return 'none';
  } catch (error) {
    return (error as Refusal).failure;
  }
};

test('places of those who have ended are used again, and beyond the bound a line is refused', () => {
  const all = census();
  const one = (n: number) => actor(`c${n}`, here, { thread: '.first' });
  for (let n = 0; n < STARTED_MAX; n++) all.admit('group', one(n));
  expect(refusal(() => all.admit('group', one(STARTED_MAX)))).toBe('too-many');
  for (let n = 0; n < 8; n++) {
    const gone = all.remove(`group.c${n}`);
    expect(refusal(() => all.admit('group', one(n + STARTED_MAX)))).toBe('too-many');
    all.release(gone);
    all.admit('group', one(n + STARTED_MAX));
  }
  expect(all.places).toHaveLength(all.actorsMax);
  expect(new Set(all.members.map((m) => m.place.index)).size).toBe(all.members.length);
});

test('a line that is refused leaves no trace, and a thread is free when its last actor has gone', () => {
  const all = census();
  const before = [all.root, all.members];
  const wrong = supervisor('new', [actor('a', here), actor('b', here, { thread: 'nobody' })]);
  expect(refusal(() => all.admit('', wrong))).toBe('failed');
  expect(refusal(() => all.admit('', actor('first', here)))).toBe('name-taken');
  expect(refusal(() => all.admit('first', actor('a', here)))).toBe('no-such-group');
  expect([all.root, all.members]).toEqual(before);
  const occupied = all.places.filter(({ vacant }) => !vacant);
  expect(occupied.map(({ path }) => path)).toEqual(['first', 'group.second']);
  const threads = [0, 1, 2].map((n) => {
    const [member] = all.admit('', actor(`a${n}`, here));
    all.release(all.remove(`a${n}`));
    return member!.place.thread;
  });
  expect(threads).toEqual([2, 2, 2]);
});

test("the program's addresses find what a search of all places finds", () => {
  const all = census();
  all.admit('group', actor('left', here, { actor: 'first' }));
  all.release(all.remove('group.left'));
  all.admit('group', actor('one', here, { actor: 'first' }));
  all.admit('', supervisor('new', [actor('second', here)]));
  const paths = ['.first', '.group', '.group.left', '.group.one', '.new', '.new.second'];
  for (const name of ['first', 'second', 'one']) {
    for (const branch of [undefined, 'group', 'new', 'one', ...paths]) {
      expect(all.find(name, branch)).toEqual(resolve(all.places, '', name, branch));
    }
  }
});

test('guests and proxies have places of their own, and leave those of this node to its own actors', () => {
  const all = new Census(supervisor('root', [actor('far', here, { at: 'away' })]));
  const program = all.members[0]!;
  const guests = Array.from({ length: GUESTS_MAX }, (_, n) => all.lend(program, `g${n}`)!);
  expect(all.lend(program, 'late')).toBeUndefined();
  const proxy = { name: 'worker', declaration: {}, mailbox: program.spec.mailbox };
  for (let n = 0; n < PROXIES_MAX; n++) all.lend(program, `p${n}`, proxy);
  expect(all.lend(program, 'late', proxy)).toBeUndefined();
  const one = (n: number) => actor(`c${n}`, here, { thread: '.far' });
  for (let n = 0; n < STARTED_MAX; n++) all.admit('', one(n));
  all.release(guests.slice(0, 1));
  expect(refusal(() => all.admit('', one(STARTED_MAX)))).toBe('too-many');
  expect(all.lend(program, 'late')?.place).toMatchObject({ index: 1, path: 'far.late' });
  expect(all.places).toHaveLength(all.actorsMax);
});

test('a refusal says how many places belong to actors that have ended', () => {
  const all = census();
  const one = (n: number) => actor(`c${n}`, here, { thread: '.first' });
  for (let n = 0; n < STARTED_MAX; n++) {
    all.admit('', one(n));
    if (n >= 24) all.remove(`c${n}`);
  }
  expect(() => all.admit('', one(STARTED_MAX))).toThrow(/^24 actors run .* 1000 have ended/);
});

test("no child is started in a group of the runtime's own", () => {
  const nodes = { ...supervisor('nodes', [actor('program', here)]), isInternal: true } as const;
  const all = new Census(supervisor('root', [nodes]));
  expect(refusal(() => all.admit('nodes', actor('a', here)))).toBe('no-such-group');
});
