/** An actor that is blocked by backpressure does not block the other actors on its thread. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { puppet, type Step, staged } from './puppets.ts';

/** The size of a lane in words, and a text length at which a note takes just under a quarter of it. */
const WORDS = 1024;
const LARGE = 920;

test('a sender whose large message has to begin anew in a lane that is half free waits for its reader, and others of its thread go on', async (context) => {
  const folder = temporaryFolder();
  context.onTestFinished(folder.remove);
  const gate = path.join(folder.path, 'open');
  const stage = await staged(
    context,
    [
      // The reader consumes two notes, which frees half of the lane, and then blocks.
      puppet('reader', {
        on: {
          note: ({ message, block, say }) => {
            say('note', message.n);
            if (message.n === 2) block(`${message.key}`.split(' ')[0]!);
          },
        },
      }),
      puppet('sender', { sends: ['reader'] }),
      puppet('neighbour', { thread: 'sender' }),
    ],
    { lanes: { words: WORDS } },
  );
  const key = `${gate} `.padEnd(LARGE, 'x');
  const send = new Function(
    'h',
    `for (let n = 0; n < 6; n++)
       h.fx.tell(h.to('reader'), { kind: 'note', n, key: ${JSON.stringify(key)} });`,
  ) as Step;
  stage.run('sender', send);
  await stage.wait('note', 3);
  stage.run('neighbour', ({ fx }) => fx.after(100, { kind: 'later' }));
  await stage.wait('later');
  writeFileSync(gate, '');
  await stage.wait('note', 6);
  expect(stage.heard('note').map((one) => one.data)).toEqual([0, 1, 2, 3, 4, 5]);
});

test('a delivery that moved out of its lane while its receiver waited for a slab is poison after two lives, too', async (context) => {
  const folder = temporaryFolder();
  context.onTestFinished(folder.remove);
  const gate = path.join(folder.path, 'open');
  const parcel = (to: string, n: number): Step =>
    new Function(
      'h',
      `h.fx.tell(h.to('${to}'), { kind: 'parcel', n: ${n}, key: ${JSON.stringify(gate)},
         rows: new Uint8Array(60_000).fill(${n}) });`,
    ) as Step;
  const stage = await staged(
    context,
    [
      // The viewer holds the first parcel, and with it the only slab, until the gate opens.
      puppet('viewer', {
        on: {
          parcel: ({ message, block, say }) => {
            say('parcel', message.n);
            if (message.n === 1) block(String(message.key));
          },
        },
      }),
      puppet('store', {
        sends: ['viewer'],
        on: {
          order: ({ fx, to, message, say }) => {
            say('order', message.n);
            if (message.n === 2) throw new Error('thrown by the test');
            if (message.n === 1) {
              const rows = new Uint8Array(60_000).fill(9);
              fx.tell(to('viewer'), { kind: 'parcel', n: 9, key: '', rows });
            }
            fx.confirm(message.delivery as never);
          },
        },
      }),
      puppet('shop', { sends: ['store', 'viewer'] }),
    ],
    { slabs: { count: 1, bytes: 65_536, reserve: 0 } },
  );
  stage.run('shop', parcel('viewer', 1));
  await stage.wait('parcel');
  const deliver = new Function(
    'h',
    `for (let n = 1; n <= 3; n++)
       h.fx.deliver(h.to('store'), { kind: 'order', n, key: '' }, n, { kind: 'done', n });`,
  ) as Step;
  stage.run('shop', deliver);
  await stage.wait('order');
  expect(stage.heard('parcel')).toHaveLength(1); // the other one waits
  writeFileSync(gate, '');
  await stage.wait('done', 3);
  expect(stage.heard('order').map((one) => one.data)).toEqual([1, 2, 2, 3]);
  expect(stage.heard('parcel').map((one) => one.data)).toEqual([1, 9]);
  expect(stage.system.deadLetters().byReason).toEqual({ poison: 1 });
});

test('an answer that moved out of its lane while its asker waited for a slab can still be given up', async (context) => {
  const folder = temporaryFolder();
  context.onTestFinished(folder.remove);
  const gate = path.join(folder.path, 'open');
  const stage = await staged(
    context,
    [
      puppet('viewer', { on: { parcel: ({ message, block }) => block(String(message.key)) } }),
      puppet('server', {
        on: {
          query: ({ fx, message }) => fx.reply(message.replyTo as never, { n: 0, by: '' } as never),
        },
      }),
      puppet('client', {
        sends: ['server', 'viewer'],
        on: {
          a: ({ fx, message, say }) => {
            say('result', message.n);
            fx.giveUp('2');
          },
        },
      }),
    ],
    { slabs: { count: 1, bytes: 65_536, reserve: 0 } },
  );
  const asks = `for (const n of [1, 2, 3])
      h.fx.ask(h.to('server'), { kind: 'query', n, key: '' }, { kind: 'a', n }, 60_000, String(n));
    for (const n of [1, 2])
      h.fx.tell(h.to('viewer'), { kind: 'parcel', n, key: ${JSON.stringify(gate)}, rows: new Uint8Array(60_000) });`;
  stage.run('client', new Function('h', asks) as Step);
  await vi.waitUntil(async () => (await stage.system.inside.inspect('client')).own === 3, 20_000);
  writeFileSync(gate, '');
  await stage.until(() => stage.heard('result').some(({ data }) => data === 3));
  expect(stage.heard('result').map(({ data }) => data)).toEqual([1, 3]);
});

test('a circle is broken by giving up what was told, never an answer', async (context) => {
  const note: Step = () => {};
  const stage = await staged(context, [
    puppet('server', {
      sends: ['asker'],
      on: {
        note,
        query: ({ fx, to, message }) => {
          for (let n = 0; n < 10_000; n++) fx.tell(to('asker'), { kind: 'note', n, key: '' });
          fx.reply(message.replyTo as never, { n: 1, by: 'server' } as never);
        },
      },
    }),
    puppet('asker', { sends: ['server'], on: { note } }),
  ]);
  stage.run('asker', ({ fx, to }) => {
    fx.ask(to('server'), { kind: 'query', n: 0, key: '' }, { kind: 'answered' } as never, 60_000);
    for (let n = 0; n < 10_000; n++) fx.tell(to('server'), { kind: 'note', n, key: '' });
  });
  const { data } = await stage.wait('answered');
  expect(data).toMatchObject({ result: { ok: true, value: { by: 'server' } } });
  await stage.until(() => stage.system.deadLetters().total > 0);
  const given = stage.system.deadLetters().newest.map(({ kind }) => kind);
  expect(new Set(given)).toEqual(new Set(['note']));
});

test('a backlog that holds every ordinary slab keeps no large message from another actor', async (context) => {
  const parcel: Step = ({ say }) => say('parcel');
  const children = [
    puppet('stuck'),
    puppet('free', { on: { parcel }, thread: 'stuck' }),
    puppet('first', { sends: ['stuck'] }),
    puppet('second', { sends: ['free'], thread: 'first' }),
  ];
  const stage = await staged(context, children, { slabs: { count: 2, bytes: 65_536 } });
  const { inside } = stage.system;
  await inside.suspend('stuck');
  stage.run('first', ({ fx, to }) => {
    for (let n = 0; n < 10; n++)
      fx.tell(to('stuck'), { kind: 'parcel', n, key: '', rows: new Uint8Array(60_000) });
  });
  await stage.until(async () => (await inside.inspect('first')).held === 7);
  stage.run('second', ({ fx, to }) => {
    for (let n = 0; n < 100; n++)
      fx.tell(to('free'), { kind: 'parcel', n, key: '', rows: new Uint8Array(60_000) });
  });
  await stage.wait('parcel', 100, 'free');
  await inside.resume('stuck');
});

test('a slab that was lost without notice is found when an actor waits for it', async (context) => {
  const children = [puppet('viewer'), puppet('store', { sends: ['viewer'], thread: 'viewer' })];
  const stage = await staged(context, children, { slabs: { count: 1, bytes: 65_536, reserve: 0 } });
  stage.run('store', ({ fx, to }) => {
    Reflect.get(fx, 'host').pool.table.refs[0] = 1;
    fx.tell(to('viewer'), { kind: 'parcel', n: 1, key: '', rows: new Uint8Array(60_000) });
  });
  expect((await stage.wait('parcel')).from).toBe('viewer');
});
