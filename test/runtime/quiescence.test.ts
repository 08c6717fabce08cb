/** `system.whenIdle` and `settleMs`, judged by whether the actors' work is done when they return. */
import { setEnvironmentData } from 'node:worker_threads';
import fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { at, type System, type SystemOptions, startSystem } from '#runtime/library.ts';
import { type Observed, whenIdle } from '#runtime/system/quiescence.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { ARRIVED, courier, WORDS } from './fixtures/courier.ts';
import { nodesOf } from './remote/pair.ts';

const words = new Int32Array(new SharedArrayBuffer(WORDS * 4));
const arrived = () => Atomics.exchange(words, ARRIVED, 0);
beforeAll(() => setEnvironmentData('courier', words));
beforeEach(() => void arrived());

const line = (name: string, config: object = {}, more: object = {}) => ({
  ...{ name, actor: 'courier', module: fixture('courier'), config, shutdownMs: 60_000 },
  ...more,
});
const WITH_A = { thread: 'a' };
const send = (system: System, path: string, ...route: string[]) =>
  system.tell(at(courier, `.${path}`), { kind: 'told', route });

const open = async (
  options: SystemOptions,
  whenOver: (end: () => Promise<void>) => void = onTestFinished,
) => {
  const folder = temporaryFolder();
  const logged: string[] = [];
  const system = await startSystem({ dataDir: folder.path, spares: 0, ...options }, (event) => {
    if (event.kind === 'log') logged.push(event.text);
  });
  whenOver(() => system.stop().then(folder.remove));
  return { ...system, logged };
};

describe('among four actors', () => {
  const NAMES = ['a', 'b', 'c', 'd'];
  let system: System;
  let end: () => Promise<void>;
  beforeAll(async () => {
    const config = { peers: [...NAMES, 'child'] };
    const children = [
      line('a', config),
      line('b', config, { mailbox: { depth: 16 } }),
      line('c', config, { durable: true }),
      line('d', config, WITH_A),
    ];
    const restarts = {
      intensity: { restarts: 1000, periodS: 1 },
      backoff: { firstMs: 50, mostMs: 50 },
    };
    // A replay for a crash report would count the arrivals again.
    system = await open({ children, ...restarts, flightMessages: 0 }, (given) => {
      end = given;
    });
  });
  afterAll(() => end());
  const arrivalsOf = async (...route: string[]) => {
    void send(system, 'a', ...route);
    expect(await system.whenIdle(PATIENCE_MS)).toEqual({ ok: true });
    return arrived();
  };

  test('the system is idle only when a token has reached the end of its random route', async () => {
    const sendings = NAMES.flatMap((to) => [`tell ${to}`, `ask ${to}`, `deliver ${to}`]);
    const routes = fc.array(fc.constantFrom('slow', ...sendings), { maxLength: 60, size: 'max' });
    for (const route of fc.sample(routes, { seed: 1, numRuns: 30 }))
      expect(await arrivalsOf(...route), route.join()).toBe(1);
  });

  test.each([
    ['a backlog behind a full mailbox', 3000, ['times 3000', 'tell b', 'tell c', 'slow']],
    ['the backlog of a durable mailbox', 900, ['times 900', 'deliver c', 'slow']],
    ['restarts', 1, ['tell b', 'crash', 'tell c', 'tell b', 'crash']],
    ['the start and the stop of a child', 1, ['start child', 'stop child']],
  ])('it waits for %s', async (_, count, route) => {
    expect(await arrivalsOf(...route)).toBe(count);
  });

  test('a query builder that a command returns runs once, and any other result is ignored', async () => {
    expect(await arrivalsOf('lazy')).toBe(1);
    expect(await arrivalsOf('valued')).toBe(1);
  });

  test('timers and endless commands are no work', async () => {
    for (const name of NAMES) for (const hop of ['tick', 'listen']) await send(system, name, hop);
    expect(await arrivalsOf()).toBe(1);
  });

  test.each([undefined, Number.NaN, -1, '5'])('the deadline %s is refused', async (ms) => {
    await expect(system.whenIdle(ms as number)).rejects.toThrow('whenIdle: expected a number');
  });
});

test('at the deadline each busy actor is named with its reason, and a shutdown ends the wait', async () => {
  const cases = {
    b: ['io hang', 'hang'],
    c: ['ask', 'ask a', 'ignore'],
    d: ['delivery', 'deliver a', 'ignore'],
    e: ['stash', 'stash'],
    f: ['backpressure', 'times 100', 'tell full'],
  };
  const quick = { ...WITH_A, shutdownMs: 100 };
  const system = await open({
    children: [
      line('a'),
      line('full', {}, { ...WITH_A, mailbox: { depth: 16 } }),
      ...Object.keys(cases).map((name) => line(name, { peers: ['a', 'full'] }, quick)),
    ],
  });
  await system.inside.suspend('full');
  for (const [name, [, ...route]] of Object.entries(cases)) await send(system, name, ...route);
  void system.ask(at(courier, '.a'), { kind: 'asked', route: ['ignore'] }, PATIENCE_MS);
  const busy = [
    ...['a', 'full'].map((path) => ({ path, reason: 'messages' })),
    ...Object.entries(cases).map(([path, [reason]]) => ({ path, reason })),
  ];
  await expect.poll(() => system.whenIdle(0)).toEqual({ ok: false, error: 'timeout', busy });
  const waiting = system.whenIdle(Number.POSITIVE_INFINITY);
  await system.stop();
  expect(await waiting).toMatchObject({ ok: false, error: 'stopped' });
  expect(await system.whenIdle(0)).toMatchObject({ ok: false, error: 'stopped' });
});

test('a message that circles is never overlooked, and a shutdown gives it up with a warning', async () => {
  const children = [line('a', { peers: ['b'] }), line('b', { peers: ['a'] })];
  const system = await open({ children, settleMs: 1 });
  await send(system, 'a', 'loop b', 'loop a');
  for (let k = 0; k < 200; k++) expect((await system.whenIdle(0)).ok).toBe(false);
  await system.stop();
  expect(system.logged.join()).toMatch(/busy after settleMs: [ab] \(messages\)/);
});

test('with settleMs a shutdown stops the sources, and finishes the backlog and what drains have sent', async () => {
  const peers = ['a', 'b', 'sink', 'source'];
  const long = new Array<string>(20).fill('slow');
  const system = await open({
    settleMs: PATIENCE_MS,
    shutdown: ['sources', 'flows', 'sinks'].map((name) => ({ name, deadlineMs: 60_000 })),
    children: [
      line('a', { peers, drains: ['times 500', 'tell sink', ...long] }),
      line('b', { peers }),
      line('sink', {}, { phase: 'sinks' }),
      line('source', {}, { ...WITH_A, phase: 'sources' }),
    ],
  });
  await send(system, 'source', 'hang');
  await send(system, 'a', 'times 1000', 'tell b', ...long, 'tell a', 'tell sink');
  expect((await system.stop()).late).toEqual([]);
  expect([arrived(), system.deadLetters().total]).toEqual([1500, 0]);
});

test('a delivery to an actor that has drained stays pending, and its sender is named', async () => {
  const drains = ['tell a', 'deliver source'];
  const source = line('source', { peers: ['a'], drains }, { ...WITH_A, phase: 'sources' });
  const system = await open({
    settleMs: 500,
    children: [line('a', { peers: ['source'] }), source],
  });
  await system.stop();
  expect(system.logged.join()).toContain('busy after settleMs: a (');
});

test('what a drain of the last phase tells is handled before the actors are closed', async () => {
  const drains = ['tell b', ...new Array<string>(1000).fill('slow')];
  const children = [
    line('a', { peers: ['b'], drains }),
    line('b', {}, { module: fixture('courier-undrained') }),
  ];
  await (await open({ children, settleMs: PATIENCE_MS })).stop();
  expect(arrived()).toBe(1);
});

test('an actor that is idle at each look, but takes steps in between, is busy', async () => {
  let steps = 0;
  const thread = {
    ...{ alive: () => true, waitedMs: () => 0, eventsRead: async () => {} },
    control: { activity: async () => new Map([[0, { steps: Math.min(steps++, 1) }]]) },
  };
  const population = {
    members: [{ place: { index: 0, path: 'a' }, state: 'running' }],
    ...{ threads: () => [thread], thread: () => thread, census: { proxies: () => [] } },
    ...{ isGone: () => false, incarnation: () => 0, depth: () => 0 },
  };
  const rest = { children: { changing: () => [] }, callsAt: () => 0, isStopping: () => false };
  const observed = { population, ...rest } as unknown as Observed;
  expect(await whenIdle(observed, 0)).toMatchObject({ busy: [{ path: 'a' }] });
  expect(await whenIdle(observed, 0)).toEqual({ ok: true });
});

test('settleMs applies before the actors in the background have started', async () => {
  const children = [line('a'), line('b', {}, { start: 'background' })];
  const system = await open({ children, settleMs: PATIENCE_MS, waitsFor: 'foreground' });
  await send(system, 'a', 'times 100', ...new Array<string>(200).fill('slow'));
  await system.stop();
  expect(arrived()).toBe(100);
});

test('a start that the program has not awaited is work', async () => {
  const system = await open({ children: [{ name: 'group', children: [] }] });
  void system.start(courier, { ...line('a'), under: 'group' });
  await system.whenIdle(PATIENCE_MS);
  expect(system.metrics().actors).toMatchObject([{ state: 'running' }]);
});

test('a mailbox that keeps reading its topic is idle, unless a delivery waits for the broker', async () => {
  const children = [
    line('a', { peers: ['b'] }),
    line('b', {}, { ...WITH_A, durable: { topic: 'jobs' } }),
  ];
  const system = await open({ children, kafka: { brokers: [`127.0.0.1:${await freePort()}`] } });
  expect(await system.whenIdle(PATIENCE_MS)).toEqual({ ok: true });
  await send(system, 'a', 'deliver b');
  const busy = expect.arrayContaining([{ path: 'a', reason: 'delivery' }]);
  await expect.poll(() => system.whenIdle(0)).toMatchObject({ busy });
});

test('another node keeps this one busy only while messages wait for it', async () => {
  const begin = await nodesOf(['home', 'away']);
  const tree = {
    at: 'home',
    children: [line('a', { peers: ['far'] }), line('far', {}, { at: 'away' })],
  };
  const home = await begin('home', tree);
  expect(await home.whenIdle(PATIENCE_MS)).toEqual({ ok: true });
  await send(home, 'a', 'tell far');
  const busy = [{ path: 'far', reason: 'messages' }];
  await expect.poll(() => home.whenIdle(0)).toMatchObject({ busy });
  const away = await begin('away', tree);
  await until(() => arrived() === 1);
  await send(home, 'a', 'times 500', 'deliver far');
  expect(await home.whenIdle(PATIENCE_MS)).toEqual({ ok: true });
  expect(arrived()).toBe(500);
  expect(await away.whenIdle(PATIENCE_MS)).toEqual({ ok: true });
});
