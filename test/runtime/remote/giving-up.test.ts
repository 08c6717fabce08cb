/** Supervisors that give up on one of two nodes. */
import { expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { counted, numbersOf, run, scriptedLine, who } from '../scripts.ts';
import { nodesOf, startPair } from './pair.ts';
import * as sessions from './sessions.ts';

const line = (name: string, at: string) => scriptedLine(name, { at, thread: '.nodes' });
const fall = (): never => {
  throw new Error('told to fall');
};

test('a group that gives up leaves the actors of another node reachable, and deliveries wait for a node whose root gives up', async () => {
  const mixed = { intensity: { restarts: 0 }, children: [line('l', 'home'), line('r', 'away')] };
  const { home, away } = await startPair({
    intensity: { restarts: 1 },
    children: [
      ...[line('watcher', 'home'), line('far', 'away')],
      { ...mixed, name: 'again' },
      { ...mixed, name: 'once', restart: 'temporary' },
    ],
  });
  for (const path of ['again.l', 'once.l']) await run(home, path, fall);
  await until(() => numbersOf(home, 'again.l')!.restarts === 1);
  await until(async () => (await who(home, 'once.l')) === 'no-such-actor');
  expect([await who(home, 'again.r'), await who(home, 'once.r')]).toEqual(['again.r', 'once.r']);

  // The root of `away` gives up, and that node may be started again.
  await away.inside.suspend('far');
  await run(home, 'watcher', ({ fx, to }) => {
    fx.deliver(to('far'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  });
  await who(home, 'watcher');
  await run(away, 'again.r', fall);
  await until(() => numbersOf(away, 'again.r')!.restarts === 1);
  await run(away, 'again.r', fall);
  expect(await away.whenStopped).toMatchObject({ reason: 'failed' });
  await until(() => home.tree().children!.find(({ name }) => name === 'far')!.state !== 'running');
  expect(await who(home, 'far')).toBe('target-restarted');
  await who(home, 'watcher');
  expect(numbersOf(home, 'watcher')!.counters.done_no_such_actor).toBeUndefined();
});

test('a significant actor that ends its node by finishing has ended permanently for other nodes', async () => {
  const job = { ...line('far', 'away'), restart: 'transient', significant: true } as const;
  const children = [line('watcher', 'home'), job];
  const { home, away } = await startPair({ autoShutdown: 'any_significant', children });
  await run(home, 'watcher', ({ fx, to }) => fx.watch(to('far'), { kind: 'ended' }));
  await who(home, 'watcher');
  await run(away, 'far', ({ fx }) => fx.stop('normal'));
  await counted(home, 'watcher', 'ended_normal', 1);
  expect(await who(home, 'far')).toBe('no-such-actor');
});

test('whoever watches an actor on a node that never comes hears of it, and the death of the network thread is no failure of that actor', async () => {
  const strict = { intensity: { restarts: 0 }, restart: 'temporary' } as const;
  const verdicts: string[] = [];
  const said: string[] = [];
  const children = [
    ...[line('watcher', 'home'), line('far', 'away')],
    { ...strict, name: 'remote', children: [line('r', 'away')] },
    { ...strict, name: 'mixed', children: [line('l', 'home'), line('r', 'away')] },
  ];
  const begin = await nodesOf(['home', 'away']);
  const home = await begin('home', { children, unreachableMs: 1_000 }, (event) => {
    if (event.kind === 'escalated' || event.kind === 'ended') verdicts.push(event.path);
    if (event.kind === 'log') said.push(event.text);
  });
  await run(home, 'watcher', ({ fx, to }) => fx.watch(to('far'), { kind: 'ended' }));
  await counted(home, 'watcher', 'ended_unreachable', 1);

  await run(home, 'mixed.l', fall);
  await until(() => verdicts.includes('mixed.l'));
  expect(said.splice(0)).toContainEqual(expect.stringMatching(/^away has not been reached yet/));
  await home.kill('nodes.away');
  await until(() => numbersOf(home, 'far')!.restarts === 1);
  expect(verdicts).toEqual(['mixed', 'mixed.l']);
  for (const path of ['remote.r', 'mixed.r']) {
    await until(() => numbersOf(home, path)!.restarts === 1);
  }
  // The new thread cannot know whether the old one had reached that node.
  const missed = await until(() => said.find((text) => text.startsWith('away has not been')));
  expect(missed).toContain('since the network thread restarted');
});

test('the confirmation or answer of a remote actor’s last step arrives before its end', async () => {
  const line = { actor: 'session', module: sessions.moduleOf('session') };
  const far = { ...line, at: 'away', restart: 'transient' } as const;
  const children = [
    { ...line, name: 'boss', at: 'home' },
    { ...far, name: 'hired' },
    { ...far, name: 'asked', thread: 'hired' },
  ];
  const begin = await nodesOf(['home', 'away']);
  const [home, away] = await Promise.all([
    begin('home', { children }),
    begin('away', { children }),
  ]);
  const [boss, ...peers] = children.map(({ name }) => sessions.to(name));
  const names = ['hired', 'asked'];
  await until(async () => (await sessions.pathOf(home, peers[0])) === 'hired');
  const hog = sessions.to('hog');
  await away.start(hog, { ...line, name: 'hog', thread: '.nodes' });
  for (const name of names) await away.inside.suspend(name);
  await sessions.run(
    home,
    boss,
    ({ fx, peers: [hired, asked] }) => {
      fx.deliver(hired, { kind: 'lastJob', n: 1 }, 1, { kind: 'done' });
      const code = '({ fx }) => fx.stop("normal")';
      fx.ask(asked, { kind: 'run', n: 0, code, peers: [] }, { kind: 'answer' }, 600_000);
    },
    ...peers,
  );
  for (const name of names)
    await until(async () =>
      (await away.inside.inspect(name)).from.some(({ waiting }) => waiting > 0),
    );
  // The network thread is kept busy until both have ended, so it finds the outcomes and the ends together.
  const hogging = sessions.run(
    away,
    hog,
    ({ fx, peers }) => {
      while (!peers.every((peer) => fx.host.gone(fx.routes.to(peer).target))) Atomics.pause();
    },
    ...peers,
  );
  await Promise.all([hogging, ...names.map((name) => away.inside.resume(name))]);
  expect((await sessions.seen(home, boss, 2)).sort()).toEqual(['answer ok', 'done ok']);
});
