import { afterEach, expect, test } from 'vitest';
import { actor, supervisor, testSystem, until } from '#test/kit/actors/system.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { FULL, GO, gated, SLOW, wordOf } from './fixtures/gated.ts';
import {
  begin,
  crashes,
  hold,
  host,
  line,
  opened,
  order,
  orders,
  settled,
  system,
  to,
} from './gates.ts';
import { numbersOf } from './scripts.ts';

afterEach(async () => void (await system.end()));

test('a group restarts without the child that was being stopped when its sibling crashed', async () => {
  await begin([host(), supervisor('g', [line('a'), line('b')], 'one_for_all')]);
  await system.start(gated, { name: 'c', under: 'g', module: fixture('gated'), thread: '.h' });
  await hold('g.c', 'close', () => system.stop(to('g.c')));
  await system.tell(to('g.a'), { kind: 'fall' });
  await until(() => crashes().length === 1);
  order('g.c', 'close', GO);
  await settled('g.b', 2);
  expect(system.metrics().actors.map(({ path }) => path)).toEqual(['h', 'g.a', 'g.b']);
  expect(opened('g.b')).toBe(2);
});

test.each(['fall', 'end'] as const)(
  'the report of a "%s" that is read after a restart does not count for the new incarnation',
  async (kind) => {
    await begin([host(), line('a', { shutdownMs: 'brutal_kill' })]);
    await hold('a', 'step', () => system.tell(to('a'), { kind }));
    await system.inside.restart('a');
    await until(() => numbersOf(system, 'a')?.state === 'starting');
    order('a', 'step', GO);
    await settled('a', 2);
    expect(opened('a')).toBe(2);
  },
);

test('a start that fails with the code ENOSPC has failed for want of room', async () => {
  await begin([host()]);
  order('h', 'open', FULL);
  await system.inside.restart('h');
  await settled('h', 2);
  expect(crashes()).toEqual(['h no-room']);
});

test('the program gets the error of a first start under its own name, even if its code is ENOSPC', async () => {
  await begin([host()]); // The cleanup after each test needs a system to end.
  order('a', 'open', FULL);
  await expect(testSystem([line('a', { thread: 'own' })])).rejects.toMatchObject({
    name: 'WriteError',
  });
});

test('a failed start is the only crash, although its neighbours start before and while their thread ends', async () => {
  await begin([host(), supervisor('x', [line('a')]), supervisor('y', [line('b')])]);
  await hold('y.b', 'open', () => system.inside.restart('y.b'));
  order('x.a', 'open', FULL);
  await system.inside.restart('x.a');
  await settled('y.b', 2);
  expect(crashes()).toEqual(['x.a no-room']);
});

test('brutal_kill spares a thread on which another actor is starting', async () => {
  await begin([host({ shutdownMs: 'brutal_kill' }), supervisor('y', [line('b')])]);
  await hold('y.b', 'open', () => system.inside.restart('y.b'));
  await system.inside.restart('h');
  order('y.b', 'open', GO);
  await settled('y.b', 2);
  expect(crashes()).toEqual([]);
});

test('an actor that stops itself right after a restart, with more in its mailbox, does not block its thread', async () => {
  await begin([host()]);
  await hold('h', 'open', () => system.tell(to('h'), { kind: 'fall' }));
  for (const kind of ['end', 'end'] as const) await system.tell(to('h'), { kind });
  await system.inside.inspect('h'); // The messages have arrived when this is answered.
  order('h', 'open', GO);
  await settled('h', 3);
  expect(crashes()).toEqual(['h crash']);
});

test('an actor that stops itself keeps its thread until its io has closed, even after its shutdownMs', async () => {
  await begin([host({ shutdownMs: 1, restart: 'transient' }), line('a', { thread: 'own' })]);
  order('h', 'close', SLOW);
  await system.tell(to('h'), { kind: 'end' });
  await until(() => system.seen.some(({ kind }) => kind === 'ended'));
  expect(system.seen).not.toContainEqual(expect.objectContaining({ text: 'closing failed' }));
  expect(Atomics.load(orders, wordOf('h', 'close'))).toBe(GO);
});

test('an actor that stops itself ends even if its io never closes', async () => {
  await begin([host({ shutdownMs: 50 })]);
  await hold('h', 'close', () => system.tell(to('h'), { kind: 'end' }));
  await settled('h', 2);
  expect(system.seen).toContainEqual(expect.objectContaining({ text: 'closing failed' }));
});

test('a child that is killed while it closes after a crash stays ended, and its thread lives on', async () => {
  await begin([host()]);
  const child = { module: fixture('gated'), thread: '.h' };
  await system.start(gated, { ...child, name: 'c', shutdownMs: 'brutal_kill' });
  await system.inside.inspect('c'); // Its restart has been granted by now.
  await hold('c', 'close', () => system.tell(to('c'), { kind: 'fall' }));
  await system.stop(to('c'));
  order('c', 'close', GO);
  expect(await system.start(gated, { ...child, name: 'd' })).toMatchObject({ ok: true });
  await settled('d', 1);
  expect(crashes()).toEqual(['c crash']);
  expect(opened('d')).toBe(1);
  expect(system.seen.filter((e) => e.kind === 'signal' && e.path === 'c')).toHaveLength(1);
});

test('a root that has given up ends the system, even if an earlier plan has stopped the actor that crashed', async () => {
  const brief = line('t', { thread: 'own', restart: 'temporary' });
  const lines = [host(), brief, line('a'), line('b')];
  await begin(supervisor('root', lines, 'rest_for_one', { restarts: 1, periodS: 3600 }));
  // While this closes, decisions are made and not carried out.
  await hold('t', 'close', () => system.tell(to('t'), { kind: 'fall' }));
  for (const [before, path] of ['a', 'b'].entries()) {
    await until(() => crashes().length > before);
    await system.tell(to(path), { kind: 'fall' });
  }
  await until(() => crashes().length === 3);
  order('t', 'close', GO);
  await until(() => opened('a') === 2 || system.seen.some(({ kind }) => kind === 'phase'));
  expect((await system.stop()).reason).toBe('failed');
});

test('a child can be started on a thread that is being ended', async () => {
  await begin([host()]);
  const child = { module: fixture('gated'), thread: '.h' };
  await system.start(gated, { ...child, name: 'c' }); // The first start imports code, during which the thread would end.
  const killed = system.kill('h');
  expect(await system.start(gated, { ...child, name: 'd' })).toMatchObject({ ok: true });
  await killed;
  await settled('h', 2);
  expect([opened('h'), opened('d')]).toEqual([2, 1]);
});

test('a delivery that an actor takes after it has been killed is sent to its successor too', async () => {
  const sender = actor('sender', fixture('gated-sender'));
  await begin([host(), line('a', { shutdownMs: 'brutal_kill' }), sender]);
  const repeated = () => numbersOf(system, 'sender')?.counters.deliveries_repeated;
  const hasJob = async () =>
    (await system.inside.inspect('a')).messages.some(({ kind }) => kind === 'job');
  await until(hasJob);
  await hold('a', 'close', () => system.tell(to('a'), { kind: 'fall' }));
  await until(() => repeated() === 1);
  await system.inside.restart('a');
  await until(() => repeated() === 2 && numbersOf(system, 'a')?.state === 'starting');
  order('a', 'close', GO);
  await settled('a', 3);
  await until(hasJob);
});

test('a watcher hears once of an actor that is killed with an unconfirmed delivery', async () => {
  const sender = actor('sender', fixture('gated-sender'));
  await begin([host(), line('a', { shutdownMs: 'brutal_kill' }), sender]);
  const counters = () => numbersOf(system, 'sender')?.counters;
  await until(async () => (await system.inside.inspect('a')).messages.length > 0);
  await hold('h', 'step', () => system.tell(to('h'), { kind: 'fall' }));
  await system.inside.restart('a');
  await until(() => counters()?.deaths === 1);
  order('h', 'step', GO);
  await settled('a', 2);
  await until(() => counters()?.deliveries_repeated === 2);
  await system.inside.inspect('sender'); // Its thread answers after the pass in which it has resent the delivery.
  expect(counters()?.deaths).toBe(1);
  expect(system.seen.findLast((e) => e.kind === 'started' && e.path === 'a')).toMatchObject({
    incarnation: 1,
  });
});

test('a shutdown does not wait for a crashed actor to read its tells', async () => {
  // A shutdown that waited for its share of this time would outlast the test.
  const shutdownMs = 10 * PATIENCE_MS;
  await begin([host({ shutdownMs })], { shutdown: [{ name: 'flows', deadlineMs: shutdownMs }] });
  await hold('h', 'step', () => system.tell(to('h'), { kind: 'fall' }));
  await system.tell(to('h'), { kind: 'end' });
  const stopping = system.stop();
  await until(() => system.seen.some(({ kind }) => kind === 'phase'));
  order('h', 'step', GO);
  await stopping;
  expect(system.deadLetters().total).toBe(1);
});

test.each(['suspend', 'inspect'] as const)('%s says so if its thread ends first', async (verb) => {
  await begin([host()]);
  await hold('h', 'step', () => system.tell(to('h'), { kind: 'fall' }));
  const failing = expect(system.inside[verb]('h')).rejects.toThrow('h: the thread ended');
  await Promise.all([system.kill('h'), failing]);
});

test.each(['restart', 'shutdown', 'end'] as const)(
  'the error of a close is logged once: %s',
  async (cause) => {
    await begin([host()]);
    order('h', 'close', FULL);
    if (cause === 'restart') await system.inside.restart('h');
    if (cause === 'end') await system.tell(to('h'), { kind: 'end' });
    if (cause !== 'shutdown') await settled('h', 2);
    await system.stop();
    expect(system.seen.filter((e) => e.kind === 'log' && e.level === 'error')).toMatchObject([
      { path: 'h', text: 'closing failed', fields: { error: 'no space left' } },
    ]);
  },
);
