/**
 * The host program's tells are queued like any other message. These tests also cover how pools route its messages
 * and those of actors.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { ProgramQuestions } from '#runtime/mailbox/program-questions.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { scripted } from './fixtures/scripted.ts';
import { counted, note, numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const folder = temporaryFolder('program-tells-');
const SHARED = { thread: '.host' };
let system: System;

beforeAll(async () => {
  const children = [scriptedLine('host'), scriptedLine('mortal')];
  const options = { dataDir: folder.path, spares: 0, intensity: { restarts: 100 } };
  system = await startSystem({ ...options, children }, () => {});
});
afterAll(async () => {
  await system?.stop();
  folder.remove();
});

const start = async (name: string, more: object): Promise<void> => {
  const started = await system.start(scripted, scriptedLine(name, more));
  if (!started.ok) throw new Error(started.reason);
};
const tellAll = (path: string, count: number) =>
  Array.from({ length: count }, (_, k) => system.tell(to(path), note(k + 1)));

test.each([
  ['throws', () => JSON.parse('')],
  ['ends its thread', () => process.exit(3)],
])('messages around one that %s are each handled once, in order', async (_, fall) => {
  const before = numbersOf(system, 'mortal')!.counters.note ?? 0;
  const told = [...tellAll('mortal', 20), run(system, 'mortal', fall), ...tellAll('mortal', 50)];
  expect(await Promise.all(told)).not.toContain(false);
  await until(async () => (await who(system, 'mortal')) === 'mortal');
  const { counters, gauges } = numbersOf(system, 'mortal')!;
  expect([counters.note! - before, gauges.newest]).toEqual([70, 50]);
});

test('a full mailbox refuses the program, or lets it wait; what an actor leaves unread is counted', async () => {
  await start('strict', { ...SHARED, mailbox: { depth: 16, onFull: 'fail' } });
  await start('patient', { ...SHARED, mailbox: { depth: 16 } });
  for (const path of ['strict', 'patient']) await system.inside.suspend(path);
  expect((await Promise.all(tellAll('strict', 40))).filter(Boolean)).toHaveLength(16);
  let taken = 0;
  const told = tellAll('patient', 40).map((one) =>
    one.then((isTaken) => (taken += Number(isTaken))),
  );
  await who(system, 'host');
  expect(taken).toBe(16);
  await system.inside.resume('patient');
  await Promise.all(told);
  expect(await counted(system, 'patient', 'note', 40)).toBe(40);
  const before = system.deadLetters().total;
  await system.stop(to('strict'));
  await until(() => system.deadLetters().total === before + 16);
});

test('what an actor says in the step in which it stops arrives, however little room there is', async () => {
  await start('speaker', { ...SHARED, restart: 'transient' });
  await start('listener', { ...SHARED, mailbox: { depth: 16 } });
  await run(system, 'speaker', ({ fx, to }) => {
    for (let n = 0; n < 200; n++) fx.tell(to('listener'), { kind: 'note', key: '', n, text: '' });
    fx.stop('normal');
  });
  await until(() => numbersOf(system, 'speaker') === undefined);
  await who(system, 'listener');
  expect(await counted(system, 'listener', 'note', 200)).toBe(200);
});

test('a delivery that was one too many may be tried again with its number', async () => {
  await start('sender', SHARED);
  await start('store', SHARED);
  await run(system, 'sender', ({ fx, to }) => {
    for (let n = 1; n <= 1025; n++)
      fx.deliver(to('store'), { kind: 'job', key: '', n }, n, { kind: 'done' });
  });
  await counted(system, 'sender', 'done', 1024);
  await run(system, 'sender', ({ fx, to }) => {
    fx.deliver(to('store'), { kind: 'job', key: '', n: 1025 }, 1025, { kind: 'done' });
  });
  await counted(system, 'store', 'job', 1025);
  expect(numbersOf(system, 'sender')).toMatchObject({
    restarts: 0,
    counters: { done_too_many: 1 },
  });
});

test('an address whose messages the actor does not know crashes nobody', async () => {
  await start('other', { ...SHARED, module: fixture('echo') });
  await system.tell(to('other'), { kind: 'run', key: '', code: '' });
  expect(await who(system, 'other')).toBe('no-such-actor');
  expect(numbersOf(system, 'other')!.restarts).toBe(0);
});

test('each pool has its own turn, and an idle member gets the next message', async () => {
  await start('left', { pool: { size: 2, threads: 1 } });
  await start('right', { pool: { size: 2, threads: 1, route: 'least-loaded' } });
  const answers = [];
  for (const path of ['left', 'right', 'left', 'right']) answers.push(await who(system, path));
  expect(answers).toEqual(['left.left-1', 'right.right-1', 'left.left-2', 'right.right-2']);

  await system.inside.suspend('right.right-1');
  await system.tell(to('right.right-1'), note(1));
  for (let k = 0; k < 4; k++) expect(await who(system, 'right')).toBe('right.right-2');
  await run(system, 'host', ({ fx, to }) => {
    fx.tell(to('right.right-1'), { kind: 'note', key: '', n: 1, text: '' });
  });
  for (let k = 1; k <= 4; k++) {
    await run(system, 'host', ({ fx, to }) => {
      fx.ask(to('right'), { kind: 'who', key: '' }, { kind: 'answered' }, 600_000);
    });
    await counted(system, 'host', 'answered', k);
  }
});

test('a member is idle as soon as it has answered, so the next question does not wait for a busy one', async () => {
  await start('chaser', SHARED);
  await start('pair', { pool: { size: 2, threads: 1, route: 'least-loaded' } });
  await system.inside.suspend('pair.pair-1');
  await run(system, 'chaser', ({ fx, to, state }) => {
    fx.tell(to('pair.pair-1'), { kind: 'note', key: '', n: 1, text: '' });
    let left = 3_000;
    state.answered = () => {
      if (left-- > 0) fx.ask(to('pair'), { kind: 'who', key: '' }, { kind: 'answered' }, 600_000);
    };
    state.answered();
  });
  const waiting = () => numbersOf(system, 'pair.pair-1')!.depth;
  await until(() => numbersOf(system, 'chaser')!.counters.answered === 3_000 || waiting() > 1);
  expect(waiting()).toBe(1);
});

test('a member that is in the middle of a long step gets no more while another one is idle', async () => {
  await start('busy', { pool: { size: 2, threads: 2, route: 'least-loaded' } });
  const [begun, done] = [join(folder.path, 'begun'), join(folder.path, 'done')];
  const code = `() => {
    const { existsSync, writeFileSync } = process.getBuiltinModule('fs');
    writeFileSync(${JSON.stringify(begun)}, '');
    const idle = new Int32Array(new SharedArrayBuffer(4));
    while (!existsSync(${JSON.stringify(done)})) Atomics.wait(idle, 0, 0, 10);
  }`;
  await system.tell(to('busy.busy-1'), { kind: 'run', key: '', code });
  await until(() => existsSync(begun));
  // A question to the member brings up to date how many of the program's messages wait for it.
  await system.ask(to('busy.busy-1'), { kind: 'who', key: '' }, 1);
  for (let k = 0; k < 4; k++) expect(await who(system, 'busy')).toBe('busy.busy-2');
  writeFileSync(done, '');
});

test('questions that have expired do not pile up in front of an actor that reads nothing', async () => {
  await start('deaf', SHARED);
  await system.inside.suspend('deaf');
  await system.tell(to('deaf'), note(1));
  const patient = who(system, 'deaf');
  const asked = Array.from({ length: 200 }, () =>
    system.ask(to('deaf'), { kind: 'who', key: '' }, 1),
  );
  await Promise.all(asked);
  await until(() => (system.deadLetters().byReason.expired ?? 0) >= 195);
  await system.inside.resume('deaf');
  expect(await patient).toBe('deaf');
  expect(numbersOf(system, 'deaf')!.counters.note).toBe(1);
});

test('more deliveries may be stashed than other messages, and each is confirmed afterwards', async () => {
  await start('giver', SHARED);
  await start('hoarder', { ...SHARED, mailbox: { stash: 10 } });
  await run(system, 'hoarder', ({ state }) => Object.assign(state, { stashes: true }));
  await who(system, 'hoarder');
  await run(system, 'giver', ({ fx, to }) => {
    for (let n = 1; n <= 30; n++)
      fx.deliver(to('hoarder'), { kind: 'job', key: '', n }, n, { kind: 'done' });
  });
  await until(() => numbersOf(system, 'hoarder')!.gauges.stashed === 30);
  await run(system, 'hoarder', ({ fx, state }) => {
    state.stashes = false;
    fx.unstash();
  });
  expect(await counted(system, 'giver', 'done', 30)).toBe(30);
});

test('what an actor had stashed when its thread died is not counted for its successor', async () => {
  await run(system, 'mortal', ({ fx }) => fx.stash({ kind: 'note' }));
  await until(() => numbersOf(system, 'mortal')!.gauges.stashed === 1);
  await run(system, 'mortal', () => process.exit(3));
  await until(async () => (await who(system, 'mortal')) === 'mortal');
  expect(numbersOf(system, 'mortal')!.gauges.stashed).toBe(0);
});

test('the calls for what a child has not read end when its place is freed: the main thread would keep them', async () => {
  const program = new ProgramQuestions(() => {});
  const calls = [1, 2].map((n) => program.tell(7, note(n), n));
  program.queues.forget(7);
  expect(await Promise.all(calls)).toHaveLength(2);
});
