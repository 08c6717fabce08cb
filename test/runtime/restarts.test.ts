import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { ChildSpec } from '#runtime/spec.ts';
import { actor, supervisor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { type Driver, fixture, openDriver } from './driver.ts';

let system: TestSystem | undefined;
const drivers: Driver[] = [];
afterEach(async () => {
  for (const d of drivers.splice(0)) d.close();
  await system?.end();
  system = undefined;
});

const newDriver = (...given: Parameters<typeof openDriver>): Driver => {
  const d = openDriver(...given);
  drivers.push(d);
  return d;
};
const start = async (...given: Parameters<typeof testSystem>): Promise<TestSystem> => {
  system = await testSystem(...given);
  return system;
};
const mortalAs = (name = 'mortal', given: Parameters<typeof actor>[2] = {}): ChildSpec =>
  actor(name, fixture('mortal'), { actor: 'mortal', ...given });
const die = (how: string, file: string, times = 1, tells = false) =>
  ({ do: 'tell', to: 'mortal', message: { kind: 'die', how, times, file, tells } }) as const;
const note = (text: string, to = 'mortal') =>
  ({ do: 'tell', to, message: { kind: 'note', text } }) as const;
const poisons = (s: TestSystem): number => s.deadLetters().byReason.poison ?? 0;
const restarts = (s: TestSystem, path = 'mortal'): number =>
  s.metrics().actors.find((a) => a.path === path)!.restarts;
/** Counts crashes. An actor that dies before its supervisor has seen it start is missing from the restart count. */
const deaths = (s: TestSystem, path = 'mortal'): number =>
  s.seen.filter((event) => event.kind === 'crash' && event.crash.path === path).length;
const once = (s: TestSystem, name = 'once'): string => join(s.dataDir, name);
/** Each tight limit is set only for the case that needs it, because a busy machine could trigger the watchdog by accident. */
const limitsOf = (how: string) => ({
  ...(how === 'exhaust' ? { memoryMb: 40 } : {}),
  ...(how === 'loop' ? { silentMs: 1500 } : {}),
});

/** The expected report of an endless loop, including its location. */
const LOOP = {
  crash: {
    path: 'mortal',
    error: expect.stringMatching(/endless loop in \w+ \(file:.*mortal\.ts:\d+:\d+\)$/),
    stack: expect.stringMatching(/\n {4}at .*mortal\.ts:\d+:\d+\)\n(?:.*\n)* {4}at .*shell\.ts:/),
  },
};

test('a handler that throws: new state on the same thread, mailbox kept, its neighbours untouched', async () => {
  const d = newDriver('driver', ['mortal', '']);
  const s = await start([mortalAs(), actor('echo', fixture('echo'), { thread: 'mortal' }), d.spec]);
  d.run(note('a'), note('b', ''));
  await s.until(() => s.fact('echo', 'notes') === '1 b' && s.fact('mortal', 'notes') === '1 a');
  const thread = await s.until(() => s.fact('mortal', 'thread'));
  d.run(die('throw', once(s)), note('c'), note('d', ''));
  await s.until(() => s.fact('mortal', 'notes') === '1 c');
  await s.until(() => s.fact('echo', 'notes') === '2 d');
  expect(s.fact('mortal', 'thread')).toBe(thread);
  expect([restarts(s), restarts(s, 'echo')]).toEqual([1, 0]);
  expect(readFileSync(join(s.dataDir, 'mortal', 'io'), 'utf8')).toBe('open\nclose\nopen\n');
});

test('an actor without io has its message again before the event loop takes a turn', async () => {
  const s = await start([actor('stumbler', fixture('stumbler'))]);
  await s.until(() => s.fact('stumbler', 'back') === 'at once');
});

test('the second throw in a row waits for its back-off, and stays on its thread', async () => {
  const d = newDriver('driver', ['mortal']);
  const s = await start([mortalAs(), d.spec]);
  const thread = await s.until(() => s.fact('mortal', 'thread'));
  d.run(die('throw', once(s)));
  await s.until(() => s.fact('mortal', 'survived') === 'throw');
  d.run(die('throw', once(s, 'again')), note('after'));
  await s.until(() => s.fact('mortal', 'notes') === '1 after');
  // The confirmation of the start and the actor's first fact travel separately, and may arrive in either order.
  await s.until(() => restarts(s) === 2);
  expect(s.fact('mortal', 'thread')).toBe(thread);
});

test('what a step wrote before it threw is seen by nobody, and written once by its second try', async () => {
  const d = newDriver('driver', ['mortal']);
  const s = await start([
    actor('echo', fixture('echo')),
    mortalAs('mortal', { config: { tells: true } }),
    d.spec,
  ]);
  d.run(die('throw', once(s), 1, true));
  await s.until(() => s.fact('mortal', 'survived') === 'throw');
  await s.until(() => s.fact('echo', 'notes') === '1 before throw');
  expect(restarts(s)).toBe(1);
  expect(s.metrics().actors[0]!.counters.notes).toBe(1);
});

test('watchers learn of a restart on the same thread, and open questions fail with it', async () => {
  const d = newDriver('driver', ['']);
  await start([actor('echo', fixture('echo')), d.spec]);
  d.run(
    { do: 'watch', to: '', tag: 'dead' },
    { do: 'ask', to: '', message: { kind: 'hold', id: 1 }, tag: 'hold', deadlineMs: 60_000 },
    { do: 'tell', to: '', message: { kind: 'fall' } },
  );
  await d.heard('dead');
  const { result } = await d.heard('hold');
  expect(result).toEqual({ ok: false, error: 'target-restarted' });
});

test.each(['fails', 'hangs'])(
  'io whose closing %s takes the thread with it: both begin anew',
  async (closing) => {
    const d = newDriver('driver', ['mortal']);
    const s = await start([
      mortalAs('mortal', { config: { closing }, shutdownMs: 200 }),
      actor('echo', fixture('echo'), { thread: 'mortal' }),
      d.spec,
    ]);
    const thread = await s.until(() => s.fact('mortal', 'thread'));
    d.run(die('throw', once(s)), note('after'));
    await s.until(() => s.fact('mortal', 'notes') === '1 after');
    expect(s.fact('mortal', 'thread')).not.toBe(thread);
    await s.until(() => restarts(s, 'echo') === 1); // A restart is counted once the thread has reported it.
  },
);

test.each(['throw', 'exit', 'exhaust', 'loop'])(
  'a message that kills once by %s is handled by the next incarnation, before what stands behind it; one that kills twice is poison, and the actor goes on behind it',
  async (how) => {
    const d = newDriver('driver', ['mortal']);
    const s = await start([mortalAs(), d.spec], limitsOf(how));
    d.run(note('before'), die(how, once(s)), note('after'));
    await s.until(() => s.fact('mortal', 'notes') === '1 after');
    expect(s.fact('mortal', 'survived')).toBe(how);
    expect([poisons(s), deaths(s)]).toEqual([0, 1]);
    if (how === 'loop') expect(s.seen.find((e) => e.kind === 'crash')).toMatchObject(LOOP);

    d.run(die(how === 'loop' ? 'hang' : how, ''), note('behind it'));
    await s.until(() => s.fact('mortal', 'notes') === '1 behind it');
    expect([poisons(s), deaths(s)]).toEqual([1, 3]);
    expect(s.deadLetters().newest.find((l) => l.reason === 'poison')).toMatchObject({
      path: 'mortal',
      peer: 'driver',
      kind: 'die',
      trace: expect.stringMatching(/^[0-9a-f]{32}$/),
    });
  },
);

test('a thread killed from outside puts no message under suspicion, however often', async () => {
  const d = newDriver('driver', ['']);
  const s = await start([actor('echo', fixture('echo')), d.spec]);
  for (let k = 1; k <= 3; k++) {
    d.run({ do: 'tell', to: '', message: { kind: 'sleep', ms: 200 } });
    await s.until(() => (s.metrics().actors[0]!.depth === 0 ? true : undefined));
    await s.kill('echo');
    await s.until(() => restarts(s, 'echo') === k && s.tree().children![0]!.state === 'running');
  }
  expect(poisons(s)).toBe(0);
});

test('memory outside the heap above its limit ends the thread, and says so', async () => {
  const d = newDriver('driver', ['mortal']);
  const s = await start([mortalAs(), d.spec], { offHeapMb: 64 });
  const thread = await s.until(() => s.fact('mortal', 'thread'));
  d.run(die('grow', once(s)));
  await s.until(() => restarts(s) === 1);
  await s.until(() => s.fact('mortal', 'thread') !== thread);
  const crash = s.seen.find((e) => e.kind === 'crash');
  expect(crash).toMatchObject({
    crash: { path: 'mortal', error: expect.stringMatching(/^holds \d+ MiB outside its heap/) },
  });
});

test('restarts leave the period of their supervisor on time when the clock of the machine is set back', async () => {
  const children = ['a', 'b'].map((name) => mortalAs(name));
  const s = await start({
    ...supervisor('root', children),
    intensity: { restarts: 1, periodS: 0.05 },
  });
  await s.kill('a');
  await s.until(() => restarts(s, 'a') === 1);
  const now = Date.now;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() - 3_600_000);
  onTestFinished(() => clock.mockRestore());
  await new Promise((done) => setTimeout(done, 200));
  await s.kill('b');
  const gaveUp = (): boolean => s.seen.some((event) => event.kind === 'escalated');
  await s.until(() => gaveUp() || restarts(s, 'b') === 1);
  expect(gaveUp()).toBe(false);
});
