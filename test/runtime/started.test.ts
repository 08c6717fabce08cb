/** Actors that are started and stopped while the system runs, by other actors and by the program. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Address, at, type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { clerk } from './fixtures/clerk.ts';
import { office } from './fixtures/office.ts';

let dataDir: string;
let system: System;
let seen: RuntimeEvent[];

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'started-'));
  seen = [];
  const children = [
    { name: 'office', module: fixture('office') },
    { name: 'diary', module: fixture('diary') },
    { name: 'desk', children: [{ name: 'head', actor: 'diary', module: fixture('diary') }] },
  ];
  system = await startSystem({ dataDir, children }, (event) => void seen.push(event));
});
afterEach(async () => {
  await system.stop();
  rmSync(dataDir, { recursive: true, force: true });
});

type Clerk = Address<typeof clerk.declaration>;
const module = fixture('clerk');
const said = () => seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
const paths = () => system.metrics().actors.map((actor) => actor.path);

const hire = async (customer: string, given: { under?: string; thread?: string } = {}) => {
  const { under = 'desk', thread = 'head' } = given;
  const asked = await system.ask(office, { kind: 'hire', customer, under, thread }, 60_000);
  if (!asked.ok) throw new Error(asked.error);
  return asked.value;
};
const served = async (who: Clerk, n: number) => {
  const answer = await system.ask(who, { kind: 'serve', n }, 60_000);
  return answer.ok ? `${answer.value.customer} ${answer.value.n}` : answer.error;
};

test('an actor starts others, writes to them, and passes their addresses on', async () => {
  const [ada, bob] = await Promise.all([hire('ada'), hire('bob', { thread: 'own' })]);
  expect(ada.clerk).toMatchObject({ name: 'clerk', branch: '.desk.ada' });
  expect(await served(ada.clerk!, 2)).toBe('ada 2');
  expect(await served(bob.clerk!, 3)).toBe('bob 3');
  await until(() => system.facts().diary?.entries === 'ada,bob');
  await until(() => system.facts()['desk.ada']?.written === 'true');
  const desk = system.tree().children!.find(({ name }) => name === 'desk')!;
  expect(desk.children!.map(({ name, state }) => `${name} ${state}`).sort()).toEqual([
    'ada running',
    'bob running',
    'head running',
  ]);
  const threads = desk.children!.map(({ thread }) => thread);
  expect(new Set(threads).size).toBe(2);
  expect(system.deadLetters().total).toBe(0);
});

test('its group restarts it, its starter hears of its end, and its name is free again', async () => {
  const { clerk: first } = await hire('ada');
  await served(first!, 1);
  await system.tell(first!, { kind: 'fall' });
  await until(() => said().includes('.desk.ada crash'));
  await until(async () => (await served(first!, 5)) === 'ada 5');
  await system.tell(first!, { kind: 'leave' });
  await until(() => !paths().includes('desk.ada'));
  expect(await served(first!, 1)).toBe('no-such-actor');
  const { clerk: second } = await hire('ada');
  expect(await served(second!, 7)).toBe('ada 7');
});

test('it is stopped in order, by an actor or by the program, and stays away', async () => {
  const { clerk: ada } = await hire('ada');
  const { clerk: bob } = await hire('bob', { thread: 'own' });
  await system.tell(office, { kind: 'dismiss', who: { clerk: ada! } });
  await system.stop(bob!);
  expect(paths()).not.toContain('desk.bob');
  await until(() => !paths().includes('desk.ada'));
  await until(() => said().includes('.desk.ada shutdown') && said().includes('.desk.bob shutdown'));
  expect(said()).toEqual(expect.arrayContaining(['ada served', 'bob served']));
  await system.stop(bob!); // Stopping it a second time does nothing.
  await expect(system.stop(at(office, '.office'))).rejects.toThrow('was not started at run time');
});

test('what cannot be started is a value that says why, and leaves nothing behind', async () => {
  const before = paths();
  const start = (line: Parameters<System['start']>[1]) => system.start(clerk, line);
  const config = { customer: 'ada' };
  expect(await start({ name: 'office', module, config })).toMatchObject({ error: 'name-taken' });
  expect(await start({ name: 'a', module, config, under: 'attic' })).toMatchObject({
    ok: false,
    error: 'no-such-group',
    reason: 'attic is no group',
  });
  expect(await start({ name: 'a', module, config, at: 'moon' })).toMatchObject({
    error: 'failed',
    reason: 'a: it runs on the node that starts it, so leave out `at`',
  });
  expect(await start({ name: 'a', module })).toMatchObject({
    error: 'failed',
    reason: expect.stringContaining('a.config: '),
  });
  const nobody = { name: 'a', module, config: { customer: 'nobody' }, thread: 'diary' };
  expect(await start(nobody)).toMatchObject({
    error: 'failed',
    reason: 'there is no such customer',
  });
  expect(paths()).toEqual(before);
  const restarts = system.metrics().actors.map(({ restarts: n }) => n);
  expect(restarts).toEqual(before.map(() => 0));
  expect((await start({ name: 'a', module, config })).ok).toBe(true);
});

test('a group and a pool can be started, too, and end as a whole', async () => {
  const config = { customer: 'many' };
  const pool = { size: 3, threads: 1 };
  const started = await system.start(clerk, { name: 'many', module, config, pool });
  if (!started.ok) throw new Error(started.reason);
  const answers = await Promise.all([1, 1, 1].map((n) => served(started.value, n)));
  expect(answers).toEqual(['many 1', 'many 1', 'many 1']);
  const inner = { name: 'inner', actor: 'clerk', module, config };
  const group = await system.start(clerk, { name: 'branch', children: [inner] });
  expect(group.ok && (await served(group.value, 1))).toBe('many 1');
  await system.stop(started.value);
  if (group.ok) await system.stop(group.value);
  expect(paths()).toEqual(['office', 'diary', 'desk.head']);
});

test('who comes later gets the place of one who has ended, and none of its messages', async () => {
  const thread = 'diary';
  const start = async (name: string) => {
    const started = await system.start(clerk, { name, module, thread, config: { customer: name } });
    if (!started.ok) throw new Error(started.reason);
    return started.value;
  };
  for (let n = 0; n < 5; n++) {
    const [ada, bob] = await Promise.all([start('ada'), start(`bob${n}`)]);
    expect([await served(ada, 1), await served(bob, 1)]).toEqual(['ada 1', `bob${n} 1`]);
    await Promise.all([system.stop(ada), system.stop(bob)]);
    expect(await served(bob, 1)).toBe('no-such-actor');
  }
});

test('the child of a pool’s member joins the group around the pool', async () => {
  await system.start(office, {
    name: 'crew',
    under: 'desk',
    module: fixture('office'),
    pool: { size: 1 },
  });
  const hired = await system.ask(
    at(office, '.desk.crew'),
    { kind: 'hire', customer: 'ada', thread: 'head' },
    60_000,
  );
  expect(hired).toMatchObject({ value: { error: '', clerk: { branch: '.desk.ada' } } });
});
