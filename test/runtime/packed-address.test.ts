/** The address in a parcel for the courier. */
import { expect, test } from 'vitest';
import { address, addressOf, at, delivery, oneOf, str, u32 } from '#runtime/library.ts';
import { packAddress, unpackAddress } from '#runtime/mailbox/packed-address.ts';

const worker = (id = u32) =>
  address('worker', { job: delivery({ id, größe: oneOf('小', '大'), text: str }) });
const carried = (to: Parameters<typeof packAddress>[0]) =>
  unpackAddress(structuredClone(packAddress(to)));

test('it arrives whole', () => {
  const to = at(worker(), '.customers.ada#3');
  expect(carried(to)).toEqual(to);
});

test('its messages may carry addresses of their own kind', () => {
  const link = address('link', { join: delivery({}) });
  Object.assign(link.declaration.join.deliver, { next: addressOf(link) });
  expect(carried(link).declaration).toEqual(link.declaration);
});

test('receivers share a declaration only if theirs are equal', () => {
  const [ada, bob, other] = [at(worker(), '.ada'), at(worker(), '.bob'), worker(str as never)];
  expect(carried(bob).declaration).toBe(carried(ada).declaration);
  expect(carried(other)).toEqual(other);
});

test('the oldest of many declarations is forgotten, and unpacked again', () => {
  const first = carried(worker());
  for (let k = 0; k < 256; k++) carried(address('many', { [`kind${k}`]: {} }));
  expect(carried(worker()).declaration).not.toBe(first.declaration);
  expect(carried(worker())).toEqual(first);
});
