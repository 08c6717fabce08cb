/** The translation of addresses between nodes, without threads or a network. */
import { expect, test } from 'vitest';
import { address, addressOf, at, list, optional, struct, u32 } from '#runtime/actor.ts';
import { Addresses, ENDED_MAX } from '#runtime/remote/addresses.ts';
import { referenceIn, wireFormOf } from '#runtime/remote/references.ts';
import { random } from '#test/kit/simulator/random.ts';

const worker = address('worker', {});
const field = addressOf(worker);
const [FIRST, SECOND] = ['00000000000a', '00000000000b'];
const placeOf = (path: string, origin = path, startId = FIRST) => ({
  ...{ index: 0, thread: 0, name: '', actor: 'worker', path, origin, startId },
  mailbox: { depth: 16, onFull: 'fail' } as const,
});
const sent = (addresses: Addresses, branch: string) =>
  (addresses.exported(field, at(worker, branch)) as typeof worker).branch;

test('addresses are translated at any depth, without changing the message, and come back as they were', () => {
  const [home, away] = [new Addresses('home'), new Addresses('away')];
  home.learn([placeOf('shop.pool.pool-1', 'shop.pool')]);
  const layout = struct({ rows: list(struct({ n: u32, who: optional(field) })) });
  const rowsOf = (...branches: string[]) => ({
    rows: [{ n: 0 }, ...branches.map((branch) => ({ n: 1, who: at(worker, branch) }))],
  });
  const message = rowsOf('.shop', '.shop.pool', '.shop.pool.pool-1');
  const { fields } = away.imported(layout, home.exported(layout, message), false);
  expect(fields).toEqual(
    rowsOf('.shop', `.nodes.home.shop.pool@${FIRST}`, `.nodes.home.shop.pool.pool-1@${FIRST}`),
  );
  expect(home.imported(layout, away.exported(layout, fields), false).fields).toEqual(message);
});

test('late news of an ended child leaves its namesake alone, and only ended ones are forgotten', () => {
  const home = new Addresses('home');
  home.learn([placeOf('ann', 'ann', SECOND), { ...placeOf('ann'), vacant: true }]);
  for (let k = 0; k <= ENDED_MAX; k++) home.learn([{ ...placeOf(`w${k}`), vacant: true }]);
  expect(['.ann', '.w0', '.w1'].map((branch) => sent(home, branch))).toEqual([
    `.nodes.home.ann@${SECOND} 16 fail`,
    '.w0',
    `.nodes.home.w1@${FIRST}`,
  ]);
});

test('a damaged reference is an ordinary path, or a reference that is written the same way (seed 1)', () => {
  const chance = random(1);
  let references = 0;
  for (let k = 0; k < 5000; k++) {
    const letters = [...`.nodes.gpu-1.sessions.ann@${FIRST} 16 drop-new`];
    letters.splice(
      chance.int(0, letters.length),
      chance.int(0, 12),
      chance.pick(['', ...'.@ 0a-\nÄ']),
    );
    const text = letters.join('');
    const reference = referenceIn(text);
    if (reference === undefined) continue;
    references++;
    expect(wireFormOf(reference)).toBe(text);
    expect(reference.mailbox?.depth).not.toBe(0);
  }
  expect(references).toBeGreaterThan(100);
});
