/** The durable mailbox of a pool of which one member ends for good. */
import { afterAll, expect, test } from 'vitest';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { counted, numbersOf, run, scriptedLine } from '../scripts.ts';

const folder = temporaryFolder('durable-pools-');
afterAll(folder.remove);
const seen: RuntimeEvent[] = [];

const begin = (): Promise<System> => {
  const pool = { size: 2, threads: 1, route: 'consistent-hash', by: 'key' } as const;
  const children = [
    scriptedLine('shop', { durable: true, restart: 'transient', pool } as const),
    scriptedLine('sender', { thread: '.mailboxes.shop' }),
  ];
  return startSystem(
    { dataDir: folder.path, spares: 0, children },
    (event) => void seen.push(event),
  );
};
const kept = (system: System) => numbersOf(system, 'mailboxes.shop')!.gauges.kept_messages;

test('the others go on, and its letters wait for the next start; no second system opens the mailbox', async () => {
  const first = await begin();
  await first.inside.suspend('shop.shop-1');
  await run(first, 'sender', ({ fx, to }) => {
    for (let n = 1; n <= 700; n++)
      fx.deliver(to('shop'), { kind: 'job', key: `${n}`, n }, n, { kind: 'kept' });
  });
  await counted(first, 'sender', 'kept', 700);
  await run(first, 'shop.shop-1', ({ fx }) => fx.stop('normal'));
  await first.inside.resume('shop.shop-1');
  const handled = () => numbersOf(first, 'shop.shop-2')!.counters.job ?? 0;
  await until(() => handled() > 300 && handled() + kept(first)! === 700);
  await first.inside.restart('mailboxes.shop');
  await expect(begin()).rejects.toThrow('another system has the mailbox');
  await run(first, 'sender', ({ fx, to }) => {
    fx.deliver(to('shop.shop-2'), { kind: 'job', key: '', n: 701 }, 701, { kind: 'kept' });
  });
  await until(() =>
    seen.some((one) => one.kind === 'crash' && /by its own address/.test(one.crash.error)),
  );
  const before = handled();
  await first.stop();

  const second = await begin();
  expect(await counted(second, 'shop.shop-1', 'job', 700 - before)).toBe(700 - before);
  await second.stop();
});
