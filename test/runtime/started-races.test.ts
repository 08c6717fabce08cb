/** Starts and stops at run time race with each other, with crashes, and with the shutdown of groups and of the system. */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { fixture } from './driver.ts';
import { brief } from './fixtures/brief.ts';
import { clerk } from './fixtures/clerk.ts';
import { scripted } from './fixtures/scripted.ts';
import { counted, numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const folder = temporaryFolder('started-races-');
const SHARED = { thread: '.host' };
let system: System;
let seen: RuntimeEvent[];

beforeEach(async () => {
  seen = [];
  const limits = { intensity: { restarts: 1000, periodS: 1 }, backoff: { firstMs: 0, mostMs: 0 } };
  const options = { dataDir: folder.path, ...limits, spares: 0, flightMessages: 0 };
  const children = [scriptedLine('host')];
  system = await startSystem({ ...options, children }, (event) => void seen.push(event));
});
afterEach(async () => {
  expect((await system.stop()).reason).toBe('asked');
});
afterAll(folder.remove);

const paths = () => system.metrics().actors.map(({ path }) => path);
const start = (name: string, more = {}) =>
  system.start(scripted, scriptedLine(name, { ...SHARED, ...more }));
const startGroup = (name: string, boss = {}, more = {}) =>
  system.start(scripted, {
    name,
    ...more,
    children: [scriptedLine('boss', { ...SHARED, ...boss })],
  });
const said = () => seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
const reportedLines = async (): Promise<unknown> => {
  const told = await until(() => said().find((text) => text.startsWith('crash report')));
  return JSON.parse(readFileSync(told.split(' ').at(-1)!, 'utf8')).log;
};

test('a stop overtakes no start before it, and a start waits for the stop before it', async () => {
  const [first, , second] = await Promise.all([start('a'), system.stop(to('a')), start('a')]);
  expect(first).toMatchObject({ error: 'failed', reason: 'a was stopped while it started' });
  expect(second.ok).toBe(true);
  expect(await who(system, 'a')).toBe('a');
});

test('a child that does its work and stops itself has started, even if its end is heard first', async () => {
  // The main thread is held in this event until the report of the end waits behind it, and so overtakes an answer still unread.
  system.events.subscribe((event) => {
    if (event.kind !== 'log' || event.text !== 'done') return;
    while (numbersOf(system, 'brief')?.counters.reported === undefined);
  });
  const line = { name: 'brief', module: fixture('brief'), restart: 'transient' } as const;
  expect(await system.start(brief, { ...line, ...SHARED })).toMatchObject({ ok: true });
  await until(() => paths().length === 1);
  const course = seen.flatMap((event) => ('path' in event && event.path === 'brief' ? event : []));
  const kinds = course.map(({ kind }) => kind).filter((kind) => kind !== 'log');
  expect(kinds).toEqual(['started', 'ended']);
});

test('a fact and a log line that are read after the stop of their actor are not kept', async () => {
  await start('a', { shutdownMs: 'brutal_kill' });
  void run(system, 'a', ({ fx }) => {
    fx.signal({ kind: 'fact', name: 'late', value: 'yes' });
    fx.log('info', 'last words');
    fx.emit('said', 1);
  });
  // The main thread is held until both events wait for it. This kind of stop needs no answer, so it overtakes them.
  while (numbersOf(system, 'a')?.counters.said === undefined);
  await system.stop(to('a'));
  expect(said()).toEqual(['last words']);
  expect.soft(system.facts()).toEqual({});
  await start('a');
  await run(system, 'a', () => {
    throw new Error('the namesake crashes');
  });
  expect(await reportedLines()).toEqual([]);
});

test('a crash that is read after the stop of its actor is reported with all its log lines', async () => {
  await start('a', { shutdownMs: 'brutal_kill' });
  await run(system, 'a', ({ fx }) => fx.log('info', 'first words'));
  await until(() => said().length > 0);
  void run(system, 'a', ({ fx }) => {
    fx.log('info', 'last words');
    fx.emit('said', 1);
    throw new Error('it crashes');
  });
  // The stop overtakes the crash, as the answer to a failed start often does.
  while (numbersOf(system, 'a')?.counters.said === undefined);
  await system.stop(to('a'));
  expect(await reportedLines()).toMatchObject([{ text: 'first words' }, { text: 'last words' }]);
});

test('an address that is missing in `sends` is named when its actor was started later, too', async () => {
  const line = { name: 'ada', module: fixture('clerk'), config: { customer: 'ada' }, ...SHARED };
  await system.start(clerk, line);
  await run(system, 'host', ({ fx }) =>
    fx.tell({ name: 'clerk', branch: '.ada', declaration: {} }, { kind: 'any' }),
  );
  await until(() => seen.some(({ kind }) => kind === 'dead'));
  expect(said()).toEqual([expect.stringContaining('clerk exists, but is missing in the `sends`')]);
});

test('who is stopped twice drains once, and its successor stays', async () => {
  const line = { name: 'ada', module: fixture('clerk'), config: { customer: 'ada' }, ...SHARED };
  const ada = await system.start(clerk, line);
  if (!ada.ok) throw new Error(ada.reason);
  const stops = [system.stop(ada.value), system.stop(ada.value)];
  await Promise.race(stops);
  await start('ada');
  await Promise.all(stops);
  expect(await who(system, 'ada')).toBe('ada');
  expect(said()).toEqual(['ada served']);
});

test('a child that crashes in its drain is stopped at once, and is not restarted', async () => {
  const failing = { module: fixture('failing-drain'), shutdownMs: 60_000 };
  expect((await start('ada', failing)).ok).toBe(true);
  await who(system, 'ada');
  await system.stop(to('ada'));
  expect(paths()).toEqual(['host']);
  expect(said().filter((text) => text === 'begun')).toHaveLength(1);
  const course = seen.flatMap((event) =>
    event.kind === 'crash' ? event.crash.error : event.kind === 'restarted' ? event.kind : [],
  );
  expect(course).toEqual(['the drain has failed']);

  expect((await start('ada', failing)).ok).toBe(true);
  expect((await system.stop()).late).toEqual(['ada']);
});

test('a child can be stopped again during a shutdown and after it', async () => {
  await start('ada');
  const stopping = system.stop();
  await system.stop(to('ada'));
  await system.stop(to('ada'));
  await stopping;
  await expect(system.stop(to('ada'))).resolves.toBeUndefined();
});

test('what was started in a group that was started ends with it, and the group with the last one in it', async () => {
  await startGroup('tenant');
  await start('inner', { under: 'tenant' });
  await expect(system.stop(to('tenant.boss'))).rejects.toThrow('was started with tenant');
  await system.stop(to('tenant'));
  expect([paths(), await who(system, 'tenant.inner')]).toEqual([['host'], 'no-such-actor']);

  await startGroup('tenant', { restart: 'temporary' });
  await start('inner', { under: 'tenant' });
  await run(system, 'tenant.boss', ({ fx }) => fx.stop('normal'));
  await until(() => numbersOf(system, 'tenant.boss')?.state === 'stopped');
  expect(await who(system, 'tenant.inner')).toBe('tenant.inner');
  await system.stop(to('tenant.inner'));
  await until(() => paths().length === 1);
});

test('a group that has ended takes nobody in', async () => {
  const inner = {
    name: 'inner',
    children: [
      scriptedLine('boss', { ...SHARED, restart: 'transient', significant: true } as const),
    ],
  };
  await system.start(scripted, { name: 'outer', children: [inner, scriptedLine('other', SHARED)] });
  await run(system, 'outer.inner.boss', ({ fx }) => fx.stop('normal'));
  await until(() => seen.some(({ kind }) => kind === 'ended'));
  expect(await start('late', { under: 'outer.inner' })).toMatchObject({
    error: 'no-such-group',
    reason: 'outer.inner has ended',
  });
});

test('the supervisors forget a restart while somebody runs who came after it', async () => {
  await system.stop();
  const limits = { intensity: { restarts: 1, periodS: 1 }, backoff: { resetMs: 1 } };
  system = await startSystem(
    { dataDir: folder.path, ...limits, children: [scriptedLine('host')] },
    () => {},
  );
  await run(system, 'host', () => JSON.parse(''));
  await until(() => numbersOf(system, 'host')!.restarts === 1);
  await start('late');
  // The supervisors' timer forgets the restart during this wait. If it throws, the uncaught exception fails the run.
  await run(system, 'late', ({ fx }) => fx.after(1_100, { kind: 'later' }));
  await counted(system, 'late', 'later', 1);
});

test('a start that meets the stop of the system leaves no thread behind', async () => {
  const ports = () =>
    process.getActiveResourcesInfo().filter((one) => one === 'MessagePort').length;
  await system.stop();
  const before = ports();
  expect(await start('late', { thread: 'own' })).toMatchObject({
    reason: 'the system is stopping',
  });
  expect(ports()).toBeLessThanOrEqual(before);
  await expect(system.stop(scripted)).rejects.toThrow('only what was started at run time');
});

test('a child gets the config as it was at the call of fx.start', async () => {
  await run(system, 'host', ({ fx, to }) => {
    const module = new URL('scripted-config.ts', fx.mailbox.module);
    const child = { name: 'a', module, thread: '.host', config: { n: 1 } };
    fx.start(to('a'), child, { kind: 'begun' });
    child.config.n = 2;
  });
  await counted(system, 'host', 'begun', 1);
  await run(system, 'a', ({ fx }) => fx.emit('n', fx.mailbox.config.n));
  expect(await counted(system, 'a', 'n', 1)).toBe(1);
});

test('an actor can start a group and a pool whose deciders are URLs', async () => {
  await run(system, 'host', ({ fx, to, state }) => {
    const module = new URL(fx.mailbox.module);
    const decider = new URL('../fixtures-deciders/decider.ts', module);
    const children = [{ name: 'p', actor: 'scripted', module, pool: { size: 1, decider } }];
    state.answered = () => fx.emit('answered', 1);
    fx.start(to('g'), { name: 'g', decider, children }, { kind: 'begun' });
  });
  await counted(system, 'host', 'answered', 1);
  expect(paths()).toEqual(['host', 'g.p.p-1']);
});

const seed = Number(process.env.KILL_SEEDS ?? 1);
test(`whatever is started, stopped and crashed at once: every call ends, and the tree has who answers (seed ${seed})`, async () => {
  const chance = random(seed);
  const PATHS = ['a', 'b', 'g', 'h', 'g.a', 'h.a'];
  const pick = () => PATHS[chance.int(0, PATHS.length - 1)]!;
  const begin = (path: string) => {
    if (path === 'g') return startGroup(path, { restart: 'transient', significant: true });
    if (path === 'h') return startGroup(path, {}, { strategy: 'one_for_all' });
    const [under, name] = path.includes('.') ? path.split('.') : ['', path];
    return start(name!, { under, restart: 'transient' });
  };
  const acts = [
    begin,
    begin,
    (path: string) => system.stop(to(path)),
    (path: string) => run(system, path, () => JSON.parse('')),
    (path: string) => run(system, path, ({ fx }) => fx.stop('normal')),
  ];
  const calls: Promise<unknown>[] = [];
  for (let k = 0; k < 400; k++) {
    calls.push(acts[chance.int(0, acts.length - 1)]!(pick()));
    for (let turns = chance.int(0, 3); turns > 0; turns--) await who(system, 'host');
  }
  const reasons = (await Promise.all(calls)).flatMap(
    (one) => (one as { reason?: string })?.reason ?? [],
  );
  const usual = /is there already|while it started|has ended|is no group|Unexpected end of JSON/;
  expect(reasons.filter((reason) => !usual.test(reason))).toEqual([]);
  await until(async () => {
    const shown = paths();
    const answers = await Promise.all(shown.map((path) => who(system, path)));
    return answers.join() === shown.join();
  });
  for (const path of ['a', 'b', 'g', 'h']) await system.stop(to(path));
  expect(paths()).toEqual(['host']);
  expect(said().filter((text) => !text.startsWith('crash report'))).toEqual([]);
});

test('the name of a child is free as soon as its end is reported', async () => {
  await start('ada', { restart: 'transient' });
  const again = new Promise((done) =>
    system.events.subscribe(({ kind }) => kind === 'ended' && done(start('ada'))),
  );
  await run(system, 'ada', ({ fx }) => fx.stop('normal'));
  expect(await again).toMatchObject({ ok: true });
  expect(await who(system, 'ada')).toBe('ada');
});

test('a start names the error that has ended its thread', async () => {
  const code = `import actor from '${fixture('scripted')}';
    const io = () => new Promise(() => setImmediate(() => { throw new Error('port in use'); }));
    export default { ...actor, io };`;
  const module = `data:text/javascript,${encodeURIComponent(code)}`;
  const reason = expect.stringContaining('port in use');
  expect(await start('ada', { module, thread: 'own' })).toMatchObject({ reason });
});

test('an empty group can be started, outlives its children, and ends with all that is in it', async () => {
  for (let round = 0; round < 2; round++) {
    for (const under of ['', 'g'])
      expect((await system.start(scripted, { name: 'g', under, children: [] })).ok).toBe(true);
    await start('ada', { under: 'g.g' });
    await system.stop(to('g.g.ada'));
    expect((await start('bob', { under: 'g.g' })).ok).toBe(true);
    await system.stop(to('g'));
    expect(system.tree().children).toHaveLength(1);
    expect(paths()).toEqual(['host']);
  }
});
