/** What actors that were started at run time leave behind, and what their successors find. One system serves all tests. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { Links } from '#runtime/system/links.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { scripted } from './fixtures/scripted.ts';
import {
  counted,
  lanesTo,
  makeOneShot,
  note,
  numbersOf,
  run,
  scriptedLine,
  to,
  who,
} from './scripts.ts';

const folder = temporaryFolder('started-remains-');
const said: string[] = [];
let system: System;

beforeAll(async () => {
  const limits = { intensity: { restarts: 1000 }, backoff: { firstMs: 0, mostMs: 0 } };
  const children = [
    scriptedLine('host'),
    scriptedLine('other'),
    scriptedLine('quitter', { thread: 'host', restart: 'temporary' } as const),
  ];
  system = await startSystem({ dataDir: folder.path, ...limits, spares: 0, children }, (event) => {
    if (event.kind === 'log') said.push(event.text);
  });
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

const start = async (name: string, more = {}): Promise<void> => {
  const started = await system.start(scripted, scriptedLine(name, { thread: '.host', ...more }));
  if (!started.ok) throw new Error(started.reason);
};
const tellNote = (from: string, receiver: string): Promise<boolean> => {
  const code = `({ fx, to }) => fx.tell(to('${receiver}'), ${JSON.stringify(note(1))})`;
  return system.tell(to(from), { kind: 'run', key: '', code });
};

test('an actor stops its child, also in the step in which it stops itself', async () => {
  await Promise.all([start('parent', { restart: 'temporary' }), start('child')]);
  await run(system, 'parent', ({ fx, to }) => {
    fx.stop(to('child'));
    fx.stop('normal');
  });
  await until(() => numbersOf(system, 'child') === undefined);
});

test('a crash takes back the stops of its own step, and not those of the step before', async () => {
  await Promise.all(['parent', 'first', 'second'].map((name) => start(name)));
  await system.inside.suspend('parent');
  await run(system, 'parent', ({ fx, to }) => fx.stop(to('first')));
  await run(system, 'parent', ({ fx, to }) => {
    fx.stop(to('second'));
    JSON.parse('');
  });
  await system.inside.resume('parent');
  await until(() => numbersOf(system, 'first') === undefined);
  await system.stop(to('parent'));
  expect(await who(system, 'second')).toBe('second');
  await system.stop(to('second'));
});

test('places are freed although messages of their actors wait for somebody who has ended', async () => {
  const before = await lanesTo(system, 'other');
  await Promise.all([start('ada'), start('bob', { restart: 'temporary' })]);
  await system.inside.suspend('quitter');
  await system.inside.suspend('bob');
  for (const receiver of ['other', 'quitter', 'bob']) await tellNote('ada', receiver);
  await who(system, 'ada');
  await system.inside.suspend('ada');
  await run(system, 'bob', ({ fx, to }) => {
    fx.tell(to('ada'), { kind: 'note', key: '', n: 1, text: '' });
    fx.stop('normal');
  });
  await run(system, 'quitter', ({ fx }) => fx.stop('normal'));
  for (const path of ['quitter', 'bob']) await system.inside.resume(path);
  await until(() => numbersOf(system, 'bob') === undefined);
  await system.stop(to('ada'));
  await until(async () => (await lanesTo(system, 'other')) === before);
});

test('a sender on a busy thread does not wait for room at a child that has been stopped', async () => {
  await start('deaf', { thread: '.other', mailbox: { depth: 16 } });
  await start('sender');
  await system.inside.suspend('deaf');
  await run(system, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('deaf'), { kind: 'note', key: '', n, text: '' });
  });
  await until(async () => (await system.inside.inspect('sender')).held > 0);
  // After two long steps the thread attends to its port. The second lasts until the child has ended and left the tree.
  await system.inside.suspend('host');
  await run(system, 'host', () => {
    for (const endMs = performance.now() + 20; performance.now() < endMs; );
  });
  await run(system, 'host', ({ fx, to }) => {
    const { target } = fx.routes.to(to('deaf'));
    fx.gauge('busy', 1);
    while (!fx.host.gone(target));
    for (const endMs = performance.now() + 100; performance.now() < endMs; );
  });
  const resumed = system.inside.resume('host');
  await until(() => numbersOf(system, 'host')!.gauges.busy);
  await Promise.all([resumed, system.stop(to('deaf'))]);
  expect(await who(system, 'sender')).toBe('sender');
  await system.stop(to('sender'));
});

test('whoever watches a child before it has begun does not hear of the end of its predecessor in that place', async () => {
  await Promise.all([start('early'), start('late')]);
  await Promise.all([system.stop(to('early')), system.stop(to('late'))]);
  const starting = start('slow', { thread: 'own' });
  await until(() => numbersOf(system, 'slow') !== undefined);
  await run(system, 'other', ({ fx, to }) => fx.watch(to('slow'), { kind: 'over' }));
  await starting;
  await who(system, 'other');
  const heard = () =>
    Object.keys(numbersOf(system, 'other')!.counters).filter((name) => /^over/.test(name));
  expect(heard()).toEqual([]);
  await system.stop(to('slow'));
  await counted(system, 'other', 'over_shutdown', 1);
});

test('a child whose option `actor` is undefined is the actor of the address', async () => {
  await start('unset', { actor: undefined });
  expect(await who(system, 'unset')).toBe('unset');
  await system.stop(to('unset'));
});

test('the facts of a child end with it', async () => {
  await start('teller');
  await run(system, 'teller', ({ fx }) => fx.signal({ kind: 'fact', name: 'mood', value: 'good' }));
  await until(() => system.facts().teller);
  await system.stop(to('teller'));
  expect(system.facts()).toEqual({});
});

test('the slabs of messages that a child has not read are free again', async () => {
  const { slabsFree } = system.metrics();
  await start('deaf');
  await system.inside.suspend('deaf');
  await run(system, 'other', ({ fx, to }) => {
    fx.tell(to('deaf'), { kind: 'load', key: '', bytes: new Uint8Array(100_000) });
  });
  await until(() => system.metrics().slabsFree < slabsFree);
  await system.stop(to('deaf'));
  await until(() => system.metrics().slabsFree === slabsFree);
});

test('a child that is stopped in a step of more than a second still drains', async () => {
  await start('worker', { module: fixture('scripted-drain'), shutdownMs: 60_000 });
  await run(system, 'worker', ({ fx }) => {
    const emit = fx.emit.bind(fx);
    // Its own counters leave with it, so what its drain counts goes into the log.
    fx.emit = (kind: string) => fx.log('info', `worker: ${kind}`);
    emit('busy', 1);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_300);
  });
  await counted(system, 'worker', 'busy', 1);
  await system.stop(to('worker'));
  await until(() => said.includes('worker: drain'));
});

test('a thread that begins while a place is freed gets no lane to that place', async () => {
  await start('brief');
  await tellNote('other', 'brief');
  await counted(system, 'brief', 'note', 1);
  const { isReadOf } = Links.prototype;
  let left: readonly unknown[] | undefined;
  // A new thread is given its lanes, and hears nothing of what the others have just been told.
  const spy = vi.spyOn(Links.prototype, 'isReadOf').mockImplementation(function (
    this: Links,
    actors,
  ) {
    queueMicrotask(() => {
      left = [...actors].flatMap((actor) => this.to(actor));
    });
    return isReadOf.call(this, actors);
  });
  onTestFinished(() => spy.mockRestore());
  await system.stop(to('brief'));
  expect(left).toEqual([]);
});

test('a child that has answered an actor and then tells it something is heard once', async () => {
  await start('clerk');
  await run(system, 'other', ({ fx, to }) => {
    fx.ask(to('clerk'), { kind: 'who', key: '' }, { kind: 'answered' }, 600_000);
  });
  await counted(system, 'other', 'answered', 1);
  // The log line arrives after the announcement of the lane, and the question after the receiver has been notified of it.
  await run(system, 'clerk', ({ fx, to }) => {
    fx.watch(to('other'), { kind: 'over' });
    fx.log('info', 'the lane is open');
  });
  await until(() => said.includes('the lane is open'));
  await who(system, 'other');
  const before = numbersOf(system, 'other')!.counters.note ?? 0;
  await tellNote('clerk', 'other');
  await counted(system, 'other', 'note', before + 1);
  await who(system, 'other');
  expect(numbersOf(system, 'other')!.counters.note).toBe(before + 1);
  await system.stop(to('clerk'));
});

test('the watchdog knows for whom a child waits on its own thread, and would find a circle', async () => {
  for (const name of ['ada', 'bob']) await start(name, { mailbox: { depth: 16 } });
  await tellNote('ada', 'bob');
  await tellNote('bob', 'ada');
  for (const name of ['ada', 'bob']) await counted(system, name, 'note', 1);
  await system.inside.suspend('bob');
  await run(system, 'ada', ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('bob'), { kind: 'note', key: '', n, text: '' });
  });
  const [waits] = await until(() => {
    const all = system.metrics().threads.flatMap(({ suspended }) => suspended);
    return all.length > 0 && all;
  });
  expect(waits!.on).toBeGreaterThanOrEqual(0);
  for (const name of ['ada', 'bob']) await system.stop(to(name));
});

test('a child that has answered an actor can deliver to it', async () => {
  // On one thread the delivery is read before the news of the changed lane can arrive.
  await start('clerk', { thread: '.other' });
  await run(system, 'other', ({ fx, to }) => {
    fx.ask(to('clerk'), { kind: 'who', key: '' }, { kind: 'met' }, 600_000);
  });
  await counted(system, 'other', 'met', 1);
  await run(system, 'clerk', ({ fx, to }) => {
    fx.deliver(to('other'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  });
  await counted(system, 'clerk', 'done', 1);
  await system.stop(to('clerk'));
});

test('the program gets the answer of an actor that stops itself in the same step', async () => {
  await start('once', { restart: 'temporary' });
  await makeOneShot(system, 'once');
  expect(await who(system, 'once')).toBe('once');
});

const askWorker = (): Promise<boolean> =>
  run(system, 'asker', ({ fx, to }) => {
    fx.ask(to('worker'), { kind: 'who', key: '' }, { kind: 'heard' }, 600_000);
  });

/** The worker answers and stops itself, once the asker reads nothing. Returns how many answers the asker has got in all. */
const lastAnswer = async (
  earlier: number,
  deafen: () => Promise<unknown>,
): Promise<number | undefined> => {
  await start('asker', { thread: '.other' });
  await start('worker', { restart: 'temporary' });
  for (let k = 0; k < earlier; k++) await askWorker();
  if (earlier > 0) await counted(system, 'asker', 'heard', earlier);
  await makeOneShot(system, 'worker');
  await system.inside.suspend('worker');
  await askWorker();
  await until(() => numbersOf(system, 'worker')!.depth > 0);
  await deafen();
  await system.inside.resume('worker');
  await until(() => numbersOf(system, 'worker') === undefined);
  await who(system, 'other'); // Its thread has seen the end.
  await system.inside.resume('asker');
  const counters = () => numbersOf(system, 'asker')!.counters;
  await until(() => counters().heard_target_restarted ?? counters().heard === earlier + 1);
  const { heard } = counters();
  await system.stop(to('asker'));
  return heard;
};

test('an actor gets the last answer of another, although it learns of the end first', async () => {
  expect(await lastAnswer(1, () => system.inside.suspend('asker'))).toBe(2);
});

test('an actor gets the only answer of another, although it learns of the end before it learns of the lane', async () => {
  const deafen = async (): Promise<void> => {
    await run(system, 'asker', ({ fx, to }) => {
      const { target } = fx.routes.to(to('worker'));
      fx.emit('busy', 1);
      while (!fx.host.gone(target));
    });
    await counted(system, 'asker', 'busy', 1);
  };
  expect(await lastAnswer(0, deafen)).toBe(1);
});

test('the last answer to the program leaves before the thread of its actor is ended', async () => {
  await start('loner', { thread: 'own', restart: 'temporary' });
  await run(system, 'loner', () => {
    // The thread gets no processor any more after it has reported the end.
    const port = process.getBuiltinModule('node:worker_threads').parentPort!;
    const post = port.postMessage.bind(port);
    port.postMessage = (said: { cybermesh: { kind: string } }) => {
      post(said);
      if (said.cybermesh.kind === 'ended')
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    };
  });
  await makeOneShot(system, 'loner');
  expect(await who(system, 'loner')).toBe('loner');
});

test('the time for which an actor waits for room is exported under its own name, whatever its place', async () => {
  await start('gap');
  await start('deaf', { mailbox: { depth: 16 } });
  await start('sender');
  await system.stop(to('gap'));
  await system.inside.suspend('deaf');
  await run(system, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('deaf'), { kind: 'note', key: '', n, text: '' });
  });
  const waiting = /^cybermesh_actor_waiting_for_room_seconds\{actor="(.*)"\} (?!0$)/gm;
  const waiters = () => [...system.metricsText().matchAll(waiting)].map(([, path]) => path);
  // Until the next heartbeat, the last one may still show a wait from an earlier test.
  await until(() => waiters().includes('sender'));
  const named = waiters();
  await system.stop(to('deaf'));
  await system.stop(to('sender'));
  expect(named).toEqual(['sender']);
});

test('recorded steps and live traces keep to their actor when its place goes to another', async () => {
  await system.inside.record(1, PATIENCE_MS);
  onTestFinished(() => system.inside.record(0, 0));
  await start('job');
  const tap = await system.inside.openTap({ actor: 'job', perSecondMax: 1000 });
  onTestFinished(() => system.inside.closeTap(tap));
  const placeOf = async (path: string): Promise<number> => {
    await run(system, path, ({ fx }) => fx.gauge('place', fx.mailbox.index));
    return until(() => numbersOf(system, path)!.gauges.place);
  };
  const place = await placeOf('job');
  await system.tell(to('job'), note(1));
  await counted(system, 'job', 'note', 1);
  await system.stop(to('job'));
  const shown: string[] = [];
  await until(async () => {
    await start('next');
    const isHeir = (await placeOf('next')) === place;
    await system.stop(to('next'));
    shown.push(...(await system.inside.readTap(tap)).lines.map((line) => line.to));
    return isHeir;
  });
  const notes = (await system.inside.spansOf('')).filter(({ kind }) => kind === 'note');
  expect.soft(notes.map(({ actor }) => actor)).toEqual(['job']);
  expect(shown).not.toContain('next');
});

test('a live trace shows an actor that is started later on a new thread', async () => {
  const tap = await system.inside.openTap({ kinds: ['note'], perSecondMax: 1000 });
  onTestFinished(() => system.inside.closeTap(tap));
  await start('newcomer', { thread: 'own' });
  await system.tell(to('newcomer'), note(1));
  await until(async () => (await system.inside.readTap(tap)).lines[0]?.to === 'newcomer');
  await system.stop(to('newcomer'));
});
