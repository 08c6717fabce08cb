/** An actor whose end was reported as permanent, and that a restart of its group brings back. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Line } from '#runtime/remote/line.ts';
import { endedItem } from '#runtime/remote/terminations.ts';
import { PROGRAM, plainItem } from '#runtime/remote/wire.ts';
import { until } from '#test/kit/actors/system.ts';
import {
  ask,
  bulk,
  flood,
  NEVER_MS,
  nodeOf,
  openPair,
  outcome,
  run,
  suspend,
} from './fake-pair.ts';
import { to } from './obedient.ts';

const job = { kind: 'job', ...bulk(0) };
const deliver = (n: number): Promise<string> =>
  outcome('ann', (fx, resume) => fx.deliver(to('bob'), job, n, resume));
const untilBobIs = (life: string): Promise<unknown> =>
  until(() => nodeOf('ann').register.life(nodeOf('ann').indexOf('bob')) === life);
const endBob = (): Promise<unknown> =>
  nodeOf('bob')
    .end('bob')
    .then(() => untilBobIs('gone'));
const reviveBob = (): Promise<unknown> =>
  nodeOf('bob')
    .revive('bob')
    .then(() => untilBobIs('up'));

test('it is reached and heard again after each return', async () => {
  const { notes, errors } = await openPair();
  for (const round of [1, 2]) {
    expect(await ask('ann', 'bob')).toBe('ok');
    await endBob();
    expect(await ask('ann', 'bob')).toBe('no-such-actor');
    await reviveBob();
    await flood('bob', 'ann', 1, 0);
    await until(() => notes.ann!.length === round);
  }
  expect(errors).toEqual([]);
});

test('deliveries that were open at its end hold up no later ones, and can be sent again', async () => {
  const { jobs, errors } = await openPair();
  suspend('amy');
  await run('bob', (fx) => fx.deliver(to('amy'), job, 1, { kind: 'unheard' }));
  suspend('bob');
  const missed = outcome('ann', (fx, resume) => fx.deliver(to('bob'), job, 7, resume));
  await ask('ann', 'ben');
  await endBob();
  expect(await missed).toBe('no-such-actor');
  suspend('amy', false);
  await reviveBob();
  expect(await outcome('bob', (fx, resume) => fx.deliver(to('amy'), job, 2, resume))).toBe('ok');
  await nodeOf('ann').end('ann');
  await nodeOf('ann').revive('ann');
  expect(await outcome('ann', (fx, resume) => fx.deliver(to('bob'), job, 7, resume))).toBe('ok');
  expect([jobs.toSorted(), errors]).toEqual([[1, 2, 7], []]);
});

test('a failed delivery stays overtaken by one that was handled, but was reported as failed', async () => {
  const { jobs } = await openPair();
  await endBob();
  expect(await deliver(1)).toBe('no-such-actor');
  await reviveBob();
  suspend('bob');
  const left = deliver(2);
  await ask('ann', 'ben');
  await endBob();
  expect(await left).toBe('no-such-actor');
  await reviveBob();
  await until(() => jobs.includes(2));
  await nodeOf('ann').end('ann');
  await nodeOf('ann').revive('ann');
  expect([await deliver(1), await deliver(2), jobs]).toEqual(['poison', 'ok', [2]]);
});

test('it may return while its last messages still wait for room', async () => {
  const { notes, errors } = await openPair();
  suspend('ann');
  await flood('bob', 'ann', 400, 0);
  await ask('bob', 'ben');
  await nodeOf('bob').end('bob');
  await ask('amy', 'ben');
  await nodeOf('bob').revive('bob');
  await flood('bob', 'ann', 1, 0);
  await ask('amy', 'ben');
  suspend('ann', false);
  await until(() => notes.ann!.length === 401);
  expect([await ask('ann', 'bob'), errors]).toEqual(['ok', []]);
});

test('both nodes still agree on its credit', async () => {
  const { errors } = await openPair();
  for (let round = 0; round < 3; round++) {
    suspend('bob');
    await flood('ann', 'bob', 400, 4000);
    await until(() => nodeOf('bob').isBlocked('ann'));
    await endBob();
    await ask('ann', 'ben');
    await reviveBob();
  }
  expect([await ask('ann', 'bob'), errors]).toEqual(['ok', []]);
});

test('deliveries that cross the end of an actor whose node is stopping wait for that node', async () => {
  const { network, begin, meet } = await openPair();
  nodeOf('bob').register.leave(nodeOf('bob').indexOf('bob'));
  suspend('bob');
  const first = deliver(1);
  await ask('ann', 'ben');
  // Suspended stand-ins make the second one arrive after the first has failed, and together with the repeats of both.
  const away = nodeOf('bob');
  const home = nodeOf('ann');
  home.suspend(home.indexOf('bob'), true);
  const second = deliver(2);
  away.suspend(away.indexOf('nodes.home'), true);
  await away.end('bob');
  await ask('ann', 'ben');
  away.suspend(away.indexOf('ann'), true);
  home.suspend(home.indexOf('bob'), false);
  await ask('amy', 'ben');
  away.suspend(away.indexOf('nodes.home'), false);
  await until(() => home.register.incarnation(home.indexOf('bob')) === 1);
  await ask('amy', 'ben');
  away.suspend(away.indexOf('ann'), false);
  await ask('ann', 'ben');
  away.kill();
  await Promise.all([network.cut('home', 'away'), network.cut('away', 'home')]);
  await begin('away');
  await meet();
  expect([await first, await second]).toEqual(['ok', 'ok']);
});

test('a request that crosses the report of a restart is cancelled when it fails', async () => {
  const { kinds } = await openPair();
  const away = nodeOf('bob');
  away.suspend(away.indexOf('nodes.home'), true); // This delays the report.
  await away.end('bob');
  await away.revive('bob');
  suspend('bob');
  const crossing = outcome('ann', (fx, resume) =>
    fx.ask(to('bob'), { kind: 'weigh', ...bulk(0) }, resume, NEVER_MS),
  );
  await ask('ann', 'ben');
  away.suspend(away.indexOf('nodes.home'), false);
  expect(await crossing).toBe('target-restarted');
  await ask('ann', 'ben');
  suspend('bob', false);
  expect(await ask('ann', 'bob')).toBe('ok');
  expect(kinds).not.toContain('weigh');
});

test.each([
  ['has reached it before', true],
  ['has no lane to it yet', false],
])('an overtaken delivery fails in a later session if its sender %s', async (_, hasLane) => {
  const { network, meet, jobs, errors } = await openPair();
  const away = nodeOf('bob');
  if (hasLane) await ask('ann', 'bob');
  away.suspend(away.indexOf('nodes.home'), true); // The end is never reported.
  await away.end('bob');
  const missed = deliver(1);
  await ask('ann', 'ben');
  await ask('ann', 'ben');
  await away.revive('bob');
  const later = deliver(2);
  await until(() => jobs.length === 1);
  await Promise.all([network.cut('home', 'away'), network.cut('away', 'home')]);
  await meet();
  expect([await missed, await later, await deliver(3)]).toEqual(['poison', 'ok', 'ok']);
  expect([jobs, errors]).toEqual([[2, 3], []]);
});

/** Also returns the line on which the node of bob sends, so that a test can add items. */
const openWithLine = async () => {
  const greet = vi.spyOn(Line.prototype, 'greet');
  onTestFinished(() => greet.mockRestore());
  const pair = await openPair();
  return { ...pair, line: (greet.mock.contexts as Line[]).find(({ name }) => name === 'home')! };
};

test('the report of a return without an end changes nothing', async () => {
  const { line, errors } = await openWithLine();
  for (const from of [nodeOf('bob').indexOf('bob'), nodeOf('bob').indexOf('ann'), PROGRAM, 999])
    line.send(plainItem('returned', from));
  expect([await ask('ann', 'bob'), errors]).toEqual(['ok', []]);
});

test('a report of the end of a program is ignored, also when the session ends', async () => {
  const { line, network, meet, errors } = await openWithLine();
  const home = nodeOf('ann');
  const program = home.indexOf('nodes.away');
  home.suspend(program, true); // Its stand-in outlives the session while the report is queued.
  line.send(endedItem(PROGRAM, 'normal', true));
  await ask('ann', 'bob');
  await Promise.all([network.cut('home', 'away'), network.cut('away', 'home')]);
  if (home.register.life(program) === 'up') home.suspend(program, false);
  await until(() => home.register.life(program) !== 'up');
  await meet();
  line.send(endedItem(PROGRAM, 'normal', true));
  await ask('ann', 'bob');
  await nodeOf('amy').end('amy'); // The stand-in of the program reports this.
  await until(() => nodeOf('bob').register.life(nodeOf('bob').indexOf('amy')) === 'gone');
  expect([home.register.life(program), errors]).toEqual(['up', []]);
});
