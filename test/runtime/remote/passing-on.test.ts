import { expect, test } from 'vitest';
import { GAP_MAX, UNCONFIRMED_MAX } from '#runtime/mailbox/deliveries.ts';
import { PassingOn } from '#runtime/remote/passing-on.ts';
import { plainItem } from '#runtime/remote/wire.ts';

test('a session remembers as many poison deliveries as a sender can repeat, and no more', () => {
  const said = new PassingOn();
  const numbers = Array.from({ length: 3 * UNCONFIRMED_MAX }, (_, k) => k + 1);
  for (const n of numbers) said.poisoned(n);
  expect([...said.poison]).toEqual(numbers.slice(-UNCONFIRMED_MAX));
});

test('a refused delivery neither completes an open one nor bridges a gap to it', () => {
  const said = new PassingOn();
  for (const n of [1, GAP_MAX, 2 * GAP_MAX]) said.add(plainItem('deliver', 0, { n }), { kind: '' });
  said.next();
  said.next();
  said.refused();
  expect([said.done, [...said.poison], said.next()]).toEqual([0, [GAP_MAX], undefined]);
  said.ended();
  expect(said.next()?.item.n).toBe(2 * GAP_MAX);
});
