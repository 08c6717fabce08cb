/**
 * Three nodes run in this process, with the product's own threads, stand-ins and sessions. A seed chooses the
 * faults: crashes of actors and nodes, and one-way or two-way partitions. What each actor receives is compared
 * with a model.
 */
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import type { Terminated } from '#runtime/actor.ts';
import type { Nodes } from '#runtime/spec.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { fakeNetwork, turns } from './fake-network.ts';
import { type FakeNode, startNode } from './fake-node.ts';
import { type Book, textOf } from './peer.ts';

const SEED = Number(process.env.FAULT_SEED ?? 1);
const FAULTS = Number(process.env.FAULTS ?? 1000);
const NAMES = ['a', 'b', 'c'] as const;
type Name = (typeof NAMES)[number];

const made = temporaryFolder('faults-');
afterAll(made.remove);

/** One direction between two actors. */
type Way = { decided: number; confirmed: Set<number>; handled: number; noted: number };
/** The terminations of one actor that a watcher's incarnation has received, and how many had occurred when it got the last one. */
type Heard = { readonly lives: number[]; ended: number };

const openModel = () => {
  const faults: string[] = [];
  const ways = new Map<string, Way>();
  const reasons = new Map<string, number>();
  const heard = new Map<string, Heard>();
  const way = (from: string, to: string): Way => {
    const key = `${from}>${to}`;
    const known = ways.get(key) ?? { decided: 0, confirmed: new Set(), handled: 0, noted: 0 };
    ways.set(key, known);
    return known;
  };
  const hears = (
    known: Heard,
    [me, who]: readonly [string, string],
    { incarnation, reason, forGood }: Terminated,
  ): void => {
    const { lives } = known;
    if (incarnation <= (lives.at(-1) ?? -1) || forGood) {
      faults.push(`${me} hears again of the end of ${who}: ${incarnation} after ${lives}`);
    }
    lives.push(incarnation);
    reasons.set(reason ?? 'merged', 1 + (reasons.get(reason ?? 'merged') ?? 0));
  };
  const bookOf = (me: Name, endedOf: (who: string) => number): Book => {
    const others = NAMES.filter((name) => name !== me);
    return {
      others,
      decide: (to) => ++way(me, to).decided,
      open: (to) => {
        const { decided, confirmed } = way(me, to);
        return Array.from({ length: decided }, (_, k) => k + 1).filter((n) => !confirmed.has(n));
      },
      confirmed: (to, n) => {
        const { handled, confirmed } = way(me, to);
        if (n > handled) faults.push(`${n} from ${me} to ${to} is confirmed and was not handled`);
        confirmed.add(n);
      },
      handled: (from, n, text) => {
        const one = way(from, me);
        if (text !== textOf(n)) faults.push(`${n} from ${from} to ${me} is torn`);
        if (n > one.handled + 1) faults.push(`${n} from ${from} to ${me} after ${one.handled}`);
        if (one.confirmed.has(n)) faults.push(`${n} from ${from} to ${me} again, after its end`);
        one.handled = Math.max(one.handled, n);
      },
      noted: (from, n) => {
        const one = way(from, me);
        if (n <= one.noted) faults.push(`note ${n} from ${from} to ${me} after ${one.noted}`);
        one.noted = n;
      },
      begins: () => {
        const own = new Map(others.map((who) => [who, { lives: [], ended: endedOf(who) }]));
        for (const [who, known] of own) heard.set(`${me} ${who}`, known);
        return (who, terminated) => {
          const known: Heard = own.get(who as Name)!;
          hears(known, [me, who], terminated);
          known.ended = endedOf(who);
        };
      },
    };
  };
  return { faults, ways, reasons, heard, bookOf };
};

test(`${FAULTS} deaths and partitions of three nodes: nothing lost or torn, each pair in order, each end told once (seed ${SEED})`, async () => {
  const chance = random(SEED);
  const model = openModel();
  const network = fakeNetwork(chance);
  const keyFile = path.join(made.path, 'node.pem');
  writeKeyPair(keyFile);
  const nodes = new Map<Name, FakeNode>();
  /** How many incarnations of an actor have ended, as this node sees it. */
  const endedOf = (me: Name, who: string): number => {
    const node = nodes.get(me);
    return node?.register.incarnation(node.indexOf(who)) ?? 0;
  };
  const begin = async (me: Name): Promise<void> => {
    const all = NAMES.map((name) => ({ name, address: '', key: '' }));
    const places: Nodes = { me, all, keyFile, unreachableMs: 600_000 };
    const module = new URL('./peer.ts', import.meta.url).href;
    nodes.delete(me);
    const book = model.bookOf(me, (who) => endedOf(me, who));
    const lines = NAMES.map((name) => ({ name, at: name, module, config: { me: name, book } }));
    const crashed = (text: string): void => void model.faults.push(text);
    nodes.set(me, await startNode(me, places, lines, network.open(me), crashed));
  };
  const mendAll = (): void => {
    for (const from of NAMES) for (const to of NAMES) if (from !== to) void network.mend(from, to);
  };
  const other = (name: Name): Name => chance.pick(NAMES.filter((one) => one !== name));
  const disturb = async (): Promise<void> => {
    const who = chance.pick(NAMES);
    const node = nodes.get(who)!;
    const what = chance.int(0, 9);
    if (what < 4) {
      node.grant(chance.chance(0.7));
      node.tell(who, { kind: 'fall' });
    } else if (what === 4) {
      node.kill();
      await network.end(who);
      await begin(who);
    } else {
      const to = other(who);
      void network.cut(who, to);
      if (what < 8) void network.cut(to, who);
    }
  };
  const isDone = (): boolean => {
    mendAll();
    const isTold = [...model.heard].every(([pair, { ended }]) => {
      const [me, who] = pair.split(' ') as [Name, Name];
      return ended === endedOf(me, who);
    });
    const ways = [...model.ways.values()];
    return isTold && ways.every(({ decided, confirmed }) => confirmed.size === decided);
  };
  /** Waits for all deliveries, so that the recovery from the next fault cannot hide a loss. */
  const settle = (): Promise<unknown> =>
    until(() => model.faults.length > 0 || isDone(), 60_000).catch(() => {
      const missing = [...model.ways].map(([way, { decided, confirmed }]) => {
        const open = Array.from({ length: decided }, (_, n) => n + 1).filter(
          (n) => !confirmed.has(n),
        );
        return `${way}: ${open}`;
      });
      const told = [...model.heard].map(([pair, { ended }]) => {
        return `${pair}: ${ended} of ${endedOf(pair[0] as Name, pair[2]!)}`;
      });
      model.faults.push(`not confirmed: ${missing.join('; ')}; told: ${told.join('; ')}`);
    });
  for (const name of NAMES) await begin(name);
  for (let k = 0; k < FAULTS && model.faults.length === 0; k++) {
    if (k % 20 === 0) await settle();
    const from = chance.pick(NAMES);
    const write = { kind: 'write', to: other(from), letters: chance.int(1, 5) };
    nodes.get(from)!.tell(from, write as never);
    await turns(chance.int(0, 12));
    await disturb();
    if (chance.chance(0.6)) mendAll();
  }
  await settle();
  expect(model.faults).toEqual([]);
  expect([...model.reasons.keys()]).toEqual(expect.arrayContaining(['crash', 'unreachable']));
});
