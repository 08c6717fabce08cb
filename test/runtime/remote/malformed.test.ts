/** What one node sends to the other is damaged on its way. Nothing of that may end an actor or a stand-in. */
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import type { openNetwork } from '#runtime/p2p/network.ts';
import type { Nodes } from '#runtime/spec.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { fakeNetwork, turns } from './fake-network.ts';
import { startNode } from './fake-node.ts';
import type { Book } from './peer.ts';

const SEED = Number(process.env.FAULT_SEED ?? 1);
const ROUNDS = 300;
const HEADER_BYTES = 9;
/** This is well below the limit of pending deliveries for one receiver, beyond which the test's sender would crash. */
const OPEN_MAX = 500;
const CUT_EVERY = 20;

const made = temporaryFolder('malformed-');
afterAll(made.remove);

test(`damaged messages of another node end its connection with their cause, and no actor (seed ${SEED})`, async () => {
  const chance = random(SEED);
  const network = fakeNetwork(chance);
  const keyFile = path.join(made.path, 'node.pem');
  writeKeyPair(keyFile);
  let isDamaging = true;
  let decided = 0;
  const confirmed = new Set<number>();
  const said: string[] = [];

  const damaged = (frame: Uint8Array): Uint8Array => {
    if (!isDamaging || frame.length <= HEADER_BYTES || !chance.chance(0.3)) return frame;
    const copy = frame.slice();
    copy[chance.int(HEADER_BYTES, copy.length - 1)] = chance.int(0, 255);
    return copy;
  };
  const openDamaged: typeof openNetwork = (settings) =>
    network.open('b')({
      ...settings,
      onFrame: (from, frame, traceparent) => {
        try {
          return settings.onFrame(from, damaged(frame), traceparent);
        } catch {
          void network.cut(from, 'b'); // as libp2p does with a stream whose reader fails
          return true;
        }
      },
    });
  const book: Book = {
    others: [],
    decide: () => ++decided,
    open: () => Array.from({ length: decided }, (_, k) => k + 1).filter((n) => !confirmed.has(n)),
    confirmed: (_, n) => void confirmed.add(n),
    handled: () => {},
    noted: () => {},
    begins: () => () => {},
  };
  const begin = (me: string, open: typeof openNetwork) => {
    const all = ['a', 'b'].map((name) => ({ name, address: '', key: '' }));
    const nodes: Nodes = { me, all, keyFile, unreachableMs: 600_000 };
    const module = new URL('./peer.ts', import.meta.url).href;
    const lines = ['a', 'b', 'c'].map((name) => {
      return { name, at: name === 'c' ? 'a' : name, module, config: { me: name, book } };
    });
    return startNode(me, nodes, lines, open, (text) => void said.push(text));
  };
  const mend = (): void => {
    void network.mend('a', 'b');
    void network.mend('b', 'a');
  };
  const a = await begin('a', network.open('a'));
  await begin('b', openDamaged);
  // A damaged greeting may also name an actor wrongly, which then seems to be missing there, or new.
  const isNamed =
    /^b: .*(has violated the protocol|runs no |runs an incompatible release|wait until the tree here has it)/s;
  const crashes = (): readonly string[] => said.filter((text) => !isNamed.test(text));
  const cause = /its connection is closed: (it ends too early|.* of a message)/;
  const isEnough = (): boolean => said.length > 10 && cause.test(said.join('\n'));
  // How much is under way when it is damaged depends on the machine.
  for (let k = 0; (k < ROUNDS || !isEnough()) && crashes().length === 0; k++) {
    mend();
    const write = { kind: 'write', to: 'b', letters: chance.int(1, 5) };
    // Damage that still parses, such as a changed number, goes unnoticed, and can stall deliveries until the next connection.
    if (decided - confirmed.size < OPEN_MAX) a.tell('a', write as never);
    else if (k % CUT_EVERY === 0) await network.cut('a', 'b');
    await turns(chance.int(2, 12));
  }
  isDamaging = false;
  await network.cut('a', 'b');
  await until(() => {
    mend();
    return confirmed.size === decided || crashes().length > 0;
  }, 60_000);
  expect(crashes()).toEqual([]);
  expect(said.length).toBeGreaterThan(10);
  expect(said.join('\n')).toMatch(cause);
});
