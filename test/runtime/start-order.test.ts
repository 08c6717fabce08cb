import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { ActorSpec, ChildSpec, Start, Strategy, SupervisorSpec } from '#runtime/spec.ts';
import { FirstStart } from '#runtime/system/first-start.ts';
import { turnsOf, urgentModules } from '#runtime/system/start-order.ts';

const actor = (name: string, start?: Start): ActorSpec => ({
  ...{ kind: 'actor', name, actor: name, module: '', config: {}, thread: 'own' },
  ...{ restart: 'permanent', shutdownMs: 0, mailbox: { depth: 16, onFull: 'fail' } },
  ...(start && { start }),
});

const group = (
  name: string,
  strategy: Strategy,
  children: readonly ChildSpec[],
  start?: Start,
): SupervisorSpec => ({
  ...{ kind: 'supervisor', name, strategy, children, intensity: { restarts: 1, periodS: 1 } },
  ...(start && { start }),
});

/** What each actor waits for; `*` marks those in the background. */
const waits = (root: SupervisorSpec): { [path: string]: string } =>
  Object.fromEntries(
    [...turnsOf(root)].map(([path, { after, inBackground }]) => [
      path,
      `${after.join(' ')}${inBackground ? ' *' : ''}`,
    ]),
  );

test('unless it says otherwise each actor waits for all before it, as in OTP', () => {
  const inner = group('b', 'one_for_one', [actor('x'), actor('y')]);
  expect(waits(group('', 'one_for_one', [actor('a'), inner, actor('c')]))).toEqual({
    a: '',
    'b.x': 'a',
    'b.y': 'a b.x',
    c: 'a b.x b.y',
  });
});

test('who starts at once waits for no sibling, and for what stands before its group', () => {
  const inner = group('b', 'one_for_one', [actor('x', 'at-once'), actor('y', 'at-once')]);
  const branch = group('d', 'rest_for_one', [actor('x'), actor('y')], 'at-once');
  expect(waits(group('', 'one_for_one', [actor('a'), inner, branch, actor('c')]))).toEqual({
    a: '',
    'b.x': 'a',
    'b.y': 'a',
    'd.x': '',
    'd.y': 'd.x',
    c: 'a b.x b.y d.x d.y',
  });
});

test('those in the background begin one after the other when all others run', () => {
  const root = group('', 'one_for_one', [
    actor('a', 'background'),
    actor('b'),
    group('c', 'one_for_one', [actor('x'), actor('y', 'at-once')], 'background'),
    actor('d'),
  ]);
  expect(waits(root)).toEqual({
    ...{ a: 'b d *', b: '', d: 'b' },
    ...{ 'c.x': 'b d a *', 'c.y': 'b d a c.x *' },
  });
});

test('where siblings depend on those before them, they begin in order whatever they say', () => {
  const dependent = [actor('x', 'background'), actor('y', 'at-once')];
  expect(waits(group('', 'one_for_one', [group('a', 'rest_for_one', dependent)]))).toEqual({
    'a.x': ' *',
    'a.y': 'a.x *',
  });
});

test('a background child of a group holds up later actors only if they depend on that group', () => {
  const mixed = group('g', 'one_for_one', [actor('x'), actor('y', 'background')]);
  expect(waits(group('', 'one_for_one', [mixed, actor('c')]))).toEqual({
    ...{ 'g.x': '', 'g.y': 'g.x c *', c: 'g.x' },
  });
  expect(waits(group('', 'rest_for_one', [mixed, actor('c')]))).toEqual({
    ...{ 'g.x': '', 'g.y': 'g.x *', c: 'g.x g.y *' },
  });
});

const starts = fc.constantFrom<Start | undefined>(undefined, 'at-once', 'background');
const strategies = fc.constantFrom<Strategy>('one_for_one', 'one_for_all', 'rest_for_one');
const groups = (depth: number): fc.Arbitrary<SupervisorSpec> => {
  const leaf = starts.map((start) => actor('', start));
  const child = depth === 0 ? leaf : fc.oneof(leaf, groups(depth - 1));
  return fc
    .tuple(strategies, fc.array(child, { maxLength: 4 }), starts)
    .map(([how, all, start]) => {
      const named = all.map((one, k) => ({ ...one, name: `c${k}` }));
      return group('', how, named, start);
    });
};

test('in any tree every actor gets its turn, and the foreground without the background', () => {
  const property = fc.property(groups(2), (root) => {
    const turns = [...turnsOf(root)];
    const running = new Set<string>();
    for (const isLate of [false, true]) {
      for (const [path, { after, inBackground }] of turns) {
        if (inBackground !== isLate) continue;
        expect(after.filter((one) => !running.has(one))).toEqual([]);
        running.add(path);
      }
    }
  });
  fc.assert(property, { seed: 1, numRuns: 300 });
});

test('the background begins when the foreground is up and has done its first work, and a failure of it is one of the whole', async ({
  onTestFinished,
}) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const first = new FirstStart(group('', 'one_for_one', [actor('a'), actor('b', 'background')]));
  expect(['a', 'b'].map((path) => first.mayBegin(path))).toEqual([true, false]);
  first.settle('a');
  await first.inForeground;
  let waitedMs = 0;
  const threads = () => [{ waitedMs: () => waitedMs }] as never;
  const begun = vi.fn(() => expect(first.mayBegin('b')).toBe(true));
  first.rest({ threads }, begun);
  waitedMs = 400; // The thread is runnable, but waits for a processor.
  vi.advanceTimersByTime(500);
  expect(first.mayBegin('b')).toBe(false);
  vi.advanceTimersByTime(500);
  expect(begun).toHaveBeenCalledOnce();
  expect(first.end()).toBe(false);
  first.fail(new Error('b'));
  await expect(first.whole).rejects.toThrow('b');
});

test('a foreground that never rests lets the background begin after three seconds', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  try {
    const first = new FirstStart(group('', 'one_for_one', [actor('b', 'background')]));
    let waitedMs = 0;
    first.rest({ threads: () => [{ waitedMs: () => (waitedMs += 400) }] as never }, () => {});
    vi.advanceTimersByTime(2500);
    expect(first.mayBegin('b')).toBe(false);
    vi.advanceTimersByTime(500);
    expect(first.mayBegin('b')).toBe(true);
  } finally {
    vi.useRealTimers();
  }
});

test('a spare thread holds no module that only actors in the background need', () => {
  const of = (name: string, module: string, start?: Start) => ({ ...actor(name, start), module });
  const late = group('late', 'one_for_one', [of('c', 'api'), of('d', 'bus')], 'background');
  const root = group('', 'one_for_one', [of('a', 'bus'), of('b', 'bus'), late]);
  expect(urgentModules(root)).toEqual(['bus']);
});
