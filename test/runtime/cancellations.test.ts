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
