/** A transient actor that has stopped itself runs again when its group is restarted. */
import { expect, onTestFinished, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Script, scripted } from './fixtures/scripted.ts';
import { counted, numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const POOL = { size: 2, threads: 1, route: 'consistent-hash', by: 'key' } as const;

const sendAll: Script = ({ fx, to }) => {
  const receiver = to('group.quitter');
  fx.deliver(receiver, { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  fx.ask(receiver, { kind: 'who', key: '' }, { kind: 'done' }, Number.POSITIVE_INFINITY);
};

/** Starts `host`, and a group that is restarted whenever its `crasher` fails. */
const startWith = async (quitter: object = { thread: '.host' }): Promise<System> => {
  const folder = temporaryFolder('revived-');
  const members = [
    scriptedLine('quitter', { ...quitter, restart: 'transient' } as const),
    scriptedLine('crasher', { thread: '.host' }),
  ];
  const group = { name: 'group', intensity: { restarts: 0 }, children: members };
  const children = [scriptedLine('host'), group];
  const system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  onTestFinished(async () => {
    await system.stop();
    folder.remove();
  });
  return system;
};

const crash = (system: System, path: string): Promise<boolean> =>
  run(system, path, () => {
    throw new Error('told to fall');
  });

const end = async (system: System, path: string): Promise<void> => {
  await run(system, path, ({ fx }) => fx.stop('normal'));
  await until(async () => (await who(system, path)) === 'no-such-actor');
};

const revive = async (system: System, path: string): Promise<void> => {
  await crash(system, 'group.crasher');
  await until(async () => (await who(system, path)) === path);
};

/** Restarts `host`, so that it may use its numbers again. */
const restartHost = async (system: System): Promise<void> => {
  await system.inside.restart('host');
  await until(async () => (await who(system, 'host')) === 'host');
};

/** Delivers job `n` from `host`, and returns the outcome as the end of its counter's name. */
const deliver = async (
  system: System,
  n: number,
  key = '',
  path = 'group.quitter',
): Promise<string> => {
  const outcomes = () =>
    Object.entries(numbersOf(system, 'host')!.counters).filter(([name]) => name.startsWith('done'));
  const before = new Map(outcomes());
  const job = JSON.stringify({ kind: 'job', key, n });
  const code = `({ fx, to }) => fx.deliver(to('${path}'), ${job}, ${n}, { kind: 'done' })`;
  await system.tell(to('host'), { kind: 'run', key: '', code });
  const [name] = await until(() => outcomes().find(([one, count]) => count !== before.get(one)));
  return name.slice('done_'.length) || 'ok';
};

test('an actor that runs again is reached by a sender that first tried while it had ended', async () => {
  const system = await startWith();
  const isRunning = (): boolean => system.tree().children![1]!.children![0]!.state === 'running';
  await run(system, 'group.crasher', ({ fx, to }) =>
    fx.watch(to('group.quitter'), { kind: 'end' }),
  );
  await run(system, 'group.quitter', ({ fx }) => fx.stop('normal'));
  await counted(system, 'group.crasher', 'end_normal', 1);
  await run(system, 'host', sendAll);
  await counted(system, 'host', 'done_no_such_actor', 2);
  await crash(system, 'group.crasher');
  await until(isRunning);
  await run(system, 'host', sendAll);
  const outcomes = () => numbersOf(system, 'host')!.counters;
  await until(() => (outcomes().done ?? 0) + outcomes().done_no_such_actor! === 4);
  expect(outcomes().done).toBe(2);
});

test('a delivery that has failed does not pass for handled once a later one is acknowledged', async () => {
  const system = await startWith();
  expect(await deliver(system, 1)).toBe('ok');
  await end(system, 'group.quitter');
  expect(await deliver(system, 2)).toBe('no_such_actor');
  expect(await deliver(system, 3)).toBe('no_such_actor');
  await revive(system, 'group.quitter');
  expect(await deliver(system, 3)).toBe('ok');
  expect(await deliver(system, 4)).toBe('ok');
  await restartHost(system);
  const repeated = [];
  for (const n of [1, 2, 3, 4]) repeated.push(await deliver(system, n));
  expect(repeated).toEqual(['ok', 'poison', 'ok', 'ok']);
  expect(numbersOf(system, 'group.quitter')!.counters.job).toBe(3);
});

test('neither does one that an ended actor got first of all', async () => {
  const system = await startWith();
  await end(system, 'group.quitter');
  expect(await deliver(system, 1)).toBe('no_such_actor');
  await revive(system, 'group.quitter');
  expect(await deliver(system, 2)).toBe('ok');
  await restartHost(system);
  expect(await deliver(system, 1)).toBe('poison');
});

const stash = (system: System, path: string): Promise<boolean> =>
  run(system, path, ({ state }) => {
    state.stashes = true;
  });

/**
 * Ends a member of the pool while it has job `n` in its stash, and returns the outcome. The stop comes from another sender, so it could
 * overtake the job, which the member would then handle when it returns.
 */
const failInStash = async (system: System, member: string, n: number): Promise<string> => {
  await stash(system, member);
  await who(system, member);
  const outcome = deliver(system, n, 'a');
  await until(() => numbersOf(system, member)!.gauges.stashed === 1);
  await end(system, member);
  return outcome;
};

test('a failed delivery that another member of a pool has handled stays handled', async () => {
  const system = await startWith({ pool: POOL });
  const member = await who(system, 'group.quitter', 'a');
  expect(await failInStash(system, member, 1)).toBe('no_such_actor');
  expect(await deliver(system, 1, 'a')).toBe('ok');
  await revive(system, member);
  expect(await deliver(system, 2, 'a')).toBe('ok');
  await restartHost(system);
  expect(await deliver(system, 1, 'a')).toBe('ok');
});

test.each([
  ['an actor', { thread: '.host' }],
  ['a pool', { pool: POOL }],
  ['a durable actor', { thread: '.host', durable: true }],
])('a delivery to %s that was not started yet does not pass for handled', async (_, more) => {
  const system = await startWith();
  const send = (n: number) => deliver(system, n, 'a', 'late');
  expect([await send(1), await send(2)]).toEqual(['no_such_actor', 'no_such_actor']);
  const { actor: _name, ...child } = scriptedLine('late', more);
  expect((await system.start(scripted, child)).ok).toBe(true);
  expect([await send(2), await send(3)]).toEqual(['ok', 'ok']);
  await restartHost(system);
  expect([await send(1), await send(2), await send(3)]).toEqual(['poison', 'ok', 'ok']);
});

test.each([
  ['late', 'late.late-1'],
  ['late.late-1', 'late'],
])('nor does one to %s, if that actor is then reached as %s', async (missed, reached) => {
  const system = await startWith();
  expect(await deliver(system, 1, 'a', missed)).toBe('no_such_actor');
  const { actor: _name, ...child } = scriptedLine('late', { pool: { ...POOL, size: 1 } });
  expect((await system.start(scripted, child)).ok).toBe(true);
  expect(await deliver(system, 2, 'a', reached)).toBe('ok');
  await restartHost(system);
  expect(await deliver(system, 1, 'a', missed)).toBe('poison');
});

test('neither does one to a pool whose members had all ended', async () => {
  const system = await startWith({ pool: POOL });
  const member = await who(system, 'group.quitter', 'a');
  await end(system, member);
  await end(system, await who(system, 'group.quitter', 'a'));
  expect(await deliver(system, 1, 'a')).toBe('no_such_actor');
  await revive(system, member);
  expect(await deliver(system, 2, 'a')).toBe('ok');
  await restartHost(system);
  expect(await deliver(system, 1, 'a')).toBe('poison');
});

test('a failure is remembered although the sender restarts before it delivers again', async () => {
  const system = await startWith();
  expect(await deliver(system, 1)).toBe('ok');
  await end(system, 'group.quitter');
  expect(await deliver(system, 2)).toBe('no_such_actor');
  await restartHost(system);
  expect(await deliver(system, 1)).toBe('no_such_actor');
  await revive(system, 'group.quitter');
  expect(await deliver(system, 3)).toBe('ok');
  await restartHost(system);
  expect([await deliver(system, 1), await deliver(system, 2)]).toEqual(['ok', 'poison']);
});

const sendTooMany: Script = ({ fx, to }) => {
  for (let n = 10; n <= 30_000; n += 10)
    fx.deliver(to('group.quitter'), { kind: 'job', key: 'a', n }, n, { kind: 'done' });
};

test.each([
  ['an actor', { thread: '.host' }],
  ['a pool', { pool: POOL }],
  ['a durable actor', { thread: '.host', durable: true }],
])('deliveries that were too many for %s do not pass for handled', async (_, more) => {
  const system = await startWith(more);
  await run(system, 'host', sendTooMany);
  await counted(system, 'host', 'done', 1_024);
  await counted(system, 'host', 'done_too_many', 1_976);
  for (const n of [20_000, 30_010]) expect(await deliver(system, n, 'a')).toBe('ok');
  await restartHost(system);
  const repeated = [];
  for (const n of [10_240, 10_250, 20_000, 30_000, 30_010])
    repeated.push(await deliver(system, n, 'a'));
  expect(repeated).toEqual(['ok', 'poison', 'ok', 'poison', 'ok']);
});

test('a failed delivery stays failed while the one that has overtaken it is still open', async () => {
  const system = await startWith();
  await end(system, 'group.quitter');
  expect(await deliver(system, 1)).toBe('no_such_actor');
  await revive(system, 'group.quitter');
  await stash(system, 'group.quitter');
  await who(system, 'group.quitter');
  await run(system, 'host', ({ fx, to }) =>
    fx.deliver(to('group.quitter'), { kind: 'job', key: '', n: 2 }, 2, { kind: 'lost' }),
  );
  await who(system, 'host');
  await restartHost(system);
  const repeated = deliver(system, 1);
  await who(system, 'host');
  await run(system, 'group.quitter', ({ fx, state }) => {
    state.stashes = false;
    fx.unstash();
  });
  expect(await repeated).toBe('poison');
});

const endWithLaneFull: Script = ({ fx, to }) => {
  fx.tell(to('group.quitter'), { kind: 'run', key: '', code: "({ fx }) => fx.stop('normal')" });
  for (const n of [1, 2])
    fx.deliver(to('group.quitter'), { kind: 'job', key: '', n }, n, { kind: 'done' });
};

test('failed deliveries that a returned actor has found in its mailbox count as handled', async () => {
  const system = await startWith();
  await run(system, 'host', endWithLaneFull);
  await counted(system, 'host', 'done_no_such_actor', 2);
  expect(await deliver(system, 3)).toBe('no_such_actor');
  await revive(system, 'group.quitter');
  await counted(system, 'group.quitter', 'job', 2);
  expect(await deliver(system, 4)).toBe('ok');
  await restartHost(system);
  const repeated = [];
  for (const n of [1, 2, 3, 4]) repeated.push(await deliver(system, n));
  expect(repeated).toEqual(['ok', 'ok', 'poison', 'ok']);
});

test('two ends of a member do not fail what another has handled between them', async () => {
  const system = await startWith({ pool: POOL });
  const member = await who(system, 'group.quitter', 'a');
  for (const n of [1, 3]) {
    expect(await failInStash(system, member, n)).toBe('no_such_actor');
    expect(await deliver(system, n + 1, 'a')).toBe('ok');
    await revive(system, member);
  }
  expect(await deliver(system, 5, 'a')).toBe('ok');
  await restartHost(system);
  const repeated = [];
  for (const n of [1, 2, 3]) repeated.push(await deliver(system, n, 'a'));
  expect(repeated).toEqual(['poison', 'ok', 'poison']);
});
