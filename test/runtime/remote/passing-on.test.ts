import { expect, test } from 'vitest';
import { UNCONFIRMED_MAX } from '#runtime/mailbox/deliveries.ts';
import { PassingOn } from '#runtime/remote/passing-on.ts';

test('a session remembers as many poison deliveries as a sender can repeat, and no more', () => {
  const said = new PassingOn();
  const numbers = Array.from({ length: 3 * UNCONFIRMED_MAX }, (_, k) => k + 1);
  for (const n of numbers) said.poisoned(n);
  expect([...said.poison]).toEqual(numbers.slice(-UNCONFIRMED_MAX));
});
