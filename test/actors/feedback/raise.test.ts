/** Users' verdicts move a threshold only within bounds and on enough evidence, and the threshold converges. */
import { expect, test } from 'vitest';
import {
  type Judged,
  nextRaise,
  RAISE_MAX,
  raisedBy,
  STEP,
} from '#actors/feedback/learning/raise.ts';
import { random } from '#test/kit/simulator/random.ts';

const CONFIGURED = 0.7;
const said = (isRight: boolean, score: number, count: number): Judged[] =>
  Array.from({ length: count }, () => ({ isRight, score }));

/** Returns the raise after a year of daily steps. */
const settled = (judged: readonly Judged[], from = 0): number => {
  let raise = from;
  for (let day = 0; day < 365; day += 1) raise = nextRaise(judged, CONFIGURED, raise)?.to ?? raise;
  return raise;
};

test('five wrong incidents near the threshold move it one step, four do not', () => {
  expect(nextRaise(said(false, 0.715, 4), CONFIGURED, 0)).toBeUndefined();
  expect(nextRaise(said(false, 0.715, 5), CONFIGURED, 0)).toEqual({
    ...{ to: STEP, cause: expect.stringContaining('at 0.72, 5 wrong and 0 right incidents') },
  });
});

test('a storm of wrong reports moves it one step at a time, and to the bound at most', () => {
  const storm = said(false, 0.79, 500);
  expect(nextRaise(storm, CONFIGURED, 0)?.to).toBe(STEP);
  expect(settled(storm)).toBe(RAISE_MAX);
  expect(raisedBy(CONFIGURED, RAISE_MAX)).toBe(0.8);
  expect(raisedBy(0.95, RAISE_MAX)).toBe(0.98);
});

test('nothing is raised where that would lose right reports, or not spare the wrong ones', () => {
  expect(settled([...said(false, 0.75, 20), ...said(true, 0.74, 6)])).toBe(0);
  expect(settled(said(false, 0.99, 500))).toBe(0);
});

test('what the configured threshold keeps back by itself speaks neither for a raise nor against one', () => {
  expect(nextRaise(said(false, 0.73, 6), 0.8, 0)).toBeUndefined();
  const judged = [...said(true, 0.73, 6), ...said(false, 0.81, 5)];
  expect(nextRaise(judged, 0.8, 0)?.to).toBe(STEP);
});

test('who calls right what they had called wrong brings it back', () => {
  expect(settled(said(true, 0.715, 5), RAISE_MAX)).toBe(0);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'a simulated month converges without swinging (seed %i)',
  (seed) => {
    const chance = random(seed);
    const judged: Judged[] = [];
    const path = [0];
    const between = (low: number, high: number): number => low + chance.real() * (high - low);
    for (let day = 0; day < 30; day += 1) {
      for (let k = 0; k < 12; k += 1) {
        const isAttack = k % 3 === 0;
        const score = isAttack ? between(0.78, 1) : between(0.7, 0.76);
        // Only reported incidents get a verdict, and one verdict in twenty is wrong.
        if (score <= raisedBy(CONFIGURED, path.at(-1)!)) continue;
        judged.push({ score, isRight: isAttack !== chance.real() < 0.05 });
      }
      path.push(nextRaise(judged, CONFIGURED, path.at(-1)!)?.to ?? path.at(-1)!);
    }
    expect(path).toEqual(path.toSorted((a, b) => a - b));
    expect(new Set(path.slice(-14)).size).toBe(1);
    expect(raisedBy(CONFIGURED, path.at(-1)!)).toBe(0.76);
  },
);
