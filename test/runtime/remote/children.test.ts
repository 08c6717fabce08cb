/** The address of a child that was started at run time works on the node to which it is sent. */
import { afterAll, afterEach, expect, test } from 'vitest';
import { treeText } from '#runtime/cli/tree.ts';
import { until } from '#test/kit/actors/system.ts';
import type { Any } from './session.ts';
import { moduleOf, pathOf, run, seen, startSessions, to } from './sessions.ts';

const { nodes, events, start, fetch, startFar, errors } = await startSessions(
  ['home', 'away', 'third'],
  afterAll,
);
const { home, away, third } = nodes;
const here = to('home');
const numbered = (kind: string, length: number) =>
  Array.from({ length }, (_, k) => `${kind} ${k + 1}`);
const isFreed = (far: Any) => until(async () => (await pathOf(home, far)) === 'no-such-actor');

afterEach(() => {
  expect(events.filter(({ text }) => /unreachable/.test(text))).toEqual([]);
  expect(errors()).toEqual([]);
});

test('tells, questions and deliveries reach the child, and not its namesake on the sender’s node', async () => {
  const namesake = await start('home', 'ann');
  const far = await startFar('ann', { mailbox: { depth: 16 } });
  await run(
    home,
    here,
    ({ fx, peers: [ann] }) => {
      for (let n = 1; n <= 300; n++) fx.deliver(ann, { kind: 'job', n }, n, { kind: 'done' });
    },
    far,
  );
  expect(await seen(home, here, 300)).toEqual(Array(300).fill('done ok'));
  expect(await seen(home, namesake, 0)).toEqual([]);
  expect(await seen(home, far, 300)).toEqual(numbered('job', 300));
  // Together these are several times the credit.
  await run(
    home,
    here,
    ({ fx, peers: [ann] }) => {
      for (let n = 1; n <= 200; n++)
        fx.tell(ann, { kind: 'load', n, bytes: new Uint8Array(20_000) });
      for (let n = 1; n <= 200; n++) fx.tell(ann, { kind: 'note', n });
    },
    far,
  );
  expect(await seen(away, to('ann'), 400)).toEqual([
    ...numbered('load', 200),
    ...numbered('note', 200),
  ]);
});

test('the tree lists the child of another node until it has ended', async () => {
  const far = await startFar('tim');
  expect(await pathOf(home, far)).toBe('tim');
  expect(treeText(home.tree())).toMatch(/─ tim@\w+ {2}reached, at away/);
  await away.stop(to('tim'));
  await until(() => !treeText(home.tree()).includes('tim@'));
});

test('an address works on a third node, and is a plain path again on its own', async () => {
  const far = await startFar('bob');
  await run(home, to('third'), ({ fx, peers }) => fx.tell(peers[0], { kind: 'note', n: 3 }), far);
  expect(await seen(away, to('bob'), 1)).toEqual(['note 3']);
  expect(await pathOf(third, far)).toBe('bob');
  const branches = await run(
    home,
    to('away'),
    ({ peers }) => peers.map((p) => p.branch),
    far,
    here,
    to('never'),
  );
  expect(branches).toEqual(['.bob', '.home', '.never']);
  await expect(home.stop(far)).rejects.toThrow('bob runs on away, and only that node can stop it');
  await run(home, to('away'), ({ fx, peers }) => fx.stop(peers[0]), far);
  await isFreed(far);
});

test('a message that waits for a proxy keeps its turn, and children deliver to each other', async () => {
  const [far, near] = [await startFar('cat'), await start('home', 'cid')];
  await run(home, far, ({ fx, state }) => {
    state.on = ({ peers }: Any) =>
      peers && fx.deliver(peers[0], { kind: 'job', n: 7 }, 1, { kind: 'done' });
  });
  await run(
    home,
    near,
    ({ fx, me, peers: [cat] }) => {
      fx.tell(cat, { kind: 'note', n: 1 });
      fx.tell(cat, { kind: 'meet', n: 2, peers: [me] });
      fx.tell(cat, { kind: 'note', n: 3 });
    },
    far,
  );
  expect(await seen(home, far, 4)).toEqual(['note 1', 'meet 2', 'note 3', 'done ok']);
  expect(await seen(home, near, 1)).toEqual(['job 7']);
});

test('a watcher hears of a restart, which the address survives, and of the end', async () => {
  const far = await startFar('dan', { mailbox: { attempts: 1 } });
  const watch = () =>
    run(home, here, ({ fx, peers }) => fx.watch(peers[0], { kind: 'ended' }), far);
  await watch();
  expect(await run(home, far, ({ state }) => state.no.such)).toBe('target-restarted');
  expect(await seen(home, here, 1)).toEqual(['ended crash']);
  expect(await pathOf(home, far)).toBe('dan');
  await watch();
  await run(home, far, ({ fx }) => fx.stop('normal'));
  expect(await seen(home, here, 1)).toEqual(['ended normal for good']);
});

test('the answer or confirmation of a child’s last step arrives', async () => {
  for (let k = 0; k < 10; k++) {
    const peers = [
      await startFar(`asked-${k}`),
      await startFar(`hired-${k}`, { thread: '.nodes' }),
    ];
    await run(
      home,
      here,
      ({ fx, peers: [asked, hired] }) => {
        const code = '({ fx }) => fx.stop("normal")';
        fx.ask(asked, { kind: 'run', n: 0, code, peers: [] }, { kind: 'answer' }, 600_000);
        fx.deliver(hired, { kind: 'lastJob', n: 1 }, 1, { kind: 'done' });
      },
      ...peers,
    );
    expect((await seen(home, here, 2)).sort()).toEqual(['answer ok', 'done ok']);
  }
});

test('the address of an ended child stays the same, and reaches no namesake on either node', async () => {
  const first = await startFar('eve');
  await start('home', 'eve');
  await away.stop(to('eve'));
  expect((await fetch('eve')).branch).toBe(first.branch);
  const second = await startFar('eve');
  await isFreed(first);
  await run(
    home,
    here,
    ({ fx, peers }) => fx.deliver(peers[0], { kind: 'job', n: 1 }, 1, { kind: 'done' }),
    first,
  );
  expect(await seen(home, here, 1)).toEqual(['done no-such-actor']);
  const [returned] = await run(home, to('away'), ({ peers }) => peers, first);
  expect(returned.branch).toBe(first.branch);
  await away.stop(returned);
  expect(await pathOf(home, second)).toBe('eve');
});

test('a child’s end is reported after its last tells, even if they wait for room', async () => {
  const [far, slow] = [
    await startFar('fay'),
    await start('home', 'slow', { mailbox: { depth: 16 } }),
  ];
  await home.inside.suspend('slow');
  await run(home, here, ({ fx, peers }) => fx.watch(peers[0], { kind: 'ended' }), far);
  await run(
    home,
    far,
    ({ fx, peers }) => {
      for (let n = 1; n <= 100; n++) fx.tell(peers[0], { kind: 'note', n });
      fx.stop('normal');
    },
    slow,
  );
  // A stop from outside could overtake the child's own, and change the reason.
  await until(() => !treeText(away.tree()).includes('fay'));
  for (let k = 0; k < 50; k++) await pathOf(home, to('away'));
  expect(await seen(home, here, 0)).toEqual([]);
  await home.inside.resume('slow');
  expect(await seen(home, slow, 100)).toEqual(numbered('note', 100));
  expect(await seen(home, here, 1)).toEqual(['ended normal for good']);
});

test('a pool routes on its own node, and reports what one member or its route makes fail', async () => {
  const pool = { size: 2, threads: 1, route: 'round-robin' };
  const far = await startFar('gus', { pool, mailbox: { attempts: 1 } });
  expect([await pathOf(home, far), await pathOf(home, far)]).toEqual(['gus.gus-1', 'gus.gus-2']);
  expect(await run(home, far, ({ state }) => state.no.such)).toBe('target-restarted');
  await run(
    home,
    here,
    ({ fx, peers }) => {
      fx.tell(peers[0], { kind: 'note', n: 1 });
      fx.deliver(peers[0], { kind: 'job', n: 1 }, 1, { kind: 'done' });
    },
    far,
  );
  expect(await seen(home, here, 1)).toEqual(['done poison']);
  await until(() => events.some(({ level }) => level === 'error'));
  expect(errors()).toEqual([expect.stringContaining('a delivery needs one receiver')]);
  expect(await seen(home, await fetch('gus.gus-1'), 1)).toEqual(['note 1']);
  await away.stop(to('gus'));
  await isFreed(far);
});

test('a durable child’s delivery is confirmed once it is stored', async () => {
  const far = await startFar('hal', { durable: true });
  await away.inside.suspend('hal.hal');
  await run(
    home,
    here,
    ({ fx, peers }) => fx.deliver(peers[0], { kind: 'job', n: 1 }, 1, { kind: 'done' }),
    far,
  );
  expect(await seen(home, here, 1)).toEqual(['done ok']);
  await away.inside.resume('hal.hal');
  expect(await seen(home, far, 1)).toEqual(['job 1']);
});

test('a child of another release is written to in its own layout, or refused by the field', async () => {
  const newer = await startFar('ida', { module: moduleOf('session-newer') });
  await run(home, here, ({ fx, peers }) => fx.tell(peers[0], { kind: 'note', n: 5 }), newer);
  expect(await seen(home, newer, 1)).toEqual(['note 5']);
  await isFreed(await startFar('jon', { module: moduleOf('session-incompatible') }));
  await until(() => events.some(({ level }) => level === 'error'));
  expect(errors()).toEqual(['jon on away runs an incompatible release: note.n differs']);
});

test('a sender that floods an ended child is not held up by that child’s last tells to it', async () => {
  const [far, near] = [
    await startFar('kim'),
    await start('home', 'kit', { mailbox: { depth: 16 } }),
  ];
  await away.inside.suspend('kim');
  const last = run(
    home,
    far,
    ({ fx, peers }) => {
      for (let n = 1; n <= 100; n++) fx.tell(peers[0], { kind: 'note', n });
      fx.stop('normal');
    },
    near,
  );
  await until(async () =>
    (await away.inside.inspect('kim')).from.some(({ waiting }: Any) => waiting > 0),
  );
  const flood = run(
    home,
    near,
    ({ fx, peers }) => {
      for (let n = 1; n <= 600; n++)
        fx.tell(peers[0], { kind: 'load', n, bytes: new Uint8Array(20_000) });
    },
    far,
  );
  await until(async () => (await home.inside.inspect('kit')).held > 0);
  await away.inside.resume('kim');
  await Promise.all([last, flood]);
  expect(await seen(home, near, 100)).toEqual(numbered('note', 100));
  await isFreed(far);
  expect(events.filter(({ kind }) => kind === 'deadlock')).toEqual([]);
});
