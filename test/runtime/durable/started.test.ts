/** An actor that is started at run time may have a durable mailbox, too: it finds there what came before its own life. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { at, type ChildOptions, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { postOffice } from './post-office.ts';
import { reader } from './reader.ts';

const made = temporaryFolder('durable-started-');
afterAll(made.remove);
const moduleOf = (name: string): URL => new URL(`./${name}.ts`, import.meta.url);
const file = path.join(made.path, 'letters');
const letters = () => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []);

let system: System;
const begin = async () => {
  const customers = { name: 'diary', actor: 'post-office', module: moduleOf('post-office') };
  const children: ChildOptions[] = [
    { name: 'post-office', module: moduleOf('post-office') },
    { name: 'customers', intensity: { restarts: 100 }, children: [customers] },
  ];
  system = await startSystem({ dataDir: path.join(made.path, 'data'), children }, () => {});
};
beforeEach(begin);
afterEach(() => system.stop());

const line = { module: moduleOf('reader'), under: 'customers', durable: true };
const hire = async (name: string, reads: boolean) => {
  const started = await system.start(reader, { ...line, name, config: { file, reads } });
  if (!started.ok) throw new Error(started.reason);
  return started.value;
};
const post = async (to: typeof reader, ...numbers: readonly number[]) => {
  for (const n of numbers) {
    const answer = await system.ask(postOffice, { kind: 'post', to, n }, 60_000);
    expect(answer).toEqual({ ok: true, value: { error: '' } });
  }
};

test('what it has not read when the system ends is there when it is started again, and its crashes lose nothing', async () => {
  await post(await hire('ada', false), 1, 2, 3);
  await system.stop();
  expect(letters()).toEqual([]);
  await begin();
  const ada = await hire('ada', true);
  await until(() => letters().length === 3);
  await system.kill('customers.ada.ada');
  await post(ada, 4, 5);
  await until(() => letters().includes('5'));
  expect([...new Set(letters())]).toEqual(['1', '2', '3', '4', '5']);
});

test('it takes its mailbox along when it ends, and shares the thread of other mailboxes', async () => {
  const before = system.metrics().actors.map((actor) => actor.path);
  const [eve, bob] = [await hire('eve', false), await hire('bob', false)];
  const threads = system
    .metrics()
    .actors.filter((actor) => actor.path.includes('mailboxes'))
    .map(({ thread }) => thread);
  expect(threads).toHaveLength(2);
  expect(new Set(threads).size).toBe(1);
  await system.stop(eve);
  await post(bob, 1);
  await system.stop(bob);
  expect(system.metrics().actors.map((actor) => actor.path)).toEqual(before);
});

test('what it has confirmed before it is stopped does not come again, however slow its mailbox is', async () => {
  const own = path.join(made.path, 'confirmed');
  const read = () => (existsSync(own) ? readFileSync(own, 'utf8') : '');
  const start = async () => {
    const config = { file: own, reads: true };
    const started = await system.start(reader, { ...line, name: 'kim', config });
    if (!started.ok) throw new Error(started.reason);
    return started.value;
  };
  const kim = await start();
  await system.inside.suspend('customers.kim.kim');
  await post(kim, 1, 2, 3);
  await system.inside.suspend('customers.kim.mailboxes.kim');
  await system.inside.resume('customers.kim.kim');
  await until(() => read().includes('2'));
  await system.stop(kim);
  await post(await start(), 4);
  await until(() => read().includes('4'));
  expect(read()).toBe('1\n2\n3\n4\n');
});

test('others can share its thread by its name', async () => {
  await hire('ada', false);
  const given = { ...line, config: { file, reads: false }, thread: 'ada' };
  for (const [name, durable] of [
    ['eve', false],
    ['bob', true],
  ] as const) {
    expect(await system.start(reader, { ...given, name, durable })).toMatchObject({ ok: true });
  }
  const threads = new Map(system.metrics().actors.map(({ path, thread }) => [path, thread]));
  const ada = threads.get('customers.ada.ada');
  expect(ada).toBeDefined();
  expect(threads.get('customers.eve')).toBe(ada);
  expect(threads.get('customers.bob.bob')).toBe(ada);
});

test('a topic without brokers is refused by name', async () => {
  const config = { file, reads: true };
  const given = { ...line, name: 'ada', config, durable: { topic: 'letters' } };
  expect(await system.start(reader, given)).toMatchObject({
    error: 'failed',
    reason: 'customers.ada.ada: the topic letters needs brokers; name them in the option kafka',
  });
});

test('it can be stopped by its own path, which a listing gives', async () => {
  await hire('ada', false);
  await system.stop(at(reader, '.customers.ada.ada'));
  expect(system.metrics().actors.filter(({ path }) => path.includes('ada'))).toEqual([]);
});
