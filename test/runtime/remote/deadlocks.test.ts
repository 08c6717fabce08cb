/** A cycle of full mailboxes is broken also where no single node sees all of it. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { type System, startSystem } from '#runtime/library.ts';
import type { Hello, Wait } from '#runtime/remote/hello.ts';
import type { Stage } from '#runtime/remote/stage.ts';
import { WaitGraph } from '#runtime/remote/wait-graph.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import type { Script } from '../fixtures/scripted.ts';
import { run, scriptedLine, who } from '../scripts.ts';

/** With only one actor at home, the other node would see the whole cycle, through that actor's stand-in. */
const RING = { ann: 'home', bob: 'away', cid: 'away', dan: 'home' } as const;

const floodNext: Script = ({ fx, to, state }) => {
  const next = { ann: 'bob', bob: 'cid', cid: 'dan', dan: 'ann' }[
    Reflect.get(state, 'path') as 'ann'
  ];
  const text = 'x'.repeat(4_000);
  for (let n = 0; n < 1_000; n++) fx.tell(to(next), { kind: 'note', key: '', n, text });
};

test('one node breaks a ring through two, and all its actors answer again', async () => {
  const folder = temporaryFolder('deadlocks-');
  const keyOf = (name: string): string => join(folder.path, `${name}.pem`);
  const nodeOf = async (name: string) => ({
    address: `/ip4/127.0.0.1/tcp/${await freePort()}`,
    key: hex(writeKeyPair(keyOf(name)).publicKey),
  });
  const nodes = { home: await nodeOf('home'), away: await nodeOf('away') };
  const children = Object.entries(RING).map(([name, at]) =>
    scriptedLine(name, { at, thread: '.nodes', mailbox: { depth: 16 } }),
  );
  const broken: unknown[] = [];
  const begin = (name: string): Promise<System> => {
    const own = { name, keyFile: keyOf(name), dataDir: join(folder.path, name) };
    return startSystem({ ...own, nodes, children, spares: 0, unreachableMs: 600_000 }, (event) => {
      if (event.kind === 'deadlock') broken.push([name, ...event.paths]);
    });
  };
  const [home, away] = await Promise.all([begin('home'), begin('away')]);
  onTestFinished(async () => {
    await Promise.all([home.stop(), away.stop()]);
    folder.remove();
  });
  await until(async () => (await who(home, 'bob')) === 'bob');
  await home.inside.suspend('ann');
  for (const name of ['dan', 'cid', 'bob'] as const) {
    const system = { home, away }[RING[name]];
    await run(system, name, floodNext);
    await until(async () => (await system.inside.inspect(name)).held > 0);
  }
  await run(home, 'ann', floodNext);
  await home.inside.resume('ann');
  await until(() => broken.length > 0);
  for (const name of Object.keys(RING)) expect(await who(home, name)).toBe(name);
  expect(broken).toEqual([['away', 'bob', 'cid', 'dan', 'ann']]);
});

const wait = (who: string, on: string, kind: Wait['kind']): Wait => {
  const [from, to] = [who, on].map((end) => ({ node: end[0]!, path: end.slice(2) }));
  return { who: from!, on: to!, kind };
};
const THEIRS = [
  wait('a bob', 'b bob', 'credit'),
  wait('b bob', 'b cid', 'actor'),
  wait('b cid', 'b ann', 'actor'),
  wait('b ann', 'a ann', 'credit'),
];

/** What node a finds, on which ann waits for the stand-in of bob. */
const found = (waits: unknown) => {
  const pathOf = (actor: number) => ['ann', 'bob'][actor];
  const stage = { self: () => ({ name: 'a' }), pathOf, isStandIn: Boolean };
  const graph = new WaitGraph(stage as unknown as Stage);
  graph.heard('b', { waits } as Hello);
  return graph.search(new Map([[0, 1]]), []);
};

test('nothing is dropped if any link of the cycle is only slow', () => {
  expect(found(THEIRS)).toEqual({ first: 0, paths: ['ann', 'bob', 'cid'] });
  for (const k of THEIRS.keys()) expect(found(THEIRS.toSpliced(k, 1))).toBeUndefined();
});

test('an actor that only waits for a cycle drops nothing', () => {
  expect(found(THEIRS.with(2, wait('b cid', 'b bob', 'actor')))).toBeUndefined();
});

test.each([[undefined], ['text'], [[null, 7, {}, { who: {}, on: null }]]])(
  'the report %j is ignored',
  (waits) => expect(found(waits)).toBeUndefined(),
);
