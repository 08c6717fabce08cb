/** How supervisors apply the directives that a program's decider returns for failures. */
import { expect, test } from 'vitest';
import {
  type Directive,
  decide,
  type Failure,
  type History,
  NO_HISTORY,
  type Plan,
} from '#supervisors/decide.ts';
import { comesBackAlone } from '#supervisors/grant.ts';
import type { Reason } from '#supervisors/strategy.ts';
import type { Child, Leaf, Supervisor } from '#supervisors/tree.ts';

const leaf = (path: string): Leaf => ({
  ...{ kind: 'actor', path, restart: 'permanent', significant: false },
});
const asking = (path: string, children: readonly Child[]): Supervisor => ({
  ...{ kind: 'supervisor', path, restart: 'transient', significant: false, asks: true, children },
  ...{ strategy: 'one_for_one', autoShutdown: 'never', intensity: { restarts: 9, periodS: 5 } },
});

test('a supervisor that asks hears of each failure with its count, its own gives up for it, and a full disk is not asked about', () => {
  const asked: object[] = [];
  const direct = (supervisor: string, failure: Failure): Directive => {
    asked.push({ supervisor, ...failure });
    return failure.path === 'g' ? 'stop' : failure.count < 2 ? 'restart' : 'escalate';
  };
  const tree = asking('', [asking('g', [leaf('g.a'), leaf('g.b')]), leaf('c')]);
  const of = (history: History, reason: Reason, atMs: number): Plan =>
    decide(tree, history, { paths: ['g.a'], reason, atMs, error: 'late' }, { seed: 1, direct });
  const full = of(NO_HISTORY, 'no-room', 0);
  expect([full.start, asked]).toEqual([['g.a'], []]);
  const first = of(NO_HISTORY, 'crash', 0);
  expect(first.start).toEqual(['g.a']);
  const second = of(first.history, 'crash', 1);
  expect(second).toMatchObject({ stop: ['g.b'], start: [], gone: ['g.a', 'g.b'] });
  expect([second.escalated, second.system]).toEqual([['g'], 'goes on']);
  expect(asked).toEqual([
    { supervisor: 'g', path: 'g.a', error: 'late', count: 1 },
    { supervisor: 'g', path: 'g.a', error: 'late', count: 2 },
    { supervisor: '', path: 'g', error: 'late', count: 1 },
  ]);
  // Its thread must not restart it by itself.
  expect(comesBackAlone(tree, NO_HISTORY, 'g.a', 0, { seed: 1 })).toBe(false);
});
