/** Both ends of the lookup of a child, without threads or a network. */
import { expect, test } from 'vitest';
import { err } from '#proto/result.ts';
import { address, list, question, u32 } from '#runtime/actor.ts';
import { Credit } from '#runtime/remote/credit.ts';
import { ExportedChildren } from '#runtime/remote/exported-children.ts';
import { Proxies } from '#runtime/remote/proxies.ts';
import { FIRST_REFERENCE, type Item, plainItem } from '#runtime/remote/wire.ts';
import { PROXIES_MAX } from '#runtime/spec.ts';
import { random } from '#test/kit/simulator/random.ts';
import { turns } from './fake-network.ts';

const worker = address('worker', { sum: question({ all: list(u32) }, {}) });
const child = { path: 'ann', startId: '00000000000a' };
const LOOKUP = JSON.stringify({ ...worker, ...child });

const openOwner = () => {
  const said: string[] = [];
  const stage = {
    places: [{ ...child, index: 0, actor: 'worker' }],
    isGone: () => false,
    childDeclaration: async () => worker.declaration,
  };
  const peer = {
    send: ({ what }: Item) => said.push(what),
    refuse: () => said.push('refused'),
    program: { own: () => said.push('ended'), watches: { add: () => {} } },
    credit: new Credit(),
  };
  const children = new ExportedChildren(stage as never, peer as never);
  const lookUp = (text: string, k = 0): void =>
    children.lookUp(plainItem('lookup', 0, { to: FIRST_REFERENCE + k, body: Buffer.from(text) }));
  return { said, lookUp };
};

test('a damaged lookup is answered or closes the connection (seed 1)', async () => {
  const chance = random(1);
  const outcomes = new Set<string>();
  for (let k = 0; k < 1000; k++) {
    const { said, lookUp } = openOwner();
    const damaged = (_: string, value: unknown) =>
      chance.chance(0.1) ? chance.pick([null, 7, '', [], {}]) : value;
    try {
      lookUp(JSON.stringify(JSON.parse(LOOKUP), damaged));
    } catch {
      said.push('thrown');
    }
    await turns(1);
    outcomes.add(said.join());
  }
  expect([...outcomes].sort()).toEqual(['found', 'found,ended', 'refused', 'thrown']);
});

test('a node cannot look up more children than it may have proxies', () => {
  const { lookUp } = openOwner();
  for (let k = 0; k < PROXIES_MAX; k++) lookUp(LOOKUP, k);
  expect(() => lookUp(LOOKUP, PROXIES_MAX)).toThrow('too many lookups');
});

test('an address that gets no place holds up no message, and that is logged once', async () => {
  const log: string[] = [];
  const stage = {
    seatProxy: async () => err('it is full'),
    log: (_: string, text: string) => log.push(text),
  };
  const proxies = new Proxies(stage as never, { name: 'away' } as never);
  const reference = { ...child, node: 'away', mailbox: { depth: 16, onFull: 'fail' } } as const;
  for (const _ of [1, 2]) {
    proxies.add(worker, reference);
    await proxies.pending('worker', reference);
    expect(proxies.pending('worker', reference)).toBeUndefined();
  }
  expect(log).toEqual(['the address of ann on away finds nobody: it is full']);
});

test('all credit of an ended child is returned, and none of it twice', () => {
  const credit = new Credit();
  credit.admit(1, 900_000);
  expect([credit.taken(1, 1000), credit.forget(1), credit.taken(1, 899_000)]).toEqual([
    0, 900_000, 0,
  ]);
  expect(credit.short()).toEqual([]);
});
