/** What a stop of the system does to messages that are under way. */
import { filter, firstValueFrom } from 'rxjs';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { type RuntimeEvent, startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { scripted } from './fixtures/scripted.ts';
import { counted, note, numbersOf, run, scriptedLine, to } from './scripts.ts';

const folder = temporaryFolder('program-stop-');
afterAll(() => folder.remove());

test('what was told before the stop is handled, or reported as unread', async () => {
  const seen: RuntimeEvent[] = [];
  const children = [
    scriptedLine('host', { shutdownMs: 60_000 }),
    scriptedLine('deaf', { thread: '.host', shutdownMs: 200 }),
  ];
  const shutdown = [{ name: 'flows', deadlineMs: 60_000 }];
  const options = { dataDir: folder.path, spares: 0, shutdown, children };
  const system = await startSystem(options, (event) => void seen.push(event));
  for (const path of ['host', 'deaf']) await system.inside.suspend(path);
  for (let n = 1; n <= 100; n++) await system.tell(to('host'), note(n));
  for (let n = 1; n <= 7; n++) await system.tell(to('deaf'), note(n));
  system.events.subscribe((event) => {
    if (event.kind === 'phase' && event.phase === 'flows') void system.inside.resume('host');
  });
  await system.stop();
  expect(numbersOf(system, 'host')!.counters.note).toBe(100);
  const unread = { path: 'deaf', kind: '7 unread', reason: 'actor-stopped' };
  expect(seen.filter(({ kind }) => kind === 'dead')).toMatchObject([{ letter: unread }]);
  expect(system.deadLetters()).toMatchObject({ total: 7, newest: [unread] });
});

test('what actors have told and nobody has handled is reported at the stop, and questions and deliveries are not', async () => {
  const seen: RuntimeEvent[] = [];
  const children = [
    scriptedLine('host'),
    scriptedLine('deaf', { thread: '.host' }),
    scriptedLine('narrow', { thread: '.host', mailbox: { depth: 16 } }),
  ];
  const options = { dataDir: folder.path, spares: 0, children };
  const system = await startSystem(options, (event) => void seen.push(event));
  for (const path of ['deaf', 'narrow']) await system.inside.suspend(path);
  await run(system, 'host', ({ fx, to }) => {
    const note = { kind: 'note', key: '', n: 0, text: '' };
    fx.ask(to('deaf'), { kind: 'who', key: '' }, { kind: 'answered' }, 600_000);
    fx.deliver(to('deaf'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
    for (let n = 0; n < 5; n++) fx.tell(to('deaf'), note);
    // Most of these wait for room in their sender.
    for (let n = 0; n < 40; n++) fx.tell(to('narrow'), note);
    fx.emit('said', 1);
  });
  await counted(system, 'host', 'said', 1);
  await system.stop();
  const letters = seen.flatMap((event) => (event.kind === 'dead' ? event.letter : []));
  const unread = { path: 'deaf', kind: '5 unread', reason: 'actor-stopped' };
  expect(letters).toContainEqual(expect.objectContaining(unread));
  expect(system.deadLetters()).toMatchObject({ total: 45, byReason: { 'actor-stopped': 45 } });
});

test('the dead letters of an actor that was started at run time stay counted when it has left', async () => {
  const children = [scriptedLine('host', { mailbox: { depth: 16 } })];
  const system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  await system.start(scripted, scriptedLine('guest', { thread: '.host' }));
  await system.inside.suspend('host');
  await run(system, 'guest', ({ fx, to }) => {
    for (let n = 0; n < 40; n++) fx.tell(to('host'), { kind: 'note', key: '', n, text: '' });
    fx.emit('said', 1);
  });
  await counted(system, 'guest', 'said', 1);
  await system.stop(to('guest'));
  await system.stop();
  expect(system.deadLetters().byReason).toEqual({ 'actor-stopped': 40 });
});

test('an actor that has stopped itself and waits for room is not asked to drain', async () => {
  const children = [
    scriptedLine('speaker', { module: fixture('scripted-drain'), shutdownMs: 60_000 }),
    scriptedLine('host', { thread: '.speaker', mailbox: { depth: 16 }, shutdownMs: 60_000 }),
  ];
  const shutdown = [{ name: 'flows', deadlineMs: 60_000 }];
  const system = await startSystem({ dataDir: folder.path, spares: 0, shutdown, children });
  await system.inside.suspend('host');
  await run(system, 'speaker', ({ fx, to }) => {
    for (let n = 0; n < 100; n++) fx.tell(to('host'), { kind: 'note', key: '', n, text: '' });
    fx.emit('said', 1);
    fx.stop('normal');
  });
  await counted(system, 'speaker', 'said', 1);
  const phase = firstValueFrom(system.events.pipe(filter(({ kind }) => kind === 'phase')));
  const stopped = system.stop();
  await phase;
  // This call goes to the same thread after the call to drain, and its answer takes a turn of that thread.
  await system.inside.suspend('host');
  await system.inside.resume('host');
  await stopped;
  expect(numbersOf(system, 'speaker')!.counters.drain).toBeUndefined();
});

test('the unread tells of the program are counted when the stop of their child resolves', async () => {
  const system = await startSystem({ dataDir: folder.path, spares: 0, children: [] }, () => {});
  await system.start(scripted, scriptedLine('deaf'));
  await system.inside.suspend('deaf');
  // The periodic check of waiting tells must not be what counts them.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(async () => {
    vi.useRealTimers();
    await system.stop();
  });
  await system.tell(to('deaf'), note(1));
  await system.stop(to('deaf'));
  expect(system.deadLetters().total).toBe(1);
});
