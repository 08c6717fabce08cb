/** A durable mailbox whose topic cannot be reached. */
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type RuntimeEvent, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { run, scriptedLine } from '../scripts.ts';

const made = temporaryFolder('broker-away-');
afterAll(made.remove);

test('a stop gives up what no broker has taken without waiting for its deadline, and shows no message of the mailbox as dead', async () => {
  const seen: RuntimeEvent[] = [];
  const children = [
    scriptedLine('host'),
    scriptedLine('shop', { thread: '.host', durable: { topic: 'orders' } }),
  ];
  const kafka = { brokers: [`127.0.0.1:${await freePort()}`] };
  const options = { dataDir: path.join(made.path, 'data'), spares: 0, kafka, children };
  const system = await startSystem(options, (event) => void seen.push(event));
  await run(system, 'host', ({ fx, to }) => {
    fx.deliver(to('shop'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  });
  const keeper = () => system.metrics().actors.find((one) => one.path === 'mailboxes.shop')!;
  await until(() => keeper().messages > 0);
  await system.stop();
  expect(seen.filter(({ kind }) => kind === 'dead')).toEqual([]);
  const said = seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
  expect(said).toContain('closing with records that no broker has confirmed');
});
