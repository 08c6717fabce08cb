/** The durable mailbox of a transient actor that ends, and that a restart of its group brings back. */
import { expect, onTestFinished, test } from 'vitest';
import { startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { counted, numbersOf, run, scriptedLine, who } from '../scripts.ts';

const thread = '.mailboxes.group-shop';
const pool = { size: 2, threads: 1, route: 'consistent-hash', by: 'key' } as const;

test.each([
  ['an actor', { thread }, ['group.shop']],
  ['a member of a pool', { pool }, ['group.shop.shop-1', 'group.shop.shop-2']],
] as const)('%s gets the letters that it has missed, each once', async (_, more, paths) => {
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
  await run(system, paths[0], ({ fx }) => fx.stop('normal'));
  await until(async () => (await who(system, paths[0])) === 'no-such-actor');
  await run(system, 'host', ({ fx, to }) => {
    for (let n = 1; n <= 300; n++)
      fx.deliver(to('group.shop'), { kind: 'job', key: `${n}`, n }, n, { kind: 'kept' });
  });
  await counted(system, 'host', 'kept', 300);
  expect(await system.whenIdle(PATIENCE_MS)).toMatchObject({ ok: true });
  await run(system, 'group.crasher', () => {
    throw new Error('told to fall');
  });
  await until(async () => (await who(system, paths[0])) === paths[0]);
  expect(await system.whenIdle(PATIENCE_MS)).toMatchObject({ ok: true });
  const handled = paths.map((path) => numbersOf(system, path)!.counters.job ?? 0);
  expect(handled.reduce((a, b) => a + b)).toBe(300);
  expect(numbersOf(system, 'mailboxes.group-shop')!.gauges.kept_messages).toBe(0);
});
