import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import type { Terminated } from '#runtime/actor.ts';
import type { Message } from '#runtime/mailbox/message.ts';
import type { Ticket } from '#runtime/mailbox/own-messages.ts';
import { type Lives, Watches } from '#runtime/mailbox/watches.ts';
import { supervisor } from '#test/kit/actors/system.ts';
import { puppet, type Step, type Theatre, theatre } from './puppets.ts';

let stage: Theatre | undefined;
afterEach(async () => {
  await stage?.end();
  stage = undefined;
});

test('a termination reaches a watcher whose mailbox is full, once, ahead of what waits there', async () => {
  const flooders = ['f1', 'f2', 'f3', 'f4'];
  const flood: Step = ({ fx, to, message }) => {
    for (let n = 0; n < 200; n++) fx.tell(to('watcher'), { kind: 'note', n, key: '' });
    fx.after(0, message); // The flood continues whenever the mailbox has room.
  };
  stage = await theatre([
    puppet('mortal'),
    puppet('watcher', {
      mailbox: { depth: 64, onFull: 'backpressure' },
      sends: ['mortal'],
      on: {
        note: ({ state }) => {
          state.notes = Number(state.notes ?? 0) + 1;
        },
        over: ({ say, state, message }) => say('over', { ...message, notes: state.notes }),
        hang: ({ block, message, say }) => {
          say('hangs');
          block(String(message.file));
        },
      },
    }),
    ...flooders.map((name) => puppet(name, { sends: ['watcher'], on: { flood } })),
  ]);
  const { system, run, wait, heard } = stage;
  const file = join(system.dataDir, 'go on');
  run('watcher', ({ fx, to }) => fx.watch(to('mortal'), { kind: 'over' } as never));
  run(
    'watcher',
    new Function('h', `h.fx.after(0, { kind: 'hang', file: ${JSON.stringify(file)} })`) as Step,
  );
  await wait('hangs');
  for (const name of flooders) run(name, ({ fx }) => fx.after(0, { kind: 'flood' }));
  const watcher = () => system.metrics().actors.find((a) => a.path === 'watcher')!;
  const waiting = () => system.metrics().threads.filter((t) => t.suspended.length > 0).length;
  await stage.until(() => watcher().depth === 64 && waiting() === flooders.length);
  await system.kill('mortal');
  writeFileSync(file, '');
  const { data } = await wait('over');
  expect(data).toMatchObject({ kind: 'over', terminated: { incarnation: 0 } });
  // Only the turn in progress can precede the termination, with at most 64 messages from each sender.
  expect((data as { notes?: number }).notes ?? 0).toBeLessThanOrEqual(4 * 64);
  await stage.until(() => watcher().messages > 5000);
  expect(heard('over')).toHaveLength(1);
  expect(watcher().depthMax).toBeLessThanOrEqual(64);
  expect(system.deadLetters().total).toBe(0);
});

test('a watch that has ended tells nothing; others on the same actor do', async () => {
  stage = await theatre([
    puppet('mortal'),
    puppet('a', { sends: ['mortal'] }),
    puppet('b', { sends: ['mortal'] }),
  ]);
  const { system, run, wait, heard } = stage;
  run('a', ({ fx, to, say }) => {
    fx.watch(to('mortal'), { kind: 'over' } as never);
    fx.watch(to('mortal'), { kind: 'over' } as never);
    fx.unwatch(to('mortal'));
    say('ready');
  });
  run('b', ({ fx, to, say }) => {
    fx.watch(to('mortal'), { kind: 'over' } as never);
    say('ready');
  });
  await wait('ready', 2);
  await system.kill('mortal');
  await wait('over', 1, 'b');
  run('a', ({ say }) => say('still here'));
  await wait('still here');
  expect(heard('over', 'a')).toEqual([]);
});

test('each life of an actor that is watched again is told with its incarnation', async () => {
  stage = await theatre([
    puppet('mortal'),
    puppet('a', {
      sends: ['mortal'],
      on: {
        over: ({ fx, to, say, message }) => {
          fx.watch(to('mortal'), { kind: 'over' } as never);
          say('over', (message as never as { terminated: object }).terminated);
        },
      },
    }),
  ]);
  const { system, run, wait, heard } = stage;
  run('a', ({ fx, to, say }) => {
    fx.watch(to('mortal'), { kind: 'over' } as never);
    say('ready');
  });
  await wait('ready');
  for (let k = 1; k <= 3; k++) {
    await system.kill('mortal');
    await wait('over', k);
    await wait('up', k + 1, 'mortal');
  }
  expect(heard('over').map((one) => one.data)).toEqual([
    { incarnation: 0, reason: 'crash' },
    { incarnation: 1, reason: 'crash' },
    { incarnation: 2, reason: 'crash' },
  ]);
});

test('a watcher learns why an actor has ended: by itself, by a crash, or by its supervisor', async () => {
  const last = puppet('last', { sends: ['mortal', 'first'] });
  stage = await theatre([
    {
      ...supervisor('group', [puppet('first'), puppet('mortal')], 'rest_for_one'),
      restart: 'permanent',
    },
    last,
  ]);
  const { run, wait, heard } = stage;
  const ends: readonly (readonly [string, Step])[] = [
    ['mortal', ({ fx }) => fx.stop('normal')],
    [
      'mortal',
      () => {
        throw new Error('thrown by the test');
      },
    ],
    [
      'first',
      () => {
        throw new Error('thrown by the test');
      },
    ],
  ];
  for (const [k, [name, end]] of ends.entries()) {
    run('last', ({ fx, to, say }) => {
      fx.watch(to('mortal'), { kind: 'over' } as never);
      say('ready');
    });
    await wait('ready', k + 1);
    run(name, end);
    await wait('over', k + 1);
    await wait('up', k + 2, 'mortal');
  }
  const reasons = heard('over').map(({ data }) => (data as { terminated: Terminated }).terminated);
  expect(reasons).toEqual([
    { incarnation: 0, reason: 'normal' },
    { incarnation: 1, reason: 'crash' },
    { incarnation: 2, reason: 'shutdown' },
  ]);
});

test('a watch on an actor that nobody is, or that has ended for good, fires at once', async () => {
  stage = await theatre([
    puppet('mortal', { restart: 'temporary' }),
    puppet('a', { sends: ['mortal', 'nobody'] }),
  ]);
  const { system, run, wait } = stage;
  await system.kill('mortal');
  await stage.until(() => system.tree().children![0]!.state === 'failed');
  run('a', ({ fx, to }) => {
    fx.watch(to('mortal'), { kind: 'gone' } as never);
    fx.watch(to('nobody'), { kind: 'nobody' } as never);
  });
  await wait('gone');
  await wait('nobody');
});

test('whoever watches each life hears which end is the last, once, whoever decided it', async () => {
  const again: Step = ({ fx, to, say, message }) => {
    const { terminated, who } = message as never as { terminated: Terminated; who: string };
    if (terminated.forGood === undefined) fx.watch(to(who), { kind: 'over', who } as never);
    say(`over ${who}`, terminated);
  };
  const intensity = { restarts: 1, periodS: 3600 };
  stage = await theatre([
    puppet('guest', { restart: 'transient' }),
    { ...supervisor('group', [puppet('mortal')]), restart: 'temporary', intensity },
    puppet('a', { sends: ['guest', 'mortal', 'nobody'], on: { over: again } }),
  ]);
  const { run, wait, heard } = stage;
  run('a', ({ fx, to, say }) => {
    for (const who of ['guest', 'mortal', 'nobody'])
      fx.watch(to(who), { kind: 'over', who } as never);
    say('ready');
  });
  await wait('ready');
  const fall: Step = () => {
    throw new Error('thrown by the test');
  };
  run('mortal', fall);
  await wait('up', 2, 'mortal');
  await wait('over mortal'); // Without this wait, the two terminations could be reported as one.
  run('mortal', fall);
  run('guest', ({ fx }) => fx.stop('normal'));
  const ends = (who: string) => heard(`over ${who}`).map(({ data }) => data as Terminated);
  await stage.until(() => ends('mortal').at(-1)?.forGood);
  await wait('over guest');
  run('a', ({ say }) => say('still here'));
  await wait('still here');
  expect(ends('guest')).toEqual([{ incarnation: 0, reason: 'normal', forGood: true }]);
  // The second termination may be reported twice: before the group gives up, and again as final.
  const [first, ...second] = ends('mortal');
  expect(first).toEqual({ incarnation: 0, reason: 'crash' });
  expect(second.pop()).toEqual({ incarnation: 1, reason: 'crash', forGood: true });
  expect([[], [{ incarnation: 1, reason: 'crash' }]]).toContainEqual(second);
  expect(ends('nobody')).toEqual([{ incarnation: 0, forGood: true }]);
});

test('a decision that comes later is told with the life that ended', () => {
  const register = openRegister(new SharedArrayBuffer(registerBytes(1)));
  const told: Terminated[] = [];
  const lives = {
    incarnation: register.incarnation,
    first: () => 0,
    gone: (actor: number) => register.life(actor) === 'gone',
    down: (actor: number) => register.life(actor) === 'down',
    endedBy: register.endedBy,
  };
  const watches = new Watches(lives, (message) => {
    told.push((message as never as { terminated: Terminated }).terminated);
  });
  register.begin(0);
  watches.add([0], { kind: 'over' });
  register.end(0, 'down', 'crash');
  watches.check();
  watches.add([0], { kind: 'over' });
  watches.check();
  expect(told).toEqual([{ incarnation: 0, reason: 'crash' }]);
  register.end(0, 'gone');
  watches.check();
  expect(told.slice(1)).toEqual([{ incarnation: 0, reason: 'crash', forGood: true }]);
});

test('an end that comes while a watch looks is told with the number of the life that ended', () => {
  const looks = ['incarnation', 'first', 'gone', 'down', 'endedBy'] as const;
  // Each round ends the last incarnation just before a different read of the register.
  for (let before = 0; before < 16; before++) {
    const register = openRegister(new SharedArrayBuffer(registerBytes(1)));
    let count = 0;
    const look = <T>(what: () => T): T => {
      if (count++ === before) register.end(0, 'gone', 'crash');
      return what();
    };
    const all = {
      incarnation: register.incarnation,
      first: () => 0,
      gone: (actor: number) => register.life(actor) === 'gone',
      down: (actor: number) => register.life(actor) === 'down',
      endedBy: register.endedBy,
    };
    const lives = Object.fromEntries(
      looks.map((name) => [name, (actor: number) => look<unknown>(() => all[name](actor))]),
    ) as Lives;
    const told: Terminated[] = [];
    const watches = new Watches(lives, (message) => {
      told.push((message as never as { terminated: Terminated }).terminated);
    });
    for (const life of [0, 1]) {
      register.open(0);
      register.begin(0);
      if (life === 0) register.end(0, 'down', 'crash');
    }
    watches.add([0], { kind: 'over' });
    for (let k = 0; k < 16; k++) watches.check();
    expect(told).toEqual([{ incarnation: 1, reason: 'crash', forGood: true }]);
  }
});

test('what has fired and is not handled yet is withdrawn by unwatch', () => {
  const lives: Lives = {
    incarnation: () => 0,
    first: () => 0,
    gone: (actor) => actor === 7,
    down: () => false,
    endedBy: () => 'crash',
  };
  const line: [Message, Ticket][] = [];
  const watches = new Watches(lives, (message, ticket) => line.push([message, ticket]));
  watches.add([7], { kind: 'over' });
  expect(line).toHaveLength(1);
  expect(watches.pending).toBe(1);
  watches.remove([7]);
  expect(line[0]![1].withdrawn).toBe(true);
  expect(watches.pending).toBe(0);
});

test('a watch on an actor that waits for its restart tells at once which life has ended, and each end once', () => {
  const register = openRegister(new SharedArrayBuffer(registerBytes(1)));
  const told: number[] = [];
  const lives = {
    incarnation: register.incarnation,
    first: () => 0,
    gone: (actor: number) => register.life(actor) === 'gone',
    down: (actor: number) => register.life(actor) === 'down',
    endedBy: register.endedBy,
  };
  const watches = new Watches(lives, (message, ticket) => {
    told.push((message as never as { terminated: Terminated }).terminated.incarnation);
    ticket.begun?.();
    watches.add([0], { kind: 'over' }); // The watch is renewed, to receive every termination.
  });
  watches.add([0], { kind: 'over' });
  expect(told).toEqual([]); // The actor has not started yet.
  register.begin(0);
  watches.remove([0]);
  register.end(0, 'down');
  watches.add([0], { kind: 'over' });
  expect(told).toEqual([0]);
  register.open(0);
  watches.check();
  register.begin(0);
  watches.check();
  expect(told).toEqual([0]);
  register.end(0, 'down');
  watches.check();
  expect(told).toEqual([0, 1]);
});
