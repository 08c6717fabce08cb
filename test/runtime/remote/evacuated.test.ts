import { expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { turns } from './fake-network.ts';
import { ask, bulk, flood, NEVER_MS, nodeOf, openPair, run, suspend } from './fake-pair.ts';
import { to } from './obedient.ts';

/** Makes the stand-in of bob wait for a slab until amy is resumed. */
const starvedPair = async () => {
  const pair = await openPair({ slabs: 8 });
  await Promise.all([ask('bob', 'amy'), ask('ann', 'bob')]);
  suspend('amy');
  await flood('bob', 'amy', 12, 60_000);
  await until(() => nodeOf('amy').isBlocked('bob'));
  return pair;
};

test('the last tells of an actor arrive before its end, although its node has run out of slabs', async () => {
  const { notes } = await starvedPair();
  const [home, away] = [nodeOf('ann'), nodeOf('bob')];
  await flood('ann', 'bob', 3, 0);
  await ask('ann', 'ben');
  await home.remove('ann');
  await run('ben', (fx) => fx.tell(to('ann'), { kind: 'run' })); // This wakes the thread, which then sees the end.
  await turns(100);
  suspend('amy', false);
  await until(() => away.register.life(away.indexOf('ann')) === 'gone');
  await ask('amy', 'bob');
  expect(notes.bob).toEqual([0, 1, 2]);
});

test('a question that is given up while it waits for credit is not handled', async () => {
  const { notes, kinds } = await starvedPair();
  suspend('bob');
  await flood('ann', 'bob', 1_000, 3_000);
  await run('ann', (fx) =>
    fx.ask(to('bob'), { kind: 'weigh', ...bulk(0) }, { kind: 'outcome' }, NEVER_MS, 'key'),
  );
  await ask('ann', 'ben');
  suspend('amy', false);
  await until(() => notes.amy!.length === 12);
  await run('ann', (fx) => fx.giveUp('key'));
  await ask('amy', 'ben');
  suspend('bob', false);
  await ask('ann', 'bob');
  expect(kinds).not.toContain('weigh');
});
