/** What an actor or a thread remembers does not grow with the number of children and addresses that it has seen. */
import { expect, test } from 'vitest';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import type { Address } from '#runtime/actor.ts';
import { Routes } from '#runtime/mailbox/routes.ts';
import { Services } from '#runtime/mailbox/services.ts';
import { undeclaredCheck } from '#runtime/mailbox/undeclared.ts';

const MANY = 3000;
const placeOf = (path: string, index: number) => ({
  ...{ index, path, name: path },
  ...{ actor: 'worker', thread: 0 },
});

test('the address of a provider stays the same object while it lives, and is not kept for ever', () => {
  const places = ['client', 'steady', 'brief'].map(placeOf);
  const offers = [1, 2].map((actor) => ({ service: 'work', actor }));
  const table = () => ({ offers });
  const directory = { places, table, words: Int32Array.of(1, 1), serving: () => 0 };
  const work = new Set(['work']);
  const who = { index: 0, path: 'client', incarnation: 0, uses: work, offers: work };
  let listing: readonly Address[] = [];
  const services = new Services(who, directory as never, (message) => {
    ({ listing } = message as never);
  });
  const listedWith = (path: string): readonly Address[] => {
    places[2] = placeOf(path, 2);
    services.find({ service: 'work', declaration: {} }, { kind: 'found' });
    return listing;
  };
  const [steady, brief] = listedWith('brief');
  for (let k = 0; k < MANY; k++) expect(listedWith(`brief-${k}`)[0]).toBe(steady);
  expect(listedWith('brief')[1]).not.toBe(brief);
});

test.each([
  ['branches', (k: number) => ({ name: 'worker', branch: `.gone-${k}`, declaration: {} })],
  ['names', (k: number) => ({ name: `gone-${k}`, declaration: {} })],
])('routes to %s that match no actor are not kept for ever, but other routes are', (_, missing) => {
  const register = openRegister(new SharedArrayBuffer(registerBytes(1)));
  const routes = new Routes([placeOf('worker', 0)], 'worker', register, new Map());
  const worker = { name: 'worker', declaration: {} };
  const [found, first] = [routes.to(worker), routes.to(missing(0))];
  expect(routes.to(missing(0))).toBe(first);
  for (let k = 1; k < MANY; k++) routes.to(missing(k));
  expect(routes.to(missing(0))).not.toBe(first);
  expect(routes.to(worker)).toBe(found);
});

test('a thread remembers only the latest actors that were told of a mistake in their `sends`', () => {
  const check = undeclaredCheck();
  const routes = { isBarred: () => true };
  const said = (path: string) => check({ path, routes, actor: { sends: [] } } as never, 'worker');
  expect([said('first'), said('first')]).toEqual([expect.any(String), undefined]);
  for (let k = 0; k < MANY; k++) said(`child-${k}`);
  expect([said(`child-${MANY - 1}`), said('first')]).toEqual([undefined, expect.any(String)]);
});
