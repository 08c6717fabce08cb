/** An actor that waits for a slab moves tells out of its lanes. They must be treated like tells that stayed in a lane. */
import { expect, type TestContext, test } from 'vitest';
import { poolOf } from '#runtime/pool-spec.ts';
import type { Strategy } from '#runtime/spec.ts';
import { supervisor } from '#test/kit/actors/system.ts';
import { puppet, type Step, staged } from './puppets.ts';

const clog: Step = ({ fx, to }) => {
  for (const n of [1, 2]) {
    fx.tell(to('viewer'), { kind: 'parcel', n, key: '', rows: new Uint8Array(60_000) });
  }
};
const passOn: Step = ({ fx, to, message }) => fx.tell(to('viewer'), message as never);
const slabs = { count: 1, bytes: 65_536, reserve: 0 };

/** `store` waits for the only slab, and has moved the notes 0 to 4 out of its lane. */
const evacuated = async (
  context: TestContext,
  store: Parameters<typeof puppet>[1],
  strategy?: Strategy,
) => {
  const pair = [
    puppet('sibling', { thread: '.viewer' }),
    puppet('store', { sends: ['viewer'], thread: '.viewer', on: { note: passOn }, ...store }),
  ];
  const children = [
    puppet('viewer'),
    supervisor('pair', pair, strategy),
    puppet('shop', { sends: ['pair/store'], thread: 'viewer' }),
  ];
  const stage = await staged(context, children, { slabs });
  const { inside } = stage.system;
  await inside.suspend('viewer');
  stage.run('store', clog);
  await stage.until(async () => (await inside.inspect('pair.store')).held === 1);
  stage.run('shop', ({ fx, to }) => {
    for (let n = 0; n < 5; n++) fx.tell(to('pair/store'), { kind: 'note', n, key: '' });
  });
  await stage.until(async () => (await inside.inspect('pair.store')).own === 5);
  /** The notes that have come through, up to a later one. */
  const passed = async () => {
    await inside.resume('viewer');
    stage.run('shop', ({ fx, to }) => fx.tell(to('pair/store'), { kind: 'note', n: 9, key: '' }));
    const notes = () => stage.heard('note', 'viewer').map(({ data: { n } }): number => n);
    await stage.until(() => notes().includes(9));
    return notes();
  };
  const numbers = () => stage.system.metrics().actors.find(({ path }) => path === 'pair.store')!;
  return { ...stage, passed, numbers, dead: () => stage.system.deadLetters().byReason };
};

test('one that crashes the actor is retried, then is poison, and the others follow in order', async (context) => {
  const note: Step = ({ fx, to, message }) => {
    fx.tell(to('viewer'), message as never);
    if (message.n !== 1 && message.n !== 2) return;
    throw new Error('a bad note');
  };
  const mailbox = { depth: 64, onFull: 'backpressure', attempts: 3 } as const;
  const stage = await evacuated(context, { on: { note }, mailbox });
  expect(stage.numbers().depth).toBe(5);
  expect(await stage.passed()).toEqual([0, 3, 4, 9]);
  expect(stage.heard('up', 'store')).toHaveLength(1 + 2 * 3);
  expect([stage.dead(), stage.numbers().depth]).toEqual([{ poison: 2 }, 0]);
});

test('a retry gets the bytes that were sent, although the crashed step has changed them', async (context) => {
  const parcel: Step = ({ message, say }) => {
    say('byte', (message.rows as Uint8Array)[0]!++);
    throw new Error('a bad parcel');
  };
  const stage = await evacuated(context, { on: { note: passOn, parcel } });
  stage.run('shop', ({ fx, to }) => {
    fx.tell(to('pair/store'), { kind: 'parcel', n: 0, key: '', rows: Uint8Array.of(7) });
  });
  await stage.until(async () => (await stage.system.inside.inspect('pair.store')).own === 6);
  await stage.passed();
  expect(stage.heard('byte').map(({ data }) => data)).toEqual([7, 7]);
});

test('they survive a restart that a sibling has caused', async (context) => {
  const stage = await evacuated(context, { thread: 'own' }, 'one_for_all');
  stage.run('sibling', () => JSON.parse(''));
  await stage.wait('up', 2, 'store');
  expect(await stage.passed()).toEqual([0, 1, 2, 3, 4, 9]);
});

test('they are dead letters if the thread dies', async (context) => {
  const stage = await evacuated(context, { thread: 'own' });
  await stage.system.kill('pair.store');
  await stage.wait('up', 2, 'store');
  expect(await stage.passed()).toEqual([9]);
  expect([stage.dead(), stage.numbers().depth]).toEqual([{ 'actor-stopped': 5 }, 0]);
});

test('they are dead letters if the actor ends for good, and their memory is freed', async (context) => {
  const note: Step = ({ fx }) => fx.stop('normal');
  const stage = await evacuated(context, { on: { note }, restart: 'temporary' });
  await stage.system.inside.resume('viewer');
  await stage.until(() => {
    stage.run('shop', ({ fx, say }) => {
      const { byActor } = Reflect.get(fx, 'host').evacuated;
      if ([...byActor.values()].every(({ length }) => length === 0)) say('freed');
    });
    return stage.heard('freed').length > 0;
  });
  expect(stage.dead()).toEqual({ 'actor-stopped': 4 });
});

test('they are dead letters if the system stops, like the parcel that waited', async (context) => {
  const stage = await evacuated(context, { shutdownMs: 50 });
  await stage.system.stop();
  expect(stage.dead()).toEqual({ 'actor-stopped': 5 + 2 });
});

test('least-loaded counts them', async (context) => {
  const pool = { size: 2, threads: 1, route: 'least-loaded' } as const;
  const note: Step = ({ fx, to, message }) => {
    fx.emit('notes', 1);
    if (message.key !== 'clog') return;
    for (const n of [1, 2]) {
      fx.tell(to('viewer'), { kind: 'parcel', n, key: '', rows: new Uint8Array(60_000) });
    }
  };
  const children = [
    puppet('viewer'),
    poolOf(puppet('crew', { sends: ['viewer'], on: { note } }), pool),
    puppet('shop', { sends: ['crew'], thread: 'viewer' }),
  ];
  const { system, run, until } = await staged(context, children, { slabs });
  await system.inside.suspend('viewer');
  run('shop', ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('crew-1/crew'), { kind: 'note', n, key: 'clog' });
  });
  await until(async () => (await system.inside.inspect('crew.crew-1')).own === 19);
  run('shop', ({ fx, to }) => {
    for (let n = 0; n < 6; n++) fx.tell(to('crew'), { kind: 'note', n, key: '' });
  });
  const second = () => system.metrics().actors.find(({ path }) => path === 'crew.crew-2')!;
  await until(() => second().counters.notes === 6);
});

test('the waiting output of a completed step is a dead letter if the io crashes the actor', async (context) => {
  const children = [puppet('viewer'), puppet('store', { sends: ['viewer'], thread: 'viewer' })];
  const stage = await staged(context, children, { slabs });
  await stage.system.inside.suspend('viewer');
  stage.run('store', ({ fx, to }) => {
    for (const n of [1, 2, 3]) {
      fx.tell(to('viewer'), { kind: 'parcel', n, key: '', rows: new Uint8Array(60_000) });
    }
    fx.io('sleep', 1n as never); // Its promise rejects.
  });
  await stage.wait('up', 2, 'store');
  expect(stage.system.deadLetters().byReason).toEqual({ 'actor-stopped': 2 });
});
