import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { monotonicMs } from '#native/clock.ts';
import { address } from '#runtime/actor.ts';
import { declaration } from './fixtures/puppet.ts';
import { puppet, type Step, staged, type Theatre } from './puppets.ts';

/** Counts its messages in its state. */
const counts: Step = ({ state, say, message }) => {
  state.count = Number(state.count ?? 0) + 1;
  say('count', [message.n, state.count]);
};
const io = (theatre_: Theatre, path: string): string =>
  readFileSync(join(theatre_.system.dataDir, path, 'io'), 'utf8');
const numbers = (theatre_: Theatre, path: string) =>
  theatre_.system.metrics().actors.find((a) => a.path === path)!;
const asleep = (theatre_: Theatre, path: string): boolean =>
  numbers(theatre_, path).gauges.passive === 1;
const passivations = (theatre_: Theatre, path: string): number =>
  numbers(theatre_, path).counters.passivations ?? 0;
/** A neighbour that falls asleep twice shows that the idle time has passed on its thread. */
const sleepsTwice = async (theatre_: Theatre, path: string): Promise<void> => {
  for (let round = 0; round < 2; round++) {
    const count = passivations(theatre_, path);
    await theatre_.system.tell(address(path, declaration), { kind: 'note', n: 1, key: '' });
    await theatre_.until(() => passivations(theatre_, path) > count);
  }
};

test.concurrent('an idle actor gives up its state and its io; its next messages start it again, and none is lost', async (context) => {
  const stage = await staged(context, [
    puppet('sleeper', { passivateMs: 100, on: { note: counts } }),
    puppet('sender', { sends: ['sleeper'] }),
  ]);
  const { run, wait, system } = stage;
  const send: Step = ({ fx, to }) => {
    for (let n = 0; n < 100; n++) fx.tell(to('sleeper'), { kind: 'note', n, key: '' });
  };
  for (let round = 1; round <= 2; round++) {
    run('sender', send);
    await wait('count', 100 * round);
    await stage.until(() => asleep(stage, 'sleeper'));
  }
  const heard = stage.heard('count').map((one) => one.data as readonly [number, number]);
  const batch = Array.from({ length: 100 }, (_, n) => n);
  expect(heard.map(([n]) => n)).toEqual([...batch, ...batch]);
  expect(heard[100]![1]).toBe(1); // The count begins again with the new state.
  // On a slow machine it may also have been passivated before or during a batch.
  const slept = numbers(stage, 'sleeper').counters.passivations!;
  expect(slept).toBeGreaterThanOrEqual(2);
  expect(io(stage, 'sleeper')).toBe('open 0\nclose\n'.repeat(slept));
  // Passivation does not count as a restart.
  expect(system.tree().children![0]).toMatchObject({ restarts: 0, state: 'running' });
  expect(system.deadLetters().total).toBe(0);
});

test.concurrent('whoever has something under way stays awake', async (context) => {
  const busy: { [name: string]: Step } = {
    timer: ({ fx }) => fx.after(60_000, { kind: 'late' }),
    asks: ({ fx, to }) =>
      fx.ask(to('mute'), { kind: 'query', n: 1, key: '' }, { kind: 'a' } as never, 60_000),
    watch: ({ fx, to }) => fx.watch(to('mute'), { kind: 'over' } as never),
    stash: ({ fx, message }) => fx.stash(message),
  };
  const stage = await staged(context, [
    puppet('mute', { on: { query: () => {} } }),
    ...Object.entries(busy).map(([name, start]) =>
      puppet(name, { sends: ['mute'], passivateMs: 100, on: { start } }),
    ),
    puppet('idle', { passivateMs: 100 }),
  ]);
  await stage.until(() => asleep(stage, 'idle'));
  stage.run('mute', ({ fx }) => fx.after(600, { kind: 'later' }));
  await stage.wait('later');
  for (const name of Object.keys(busy)) expect(asleep(stage, name)).toBe(false);
});

test.concurrent('who owes an answer stays awake until the deadline of the question', async (context) => {
  const stage = await staged(context, [
    puppet('debtor', {
      passivateMs: 100,
      on: { query: ({ message, say }) => say('asked', message.replyTo) },
    }),
    puppet('idle', { passivateMs: 100, thread: 'debtor' }),
    puppet('asker', { sends: ['debtor'] }),
  ]);
  const { run, wait } = stage;
  run('asker', ({ fx, to }) =>
    fx.ask(to('debtor'), { kind: 'query', n: 1, key: '' }, { kind: 'a' } as never, 4000),
  );
  const { dueMs }: { dueMs: number } = (await wait('asked')).data;
  await sleepsTwice(stage, 'idle');
  // On a busy machine the deadline may have passed already.
  expect(asleep(stage, 'debtor') && monotonicMs() < dueMs).toBe(false);
  await stage.until(() => asleep(stage, 'debtor'));
  expect(monotonicMs()).toBeGreaterThanOrEqual(dueMs);
  await wait('a'); // the timeout
});

test.concurrent('who owes an answer to the program stays awake, too', async (context) => {
  const query: Step = ({ message, state, say }) => {
    state.replyTo = message.replyTo;
    say('asked');
  };
  const stage = await staged(context, [
    puppet('debtor', { passivateMs: 100, on: { query } }),
    puppet('idle', { passivateMs: 100, thread: 'debtor' }),
  ]);
  const ask = (name: string) =>
    stage.system.ask(address(name, declaration), { kind: 'query', n: 1, key: '' }, 600_000);
  const answer = ask('debtor');
  await stage.wait('asked');
  const before = passivations(stage, 'debtor');
  await sleepsTwice(stage, 'idle');
  expect(passivations(stage, 'debtor')).toBe(before);
  stage.run('debtor', ({ fx, state }) => fx.reply(state.replyTo as never, { n: 7, by: '' }));
  expect(await answer).toMatchObject({ ok: true, value: { n: 7 } });
  await stage.until(() => asleep(stage, 'debtor'));
});

test.concurrent('a question that was answered or given up keeps nobody awake until its deadline', async (context) => {
  const query: Step = ({ fx, message, say }) => {
    if (message.n === 1) fx.reply(message.replyTo as never, { n: 1, by: '' });
    else say('asked');
  };
  const stage = await staged(context, [
    puppet('sleeper', { passivateMs: 100, on: { query } }),
    puppet('asker', { sends: ['sleeper'] }),
  ]);
  stage.run('asker', ({ fx, to }) => {
    for (const n of [1, 2])
      fx.ask(to('sleeper'), { kind: 'query', n, key: '' }, { kind: 'a' } as never, 600_000, `${n}`);
  });
  await stage.wait('asked');
  stage.run('asker', ({ fx }) => fx.giveUp('2'));
  await stage.until(() => asleep(stage, 'sleeper'));
});

test.concurrent('an actor that sleeps stays listed, can be watched, dies and is stopped like any other', async (context) => {
  const stage = await staged(context, [
    puppet('sleeper', {
      provider: true,
      passivateMs: 100,
      on: { start: ({ fx, key }) => fx.register(key('work')) },
    }),
    puppet('client', { sends: ['*work', 'sleeper'] }),
  ]);
  const { run, wait, system } = stage;
  await stage.until(() => asleep(stage, 'sleeper'));
  run('client', ({ fx, key, to }) => {
    fx.find(key('work'), { kind: 'listed' } as never);
    fx.watch(to('sleeper'), { kind: 'over' } as never);
  });
  expect((await wait('listed')).data).toMatchObject({ listing: [{ branch: '.sleeper' }] });
  expect(asleep(stage, 'sleeper')).toBe(true);
  await system.kill('sleeper');
  await wait('over');
  await wait('up', 2, 'sleeper');
  await stage.until(() => asleep(stage, 'sleeper'));
  const stopped = await system.stop();
  expect(stopped.late).toEqual([]);
});

test.concurrent('passivated again and again under traffic: every message once, in order', async (context) => {
  const stage = await staged(context, [
    puppet('sleeper', {
      passivateMs: 4,
      on: { note: ({ say, message }) => say('count', message.n) },
    }),
    puppet('sender', {
      sends: ['sleeper'],
      on: {
        burst: ({ fx, to, state }) => {
          if (state.isOver) return;
          const from = Number(state.n ?? 0);
          const burst = 1 + ((from * 7919) % 5);
          for (let n = from; n < from + burst; n++) {
            fx.tell(to('sleeper'), { kind: 'note', n, key: '' });
          }
          state.n = from + burst;
          fx.after((from * 31) % 17, { kind: 'burst' });
        },
      },
    }),
  ]);
  const { run, wait, heard, system } = stage;
  run('sender', ({ fx }) => fx.after(0, { kind: 'burst' }));
  await wait('count', 301);
  // On a busy machine the sender's pauses seldom leave the actor idle, so this may take a while.
  await stage.until(() => numbers(stage, 'sleeper').counters.passivations! > 3);
  run('sender', ({ state, say }) => {
    state.isOver = true;
    say('sent', state.n);
  });
  const sent = Number((await wait('sent')).data);
  await wait('count', sent);
  const told = heard('count').map((one) => one.data);
  expect(told).toEqual(Array.from({ length: sent }, (_, n) => n));
  expect(system.deadLetters().total).toBe(0);
});

test.concurrent('one that throws when it wakes up is restarted in its thread with what woke it; the others of the thread notice nothing', async (context) => {
  const start: Step = ({ fx, lines }) => {
    const starts = lines().filter((line) => line !== '').length;
    fx.io('append', 'start');
    if (starts === 1) throw new Error('thrown by the test');
  };
  const stage = await staged(context, [
    puppet('sleeper', { passivateMs: 100, on: { start, note: counts } }),
    puppet('other', { thread: 'sleeper', on: { note: counts } }),
    puppet('sender', { sends: ['sleeper', 'other'] }),
  ]);
  const { run, wait, system } = stage;
  const send: Step = ({ fx, to }) => {
    fx.tell(to('other'), { kind: 'note', n: 1, key: '' });
    fx.tell(to('sleeper'), { kind: 'note', n: 2, key: '' });
  };
  run('sender', ({ fx, to }) => fx.tell(to('other'), { kind: 'note', n: 1, key: '' }));
  await wait('count', 1, 'other');
  await stage.until(() => asleep(stage, 'sleeper'));
  run('sender', send);
  await wait('count', 1, 'sleeper');
  await wait('count', 2, 'other');
  expect(stage.heard('count', 'other').map((one) => one.data)).toEqual([
    [1, 1],
    [1, 2],
  ]);
  // It may be asleep again already.
  expect(io(stage, 'sleeper')).toMatch(/^open 0\nclose\nopen 0\nclose\nopen 1\n(close\n)?$/);
  await stage.until(() => system.tree().children![0]!.restarts === 1);
  expect(system.tree().children![1]).toMatchObject({ restarts: 0, state: 'running' });
  await stage.until(() => asleep(stage, 'sleeper')); // The next incarnation is passivated, too.
  expect(system.deadLetters().total).toBe(0);
});

test.concurrent('one whose io does not let go of when it falls asleep takes its thread along, and comes back on a new one', async (context) => {
  const stage = await staged(context, [
    puppet('sleeper', { passivateMs: 100, on: { note: counts }, hangs: true }),
    puppet('other', { thread: 'sleeper' }),
    puppet('sender', { sends: ['sleeper'] }),
  ]);
  const restarts = (): unknown[] => stage.system.tree().children!.map((child) => child.restarts);
  await stage.until(() => restarts().join() === '1,1,0');
  stage.run('sender', ({ fx, to }) => fx.tell(to('sleeper'), { kind: 'note', n: 1, key: '' }));
  expect((await stage.wait('count')).data).toEqual([1, 1]);
});
