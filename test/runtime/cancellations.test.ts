import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Cancellations } from '#runtime/mailbox/cancellations.ts';

test('an actor may wait for more cancellations than a call takes arguments', () => {
  const cancellations = new Cancellations(
    () => true,
    () => {},
  );
  for (let dueMs = 1; dueMs <= 200_000; dueMs++) {
    cancellations.add({ dueMs } as never, { kind: 'cancelled' });
  }
  cancellations.check(7);
  expect(cancellations.nextDueMs()).toBe(8);
});

test('an answer does not look at the other open questions', () => {
  const OPEN = 1000;
  let reads = 0;
  const counted = { get: (to: object, key: string) => ++reads && Reflect.get(to, key) };
  const all = Array.from({ length: OPEN }, (_, ask) => new Proxy({ from: 1, ask }, counted));
  const cancellations = new Cancellations(
    () => true,
    () => {},
  );
  for (const to of all) cancellations.add(to as never, { kind: 'cancelled' });
  for (const to of all) cancellations.answered(to as never);
  expect(cancellations.pending).toBe(0);
  expect(reads).toBeLessThan(20 * OPEN);
});

test('exactly the unanswered questions are cancelled, in their order, even if they share numbers', () => {
  const to = fc.record({ from: fc.nat(1), incarnation: fc.nat(1), ask: fc.nat(2) });
  const property = fc.property(fc.array(fc.tuple(fc.boolean(), to), { maxLength: 40 }), (calls) => {
    const fired: string[] = [];
    const cancellations = new Cancellations(
      () => true,
      ({ kind }, ticket) => {
        fired.push(kind);
        ticket.begun!();
      },
    );
    let open: string[] = [];
    for (const [isAnswer, question] of calls) {
      const kind = JSON.stringify(question);
      if (isAnswer) cancellations.answered(question as never);
      else cancellations.add({ ...question, dueMs: 1 } as never, { kind });
      open = isAnswer ? open.filter((other) => other !== kind) : [...open, kind];
      expect(cancellations.pending).toBe(open.length);
    }
    cancellations.check(1);
    expect([fired, cancellations.pending]).toEqual([open, 0]);
  });
  fc.assert(property, { seed: 1 });
});

test('a deadline that is no number is over at once, and hides no other', () => {
  const fired: string[] = [];
  const cancellations = new Cancellations(
    () => true,
    ({ kind }) => fired.push(kind),
  );
  for (const dueMs of [Number.NaN, 8]) cancellations.add({ dueMs } as never, { kind: `${dueMs}` });
  expect([fired, cancellations.nextDueMs()]).toEqual([['NaN'], 8]);
});
