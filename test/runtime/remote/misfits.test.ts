/** Messages that fit the lanes and slabs of their sender's node, but not those of their receiver's. */
import { describe, expect, test } from 'vitest';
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

const unequalPair = () => openPair({}, { words: 1024, slabs: 3 });
const deliver = (n: number, size: number): Promise<string> =>
  outcome('ann', (fx, resume) => fx.deliver(to('bob'), { kind: 'job', ...bulk(size) }, n, resume));
const weigh = (size: number): Promise<string> =>
  outcome('ann', (fx, resume) =>
    fx.ask(to('bob'), { kind: 'weigh', ...bulk(size) }, resume, NEVER_MS),
  );
const logged = (what: string) => expect.stringContaining(`away: ${what} does not fit this node`);

describe.each([
  ['the lane', 2_000],
  ['the slabs', 200_000],
  ['the slabs with both fields together', 100_000],
])('too large for %s', (_, size) => {
  test('a delivery is poison, and those around it are handled', async () => {
    const { errors, jobs } = await unequalPair();
    const outcomes = await Promise.all([deliver(1, 0), deliver(2, size), deliver(3, 0)]);
    expect(outcomes).toEqual(['ok', 'poison', 'ok']);
    expect(jobs).toEqual([1, 3]);
    expect(errors).toEqual([logged('a delivery to bob')]);
  });

  test('questions fail, and do not use up the room for answers', async () => {
    const { errors } = await unequalPair();
    for (let k = 0; k < 40; k++) expect(await weigh(size)).toBe('mailbox-full');
    expect(await ask('ann', 'bob')).toBe('ok');
    expect(errors).toEqual(Array(40).fill(logged('a question to bob')));
  });

  test('an answer fails its question', async () => {
    const { errors } = await unequalPair();
    expect(await ask('bob', 'ann', size)).toBe('mailbox-full');
    expect(await ask('bob', 'ann')).toBe('ok');
    expect(errors).toEqual([logged('an answer')]);
  });
});

test('dropped tells return their credit', async () => {
  const { errors, notes } = await unequalPair();
  await flood('ann', 'bob', 40, 200_000);
  await flood('ann', 'bob', 2, 0);
  await until(() => notes.bob!.length === 2);
  expect(errors).toEqual(Array(40).fill(logged('a message to bob')));
});

test('a raw record is dropped alone', async () => {
  const { errors, kinds } = await unequalPair();
  await run('ann', (fx) => {
    fx.tell(to('bob'), { kind: 'word', text: 'x'.repeat(6_000) });
    fx.tell(to('bob'), { kind: 'word', text: '' });
  });
  await until(() => kinds.has('word'));
  expect(errors).toEqual([logged('a message to bob')]);
});

test('a question that would have to wait fails at once', async () => {
  await unequalPair();
  suspend('bob');
  const earlier = Array.from({ length: 40 }, () => ask('ann', 'bob'));
  expect(await weigh(2_000)).toBe('mailbox-full');
  suspend('bob', false);
  expect(new Set(await Promise.all(earlier))).toEqual(new Set(['ok']));
});

test('a repeated delivery stays poison after a later one was confirmed', async () => {
  const { network, begin, meet, jobs } = await unequalPair();
  const both = () => Promise.all([deliver(1, 2_000), deliver(2, 0)]);
  await both();
  nodeOf('ann').kill();
  await network.end('home');
  await begin('home');
  await meet();
  expect(await both()).toEqual(['poison', 'ok']);
  expect(jobs).toEqual([2]);
});

test('a refused delivery confirms no earlier one', async () => {
  const { errors, jobs } = await unequalPair();
  suspend('bob');
  const first = deliver(1, 0).then((end) => [end, ...jobs]);
  const second = deliver(2, 2_000);
  await until(() => errors.length > 0);
  await ask('ann', 'ben');
  suspend('bob', false);
  expect([await first, await second]).toEqual([['ok', 1], 'poison']);
});
