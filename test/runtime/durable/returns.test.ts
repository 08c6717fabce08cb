/** The durable mailbox of a transient actor that ends, and that a restart of its group brings back. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { counted, numbersOf, run, scriptedLine, to, who } from '../scripts.ts';

const thread = '.mailboxes.group-shop';
const pool = { size: 2, threads: 1, route: 'consistent-hash', by: 'key' } as const;

const MEMBERS = ['group.shop.shop-1', 'group.shop.shop-2'] as const;

/** Starts the system, and ends the actor at this path. */
const startWithout = async (
  path: string,
  more: object,
  before?: (system: System) => Promise<unknown>,
) => {
  const folder = temporaryFolder('durable-returns-');
  const shop = scriptedLine('shop', { durable: true, restart: 'transient', ...more } as const);
  const members = [shop, scriptedLine('crasher', { thread })];
  const group = { name: 'group', strategy: 'one_for_all', children: members } as const;
  const children = [scriptedLine('host', { thread }), group];
  const system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  onTestFinished(async () => {
    await system.stop();
    folder.remove();
  });
  await before?.(system);
  await run(system, path, ({ fx }) => fx.stop('normal'));
  await until(async () => (await who(system, path)) === 'no-such-actor');
  return system;
};

const post = async (system: System): Promise<void> => {
  await run(system, 'host', ({ fx, to }) => {
    for (let n = 1; n <= 300; n++)
      fx.deliver(to('group.shop'), { kind: 'job', key: `${n}`, n }, n, { kind: 'kept' });
  });
  await counted(system, 'host', 'kept', 300);
};

const restartGroup = (system: System): Promise<boolean> =>
  run(system, 'group.crasher', () => {
    throw new Error('told to fall');
  });

const expectAllHandled = async (
  system: System,
  paths: readonly string[],
  count = 300,
): Promise<void> => {
  await until(async () => (await who(system, paths[0]!)) === paths[0]);
  expect(await system.whenIdle(PATIENCE_MS)).toMatchObject({ ok: true });
  const handled = paths.map((path) => numbersOf(system, path)!.counters.job ?? 0);
  expect(handled.reduce((a, b) => a + b)).toBe(count);
  expect(numbersOf(system, 'mailboxes.group-shop')!.gauges.kept_messages).toBe(0);
};

test.each([
  ['an actor', { thread }, ['group.shop']],
  ['a member of a pool', { pool }, MEMBERS],
] as const)('%s gets the letters that it has missed, each once', async (_, more, paths) => {
  const system = await startWithout(paths[0], more);
  await post(system);
  expect(await system.whenIdle(PATIENCE_MS)).toMatchObject({ ok: true });
  await restartGroup(system);
  await expectAllHandled(system, paths);
});

test('a member that holds unconfirmed letters does not hold up the rest of its pool', async () => {
  const module = new URL('./hoarder.ts', import.meta.url);
  const system = await startWithout(MEMBERS[0], { pool, module });
  await post(system);
  await until(() => system.deadLetters().total > 100);
  await restartGroup(system);
  await counted(system, MEMBERS[0], 'job', 100);
  await run(system, MEMBERS[1], ({ fx, state }) => {
    state.stashes = false;
    fx.unstash();
  });
  await expectAllHandled(system, MEMBERS);
});

test('letters that arrive while the receiver is starting again are not tried in a loop', async () => {
  const module = new URL('./latecomer.ts', import.meta.url);
  // A first letter gives the keeper a route, in which it notes the receiver's end.
  const system = await startWithout('group.shop', { thread, module }, async (early) => {
    await early.deliver(to('group.shop'), { kind: 'job', key: '', n: 0 });
    await counted(early, 'group.shop', 'job', 1);
    // Only a second restart is delayed, which lets the keeper see the group's end before its start.
    await restartGroup(early);
    await until(async () => (await who(early, 'group.crasher')) === 'group.crasher');
  });
  const channel = new BroadcastChannel('latecomer');
  onTestFinished(() => channel.close());
  await Promise.all([once(channel, 'message'), restartGroup(system)]);
  await post(system);
  for (let turn = 0; turn < 50; turn++) await who(system, 'host');
  channel.postMessage('go on');
  await expectAllHandled(system, ['group.shop'], 301);
  expect(system.deadLetters().total).toBeLessThan(600);
});
