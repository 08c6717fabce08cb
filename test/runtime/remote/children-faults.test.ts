/** What becomes of the address of another node's child when connections, threads and nodes end. */
import { expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { numbersOf } from '../scripts.ts';
import type { Any, Script } from './session.ts';
import { pathOf, run, seen, startSessions, to } from './sessions.ts';

const here = to('home');

test('an address outlives the network thread of either node, but not the restart of its own node', async () => {
  const { nodes, startFar, start, begin, meet, errors } = await startSessions();
  const { home } = nodes;
  const far = await startFar('ann');
  await run(
    home,
    here,
    ({ fx, state, peers: [ann] }) => {
      state.hire = (n: number) => fx.deliver(ann, { kind: 'job', n }, n, { kind: 'done' });
      state.on = ({ terminated }: Any) =>
        terminated && !terminated.forGood && fx.watch(ann, { kind: 'ended' });
      fx.watch(ann, { kind: 'ended' });
    },
    far,
  );
  for (const [n, node, path] of [
    [1, home, 'nodes.away'],
    [2, nodes.away, 'nodes.home'],
  ]) {
    await node.kill(path);
    await run(home, here, `({ state }) => state.hire(${n})`);
    expect(await seen(home, here, 2)).toEqual(['ended unreachable', 'done ok']);
    expect(await seen(home, far, 1)).toEqual([`job ${n}`]);
  }
  // The node stops without a connection, so it cannot report the end of its child.
  await Promise.all([nodes.away.kill('nodes.home'), nodes.away.stop()]);
  expect(await seen(home, here, 1)).toEqual(['ended unreachable']);
  await run(home, here, ({ state }) => state.hire(3));
  await begin('away');
  const namesake = await start('away', 'ann');
  await meet();
  expect(await seen(home, here, 2)).toEqual(['ended shutdown for good', 'done no-such-actor']);
  expect(await seen(nodes.away, namesake, 0)).toEqual([]);
  expect(errors()).toEqual([]);
});

test('a program’s last tells leave before it stops, and `drop-new` spares the senders to an unreachable child', async () => {
  const { nodes, startFar, begin, meet } = await startSessions();
  const far = await startFar('bob');
  for (let n = 0; n < 50; n++) await nodes.home.tell(far, { kind: 'note', n });
  await nodes.home.stop();
  const lost = nodes.home.deadLetters().total;
  expect(await seen(nodes.away, to('bob'), 50 - lost)).toHaveLength(50 - lost);
  await begin('home');
  await meet();
  const { home, away } = nodes;
  const lossy = await startFar('cat', { mailbox: { depth: 16, onFull: 'drop-new' } });
  await Promise.all([away.kill('nodes.home'), away.stop()]);
  await until(async () => (await pathOf(home, lossy)) === 'target-restarted');
  await run(
    home,
    here,
    ({ fx, peers }) => {
      for (let n = 0; n < 100; n++) fx.tell(peers[0], { kind: 'note', n });
    },
    lossy,
  );
  await home.tell(lossy, { kind: 'note', n: 0 });
  await home.stop();
  expect(home.deadLetters().byReason).toEqual({ 'dropped-new': 84, 'actor-stopped': 17 });
});

test.each(['its sender', 'the connection'])(
  'a delivery that an ended pool member left unread fails, also if it is repeated after the end of %s',
  async (what) => {
    const {
      nodes: { home, away },
      startFar,
    } = await startSessions();
    const pool = { size: 2, threads: 1, route: 'consistent-hash', by: 'n' };
    const far = await startFar('pool', { pool });
    const [node, sender, address] =
      what === 'its sender' ? [away, to('away'), to('pool')] : [home, here, far];
    const hire = (first: number, last: number) =>
      run(
        node,
        sender,
        `({ fx, peers }) => { for (let n = ${first}; n <= ${last}; n++) fx.deliver(peers[0], { kind: 'job', n }, n, { kind: 'done' + n }) }`,
        address,
      );
    const [ending, staying] = [to('pool.pool-1'), to('pool.pool-2')];
    await hire(1, 1);
    expect(await seen(node, sender, 1)).toEqual(['done1 ok']);
    await run(away, ending, ({ fx }) => void Object.assign(fx, { confirm: () => {} }));
    await hire(2, 5);
    expect(await seen(away, staying, 2)).toEqual(['job 3', 'job 5']);
    if (node === home) await home.kill('nodes.away');
    await run(away, ending, ({ fx }) => fx.stop('normal'));
    await until(async () => (await pathOf(away, ending)) === 'no-such-actor');
    if (node === away) {
      await away.inside.restart('away');
      await hire(1, 1);
      expect(await seen(node, sender, 1)).toEqual(['done1 ok']);
      await hire(2, 5);
    }
    await hire(6, 6);
    const failure = node === home ? 'poison' : 'no-such-actor';
    expect((await seen(node, sender, 5)).sort()).toEqual([
      `done2 ${failure}`,
      'done3 ok',
      `done4 ${failure}`,
      'done5 ok',
      'done6 ok',
    ]);
  },
);

test('tells that wait for a busy thread to learn of a child arrive although their node stops', async () => {
  const {
    nodes: { home, away },
    start,
  } = await startSessions();
  const [busy, child] = [
    await start('home', 'busy', { thread: 'own' }),
    await start('away', 'ann'),
  ];
  const blocked = run(
    home,
    busy,
    ({ fx, peers }) => {
      fx.gauge('busy', 1);
      while (!fx.host.down(fx.routes.to(peers[0]).target)) Atomics.pause();
    },
    to('away'),
  );
  await until(() => numbersOf(home, 'busy')?.gauges.busy);
  await run(
    away,
    to('away'),
    ({ fx, peers: [host, ann] }) => {
      fx.tell(host, { kind: 'meet', n: 1, peers: [ann] });
      fx.tell(host, { kind: 'note', n: 2 });
    },
    here,
    child,
  );
  await until(async () => (await home.inside.inspect('away')).own >= 2);
  await Promise.all([away.stop(), blocked]);
  expect(await seen(home, here, 2)).toEqual(['meet 1', 'note 2']);
});

test('a full mailbox holds up neither the messages of a program and its children to others, nor the news of ends', async () => {
  const {
    nodes: { home, away },
    start,
    startFar,
  } = await startSessions();
  const mailbox = { depth: 16 };
  const [slow, quick] = [await startFar('slow', { mailbox }), await startFar('quick')];
  const [near, brief] = [await start('home', 'near'), await start('home', 'brief')];
  const watch: Script = ({ fx, peers }) => fx.watch(peers[0], { kind: 'ended' });
  await run(home, here, watch, quick);
  await run(home, to('away'), watch, brief);
  await away.inside.suspend('slow');
  await run(
    home,
    near,
    ({ fx, peers }) => {
      for (let n = 0; n < 100; n++) fx.tell(peers[0], { kind: 'note', n });
    },
    slow,
  );
  for (let n = 0; n < 100; n++) await home.tell(slow, { kind: 'meet', n, peers: [] });
  await run(
    home,
    near,
    ({ fx, peers }) => {
      const code = '({ state }) => state.seen.push("cancelled")';
      fx.ask(peers[0], { kind: 'run', n: 0, code, peers: [] }, { kind: 'answer' }, 600_000, 'key');
    },
    slow,
  );
  await until(async () => (await away.inside.inspect('nodes.home')).own > 80);
  expect(await pathOf(home, quick)).toBe('quick');
  await run(home, near, ({ fx }) => fx.giveUp('key'));
  await Promise.all([away.stop(to('quick')), home.stop(brief)]);
  for (const watcher of [here, to('away')])
    expect(await seen(home, watcher, 1)).toEqual(['ended shutdown for good']);
  await away.inside.resume('slow');
  const all = Object.groupBy(await seen(home, slow, 200), (text) => text.slice(0, 4));
  const numbered = (kind: string) => Array.from({ length: 100 }, (_, n) => `${kind} ${n}`);
  expect(all).toEqual({ note: numbered('note'), meet: numbered('meet') });
  // What still waits at the next connection is counted. That is all but the 16 tells in the mailbox.
  await away.inside.suspend('slow');
  for (let n = 0; n < 50; n++) await home.tell(slow, { kind: 'note', n });
  await until(async () => (await away.inside.inspect('nodes.home')).own === 33);
  await home.kill('nodes.away');
  await until(async () => (await pathOf(home, to('away'))) === 'away');
  expect(away.deadLetters().byReason['actor-stopped']).toBe(34);
});
