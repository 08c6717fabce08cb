/** Actors that were started at run time deliver to another node, over a network with seeded random faults. */
import path from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import type { Nodes } from '#runtime/spec.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { fakeNetwork, turns } from './fake-network.ts';
import { type FakeNode, startNode } from './fake-node.ts';
import type { Book } from './peer.ts';

const SEED = Number(process.env.FAULT_SEED ?? 1);
const made = temporaryFolder('guests-');
const keyFile = path.join(made.path, 'node.pem');
writeKeyPair(keyFile);
const running: FakeNode[] = [];
afterEach(() => {
  for (const node of running.splice(0)) node.kill();
});
afterAll(made.remove);

/** The actor `b` was started at run time on the node `b`, and writes to `a` on the node `a`. */
const openPair = () => {
  const chance = random(SEED);
  const network = fakeNetwork(chance);
  const handled: number[] = [];
  const confirmed: number[] = [];
  const errors: string[] = [];
  const begin = async (me: string, open = network.open(me)): Promise<FakeNode> => {
    let decided = 0;
    const book: Book = {
      ...{ others: [], open: () => [], noted: () => {}, begins: () => () => {} },
      decide: () => ++decided,
      confirmed: (_, n) => void confirmed.push(n),
      handled: (_, n) => void handled.push(n),
    };
    const all = ['a', 'b'].map((name) => ({ name, address: '', key: '' }));
    const nodes: Nodes = { me, all, keyFile, unreachableMs: 600_000 };
    const module = new URL('./peer.ts', import.meta.url).href;
    const lines = all.map(({ name }) => {
      return { name, at: name, module, config: { me: name, book }, cameLater: name === 'b' };
    });
    const node = await startNode(me, nodes, lines, open, (text) => void errors.push(text));
    running.push(node);
    return node;
  };
  const mended = (isDone: () => boolean): Promise<unknown> =>
    until(async () => {
      await Promise.all([network.mend('a', 'b'), network.mend('b', 'a')]);
      return isDone();
    });
  return { chance, network, handled, confirmed, errors, begin, mended };
};
const write = (node: FakeNode, letters: number): void => {
  const message = { kind: 'write', to: 'a', letters };
  node.tell('b', message);
};

test(`across partitions each delivery is handled once and in order, and the place is given back (seed ${SEED})`, async () => {
  const { chance, network, handled, confirmed, errors, begin, mended } = openPair();
  const [a, b] = [await begin('a'), await begin('b')];
  const all = Array.from({ length: 300 }, (_, k) => k + 1);
  for (let k = 0; k < all.length; k += 3) {
    await Promise.all([network.mend('a', 'b'), network.mend('b', 'a')]);
    write(b, 3);
    await turns(chance.int(0, 30));
    await (chance.chance(0.5) ? network.cut('a', 'b') : network.cut('b', 'a'));
  }
  await mended(() => confirmed.length === all.length);
  expect({ handled, confirmed, errors }).toEqual({ handled: all, confirmed: all, errors: [] });
  expect(a.guests.paths()).toEqual(['nodes.b.b']);
  await network.cut('b', 'a');
  await b.remove('b');
  await mended(() => a.guests.paths().length === 0);
});

test('an actor of the same name in the next process of its node counts its deliveries from the beginning', async () => {
  const { network, handled, confirmed, begin, mended } = openPair();
  const [a, first] = [await begin('a'), await begin('b')];
  write(first, 2);
  await mended(() => confirmed.length === 2);
  first.kill();
  await network.end('b');
  write(await begin('b'), 2);
  await mended(() => confirmed.length === 4);
  expect([handled, a.guests.paths()]).toEqual([[1, 2, 1, 2], ['nodes.b.b']]);
});

test('a delivery fails where the other node has no place for its sender, and a later one is tried again', async () => {
  const { handled, errors, begin, mended } = openPair();
  const [a, b] = [await begin('a'), await begin('b')];
  a.guests.isFull = true;
  write(b, 1);
  await mended(() => errors.length === 2);
  expect(errors[0]).toBe('a: deliveries of b on b fail: it is full');
  expect(errors[1]).toContain('1 to a: no-such-actor');
  a.guests.isFull = false;
  write(b, 1);
  await mended(() => handled.length > 0);
  expect(handled).toEqual([2]);
});

test('a delivery fails where the other node runs a release that takes no guests', async () => {
  const { network, handled, errors, begin, mended } = openPair();
  const older = (frame: Uint8Array): Uint8Array =>
    frame[0] === 0
      ? Buffer.from(Buffer.from(frame).toString().replace('"takesGuests":true,', ''))
      : frame;
  await begin('a');
  const b = await begin('b', (settings) =>
    network.open('b')({
      ...settings,
      onFrame: (from, frame, traceparent) => settings.onFrame(from, older(frame), traceparent),
    }),
  );
  write(b, 1);
  await mended(() => errors.length === 2);
  expect(errors[0]).toContain('takes no deliveries of actors started at run time');
  expect(errors[1]).toContain('1 to a: no-such-actor');
  expect(handled).toEqual([]);
});
