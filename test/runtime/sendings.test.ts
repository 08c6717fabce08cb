import { expect, test } from 'vitest';
import { type Actor, address, addressOf, question } from '#runtime/actor.ts';
import { addresseesOf } from '#runtime/system/sendings.ts';

test('an actor may send to an address that it gets by asking another received address', () => {
  const item = address('item', {});
  const cart = address('cart', { first: question({}, { item: addressOf(item) }) });
  const session = address('session', { open: question({}, { cart: addressOf(cart) }) });
  const self = address('clerk', { serve: { session: addressOf(session) } });
  const all = addresseesOf({ self, sends: [] } as unknown as Actor, {});
  expect([self, session, cart, item].map(({ declaration }) => all.has(declaration))).toEqual([
    false,
    true,
    true,
    true,
  ]);
});
