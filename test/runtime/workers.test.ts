/** In a concurrent group, a child that opens or closes slowly holds up neither its siblings nor the supervisors. */
import { afterEach, expect, test } from 'vitest';
import type { ChildSpec } from '#runtime/spec.ts';
import { supervisor, until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { FULL, type Gate, GO, gated, HOLD, HOLDING, wordOf } from './fixtures/gated.ts';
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

const LONG_MS = 60_000;
const PATIENT = { shutdown: [{ name: 'flows', deadlineMs: 10 * LONG_MS }] };
const CHILD = { actor: 'gated', module: fixture('gated'), thread: '.h', shutdownMs: LONG_MS };
const DRAINS = { module: fixture('gated-drain') };
/** A draining actor in whose core these members are replaced. */
const variant = (members: string) => {
  const code = `import actor from '${DRAINS.module}';
    const a = { ...actor.self, branch: '.g.a' };
    export default { ...actor, sends: [a], core: { ...actor.core, ${members} } };`;
  return { module: `data:text/javascript,${encodeURIComponent(code)}` };
};
const ENDLESS = variant("drain: (_, fx) => fx.io('save')");
const STAYS_AWAKE = variant('step: (_, message, fx) => fx.after(3_600_000, message)');
const WAKES = variant("drain(_, fx) { fx.tell(a, { kind: 'end' }); fx.stop('normal'); }");

const group = (concurrency = 2, children: ChildSpec[] = [], name = 'g') => ({
  ...supervisor(name, children),
  concurrency,
});
const start = async (names: string, more = {}): Promise<void> => {
  for (const name of names) {
    const started = await system.start(gated, { name, under: 'g', ...CHILD, ...more });
    expect(started).toMatchObject({ ok: true });
  }
};
const stateOf = (path: string) => numbersOf(system, path)?.state;
/** Resolves when the main thread has heard of everything that the host's thread was asked to do so far. */
const heard = () => system.inside.inspect('h');

/** Checks which of the three children are at the gate together after `act`, and then lets them pass. */
const together = async (expected: string, gate: Gate, act: () => unknown): Promise<unknown> => {
  const held = () =>
    [...'abc'].filter((name) => Atomics.load(orders, wordOf(name, gate)) === HOLDING).join('');
  for (const name of 'abc') order(name, gate, HOLD);
  const acting = act();
  await until(() => held().length >= expected.length);
  await until(() => heard().catch(() => false));
  const seen = held();
  for (const name of 'abc') order(name, gate, GO);
  expect(seen).toBe(expected);
  return acting;
};

const stopEach = () => Promise.all([...'abc'].map((name) => system.stop(to(`t.g.${name}`))));
const OCCASIONS = [
  ['drain at a shutdown', 'a', 'close', DRAINS, () => system.stop()],
  ['close at a shutdown', 'c', 'close', {}, () => system.stop()],
  ['close when each is stopped', 'a', 'close', {}, stopEach],
  ['drain when their group is stopped', 'c', 'close', DRAINS, () => system.stop(to('t'))],
  [
    'close when their group restarts',
    'c',
    'close',
    {},
    () => system.tell(to('t.x'), { kind: 'fall' }),
  ],
  ['restart when their thread has died', 'a', 'open', {}, () => system.kill('h')],
] as const;

for (const concurrency of [undefined, 2]) {
  test.each(OCCASIONS)(
    `with concurrency ${concurrency}, so many children %s`,
    async (_, first, gate, more, act) => {
      await begin([host()], PATIENT);
      const children = [
        { name: 'x', ...CHILD },
        { name: 'g', concurrency, children: [] },
      ];
      await system.start(gated, { name: 't', strategy: 'one_for_all', children });
      await start('abc', { under: 't.g', ...more });
      await together(concurrency ? [first, 'b'].sort().join('') : first, gate, act);
    },
  );
}

test('a shutdown that cuts several children short names the remedy', async () => {
  await begin([host(), group(1)]);
  await start('ab', { shutdownMs: 1 });
  for (const name of 'ab') order(name, 'close', HOLD);
  await system.stop();
  const text = expect.stringMatching(/^2 children .* concurrency/);
  expect(system.seen).toContainEqual(expect.objectContaining({ level: 'warn', path: 'g', text }));
});

test('while a child closes, others start, stop and restart', async () => {
  await begin([host(), line('x', { thread: 'own' }), group()]);
  await start('ab');
  await hold('a', 'close', () => system.stop(to('g.a')));
  await system.stop(to('g.b'));
  await start('c');
  await system.kill('x');
  await until(() => opened('x') === 2);
  expect(stateOf('g.a')).toBe('stopping');
  order('a', 'close', GO);
});

test.each([LONG_MS, 'brutal_kill'])(
  'a closing child keeps its thread when the last other one stops (%s)',
  async (shutdownMs) => {
    await begin([host(), group()]);
    await start('a', { thread: 'own' });
    await start('b', { thread: 'a', shutdownMs });
    await hold('a', 'close', () => system.stop(to('g.a')));
    await system.stop(to('g.b'));
    await start('c', { thread: 'a' });
    expect(stateOf('g.a')).toBe('stopping');
    order('a', 'close', GO);
  },
);

test.each(['close', 'open'] as const)(
  'a neighbour that fails to %s ends the thread only when a child has closed',
  async (gate) => {
    await begin([host(), group()]);
    await start('ab');
    await hold('a', 'close', () => system.stop(to('g.a')));
    order('b', gate, FULL);
    void system.inside.restart('g.b');
    await until(() => (gate === 'open' ? crashes().length > 0 : stateOf('g.b') === 'stopped'));
    await heard();
    order('a', 'close', GO);
    await settled('h', 2);
  },
);

test('the death of a child that is being stopped does not count for its supervisors', async () => {
  await begin([host(), { ...group(), intensity: { restarts: 0, periodS: 1 } }]);
  await start('ab');
  await start('c', { thread: 'own' });
  for (const name of 'ab') await hold(name, 'close', () => system.stop(to(`g.${name}`)));
  const stopped = system.stop(to('g.c'));
  await start('d');
  await system.kill('g.c');
  await until(() => crashes().length === 1);
  for (const name of 'ab') order(name, 'close', GO);
  await stopped;
  expect(system.seen.filter(({ kind }) => kind === 'escalated')).toEqual([]);
});

test("while a child's restart hangs, its siblings restart and new ones start", async () => {
  await begin([host(), group()]);
  await start('ab');
  await hold('a', 'open', () => system.kill('h'));
  await until(() => opened('g.b') === 2);
  await start('c');
  expect([opened('g.a'), crashes().length]).toEqual([1, 1]);
  order('a', 'open', GO);
});

test.each([
  ['another concurrent group', 2, 'ac'],
  ['no other group', 1, 'a'],
])('a restart overtakes the children of %s', async (_, concurrency, expected) => {
  await begin([host(), supervisor('t', [group(), group(concurrency, [], 'o')])]);
  for (const name of 'abc') await start(name, { under: name === 'b' ? 't.o' : 't.g' });
  await together(expected, 'open', () => system.kill('h'));
});

test('an actor that is stopped while its thread restarts it drains when its io is open', async () => {
  await begin([host(), group(1)]);
  await start('a', DRAINS);
  await hold('a', 'open', () => system.tell(to('g.a'), { kind: 'fall' }));
  const stopped = system.stop(to('g.a'));
  await start('b');
  await hold('a', 'close', () => order('a', 'open', GO));
  const { saved } = numbersOf(system, 'g.a')!.counters;
  order('a', 'close', GO);
  await stopped;
  expect([saved, crashes().length]).toEqual([1, 1]);
});

test.each([
  ['closes after a crash', 'close', {}],
  ['wakes up', 'open', { passivateMs: 100 }],
] as const)('an actor drains if the shutdown begins while it %s', async (_, gate, more) => {
  await begin([host({ phase: 'sources' }), group()], PATIENT);
  await start('a', { ...DRAINS, ...more });
  if (gate === 'open') await until(() => numbersOf(system, 'g.a')?.gauges.passive === 1);
  await hold('g.a', gate, () =>
    gate === 'open'
      ? system.deliver(to('g.a'), { kind: 'job', id: 1 })
      : system.tell(to('g.a'), { kind: 'fall' }),
  );
  await heard();
  const stopping = system.stop();
  await until(() => system.seen.some(({ kind }) => kind === 'phase'));
  await heard();
  order('g.a', gate, GO);
  await stopping;
  expect(numbersOf(system, 'g.a')?.counters.saved).toBe(1);
});

test('a child whose thread dies while it drains is no failure for its supervisor', async () => {
  await begin([host(), { ...group(), intensity: { restarts: 0, periodS: 10 } }]);
  await start('a', { ...DRAINS, thread: 'own' });
  await hold('g.a', 'close', () => system.stop(to('g.a')));
  await system.kill('g.a');
  await system.stop(to('g.a'));
  const course = system.seen.filter(({ kind }) => kind === 'crash' || kind === 'escalated');
  expect(course).toMatchObject([{ kind: 'crash' }]);
});

test.each([
  ['drain', DRAINS, 'g.a did not finish its work'],
  ['close', {}, 'g.a failed to close'],
])('the log names a stopped child whose %s is cut short', async (_, more, text) => {
  await begin([host(), group()]);
  await start('a', { ...more, thread: 'own', shutdownMs: 50 });
  order('g.a', 'close', HOLD);
  await system.stop(to('g.a'));
  expect(system.seen.flatMap((e) => (e.kind === 'log' ? e.text : [])).join()).toContain(text);
});

test.each(['least-loaded', 'round-robin'] as const)(
  'the program skips a pool member that its own thread is restarting: %s',
  async (route) => {
    await begin([host(), { ...supervisor('g', [line('a'), line('b')]), pool: { route } }]);
    await hold('g.a', 'open', () => system.tell(to('g.a'), { kind: 'fall' }));
    await heard();
    await system.tell(to('g'), { kind: 'end' });
    order('g.a', 'open', GO);
    await until(() => opened('g.a') + opened('g.b') === 4);
    expect(opened('g.b')).toBe(2);
  },
);

test.each(['permanent', 'temporary'])(
  "a sibling's crash does not interrupt the drain of a %s child",
  async (restart) => {
    await begin([host(), { ...supervisor('g', [line('x')]), strategy: 'one_for_all' }]);
    await start('a', { ...ENDLESS, restart });
    const stopped = system.stop(to('g.a'));
    await until(() => numbersOf(system, 'g.a')?.counters.saved === 1);
    await system.tell(to('g.x'), { kind: 'fall' });
    await until(() => opened('g.x') === 2);
    expect([stateOf('g.a'), opened('g.a')]).toEqual(['running', 1]);
    await system.tell(to('g.a'), { kind: 'end' });
    await stopped;
    expect(system.seen.filter((e) => e.kind === 'restarted')).toMatchObject([{ path: 'g.x' }]);
  },
);

test('a restart that is under way passes over a child that has begun to drain', async () => {
  await begin([host(), { ...supervisor('g', [line('x')]), strategy: 'one_for_all' }]);
  await start('a', ENDLESS);
  await start('b');
  await hold('g.b', 'close', () => system.tell(to('g.x'), { kind: 'fall' }));
  const stopped = system.stop(to('g.a'));
  await until(() => numbersOf(system, 'g.a')?.counters.saved === 1);
  order('g.b', 'close', GO);
  await until(() => opened('g.b') === 2);
  expect([stateOf('g.a'), opened('g.a')]).toEqual(['running', 1]);
  await system.tell(to('g.a'), { kind: 'end' });
  await stopped;
});

test.each([
  ['the system', () => system.stop()],
  ['its group', () => system.stop(to('g'))],
])('an actor that wakes after its turn still drains when %s stops', async (_, stop) => {
  await begin([host()], PATIENT);
  const children = [
    { name: 'a', ...CHILD, ...STAYS_AWAKE, passivateMs: 100 },
    { name: 'b', ...CHILD, ...WAKES },
  ];
  expect(await system.start(gated, { name: 'g', children })).toMatchObject({ ok: true });
  await until(() => numbersOf(system, 'g.a')?.gauges.passive === 1);
  await hold('g.b', 'close', stop);
  await until(() => opened('g.a') === 2);
  await hold('g.a', 'close', () => order('g.b', 'close', GO));
  const { saved } = numbersOf(system, 'g.a')!.counters;
  order('g.a', 'close', GO);
  await stop();
  expect(saved).toBe(1);
});

test('an actor without a drain is still restarted while the rest of its group drains', async () => {
  await begin([host()]);
  const children = [
    { name: 'a', actor: CHILD.actor, module: CHILD.module },
    { name: 'b', ...CHILD, ...ENDLESS },
  ];
  expect(await system.start(gated, { name: 'g', children })).toMatchObject({ ok: true });
  const stopped = system.stop(to('g'));
  await until(() => numbersOf(system, 'g.b')?.counters.saved === 1);
  await system.kill('g.a');
  await until(() => opened('g.a') === 2);
  await system.tell(to('g.b'), { kind: 'end' });
  await stopped;
});
