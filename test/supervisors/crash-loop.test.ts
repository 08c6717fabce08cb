import { expect, test } from 'vitest';
import { restartsInLoop } from '#supervisors/crash-loop.ts';
import { decide, NO_HISTORY } from '#supervisors/decide.ts';
import type { Reason } from '#supervisors/strategy.ts';
import type { Child, Leaf, Restart, Supervisor } from '#supervisors/tree.ts';

const leaf = (path: string): Leaf => ({
  ...{ kind: 'actor', path, restart: 'permanent', significant: false },
});
const group = (path: string, restarts: number, children: readonly Child[]): Supervisor => ({
  ...{ kind: 'supervisor', path, restart: 'transient', significant: false, children },
  ...{ strategy: 'rest_for_one', autoShutdown: 'any_significant' },
  intensity: { restarts, periodS: 10 },
});

/** Counts the restarts until the system fails, if the actor crashes `lifeMs` after each start. */
const restartsOf = (tree: Supervisor, path: string, lifeMs: number): number => {
  let history = NO_HISTORY;
  for (let restarts = 0, atMs = 0; restarts < 500; restarts++) {
    const plan = decide(tree, history, { paths: [path], reason: 'crash', atMs }, { seed: 1 });
    if (plan.system === 'failed') return restarts;
    history = plan.history;
    atMs += plan.delayMs + lifeMs;
  }
  return Number.POSITIVE_INFINITY;
};

const validator = group('', 5, [group('v1', 5, [leaf('v1.replica'), leaf('v1.executor')])]);
const engines = group('', 5, [group('d', 4, [leaf('d.t'), group('d.e', 3, [leaf('d.e.ml')])])]);

test.each([0, 100, 1000])(
  'a crash loop reaches the root whatever its restarts wait, with lives of %i ms',
  (lifeMs) => {
    expect(restartsOf(group('', 8, [leaf('a')]), 'a', lifeMs)).toBe(8);
    expect(restartsOf(validator, 'v1.replica', lifeMs)).toBe(6 * 6 - 1);
    expect(restartsOf(engines, 'd.e.ml', lifeMs)).toBe(6 * 5 * 4 - 1);
  },
);

test('a child that lives longer than its period allows is restarted for ever, as in OTP', () => {
  expect(restartsOf(group('', 5, [leaf('a')]), 'a', 2100)).toBe(Number.POSITIVE_INFINITY);
});

test('the loop that is foretold is the one that happens', () => {
  expect(restartsInLoop(validator, 'v1.replica', 1000)).toBe(35);
  expect(restartsInLoop(engines, 'd.e.ml', 1000)).toBe(119);
  expect(restartsInLoop(engines, 'd.e.ml', 118)).toBeUndefined();
  expect(restartsInLoop(group('', 200, [leaf('a')]), 'a', 1000)).toBeUndefined();
});

test.each<[Restart, number]>([
  ['transient', 17],
  ['temporary', 2],
])('a loop below a %s group ends after %i restarts', (restart, restarts) => {
  const tree = group('', 5, [{ ...group('g', 2, [leaf('g.a')]), restart }]);
  expect(restartsInLoop(tree, 'g.a', 1000)).toBe(restarts);
});

test('the period is time that the child has run: what others wait, or a full disk, lets it pass', () => {
  const tree: Supervisor = {
    ...group('', 4, [leaf('a'), leaf('b')]),
    ...{ strategy: 'one_for_one', intensity: { restarts: 4, periodS: 5 } },
  };
  const backoff = { firstMs: 4000, mostMs: 4000, jitter: 0, resetMs: 60_000 };
  const counted = (...steps: readonly (readonly [string, Reason, number])[]): number => {
    let history = NO_HISTORY;
    // The second restart waits until 5000.
    for (const [path, reason, atMs] of [
      ['a', 'crash', 0],
      ['a', 'crash', 1000],
      ...steps,
    ] as const) {
      const exit = { paths: [path], reason, atMs };
      history = decide(tree, history, exit, { seed: 1, backoff }).history;
    }
    return history.restarts['']!.length;
  };
  expect(counted(['a', 'crash', 8900])).toBe(3);
  expect(counted(['a', 'crash', 9100])).toBe(2);
  expect(counted(['b', 'crash', 9100])).toBe(2);
  expect(counted(['b', 'crash', 10_100])).toBe(1);
  const full = [5000, 9000, 13_000].map((atMs) => ['a', 'no-room', atMs] as const);
  expect(counted(...full, ['a', 'crash', 17_000])).toBe(1);
});
