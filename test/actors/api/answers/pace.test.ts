/** However many clients ask, an actor keeps most of its time for its own work. */

import { expect, test } from 'vitest';
import { enter, type Lane, leave, newLane, next, pauseOf } from '#actors/api/answers/pace.ts';
import { newBudget } from '#actors/api/http/budget.ts';

type Question = { readonly ms: number; readonly client: number };

/** Clients that ask again as soon as they are answered; the actor takes `serviceMs` for each question. */
const simulate = (clients: number, serviceMs: number, forMs: number) => {
  const lane: Lane<Question> = newLane(0);
  const atActor: Question[] = [];
  let [busyMs, served, late, doneAt] = [0, 0, 0, 0];
  const ask = (client: number, atMs: number): void => {
    const question = { ms: 2000, client };
    if (enter(lane, question, atMs)) atActor.push(question);
  };
  for (let client = 0; client < clients; client++) ask(client, 0);
  for (let atMs = 1; atMs <= forMs; atMs++) {
    if (atActor.length > 0) {
      busyMs += 1;
      if (++doneAt >= serviceMs) {
        doneAt = 0;
        served += 1;
        leave(lane, atMs);
        ask(atActor.shift()!.client, atMs);
      }
    }
    const out = next(lane, atMs);
    atActor.push(...out.ready);
    late += out.late.length;
    for (const { client } of out.late) ask(client, atMs);
  }
  return { share: busyMs / forMs, served, late, lane };
};

test('a thousand clients that ask without a pause take a quarter of an actor at most', () => {
  for (const serviceMs of [1, 5, 40]) {
    const { share, served } = simulate(1000, serviceMs, 60_000);
    expect(share).toBeLessThan(0.25);
    expect(served).toBeGreaterThan(0);
  }
});

test('whoever asks a page now and then never waits', () => {
  const lane: Lane<Question> = newLane(0);
  for (let second = 1; second <= 10; second++) {
    for (let k = 0; k < 10; k++) {
      const atMs = second * 1000 + k * 5;
      expect(enter(lane, { ms: 2000, client: 0 }, atMs)).toBe(true);
      leave(lane, atMs + 5);
    }
  }
  expect(pauseOf(lane)).toBe(0);
});

test('a question that has waited too long is given up, and the others go on', () => {
  const { late, served } = simulate(1000, 40, 10_000);
  expect(late).toBeGreaterThan(0);
  expect(served).toBeGreaterThan(10);
});

test('answers may take a second of the processor at once, and then their share of it', () => {
  const budget = newBudget(25);
  budget.pass(0, 500);
  expect(budget.allows(false)).toBe(true);
  budget.pass(1000, 1400);
  expect(budget.allows(false)).toBe(true);
  budget.pass(2000, 2300);
  expect([budget.allows(false), budget.allows(true)]).toEqual([false, true]);
  // The budget refills by a quarter of the elapsed time.
  budget.pass(4000, 2300);
  expect(budget.allows(false)).toBe(true);
});

test('whoever has used very much is answered again after seconds, not hours', () => {
  const budget = newBudget(50);
  budget.pass(0, 0);
  budget.pass(10, 3_600_000);
  expect(budget.allows(true)).toBe(false);
  budget.pass(2100, 3_600_000);
  expect([budget.allows(true), budget.allows(false)]).toEqual([true, true]);
});
