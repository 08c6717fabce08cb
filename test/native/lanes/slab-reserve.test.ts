/** When the ordinary slabs are taken, each receiver can still get one message. */
import { expect, test } from 'vitest';
import { createArena, SlabPool } from '#native/lanes/slab.ts';
import { openSweep } from '#native/lanes/sweep.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';

const [ANN, BOB] = [0, 1];

/** Slab 0 is the only ordinary one, and taken. */
const exhausted = () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(2)));
  const arena = createArena(1, 8, 2, { count: 4, actors: 2 });
  const woken: number[] = [];
  const wake = (thread: number) => void woken.push(thread);
  const [pool, other] = [0, 1].map((thread) => new SlabPool(arena, thread, { ...wakers, wake }));
  const send = (receiver: number, slabs = 1, by = pool!) => {
    const taken = Array.from({ length: slabs }, () => by.take(receiver));
    if (taken.includes(-1)) by.abort();
    else by.commit();
    return taken;
  };
  send(ANN);
  return { pool: pool!, other: other!, send, woken, sweep: openSweep(arena, () => [], wakers) };
};

test('a second message waits until the first is freed, also if its slab is in use again', () => {
  const { pool, other, send, woken } = exhausted();
  expect([send(ANN, 2), send(ANN, 1, other)]).toEqual([[1, 2], [-1]]);
  expect([other.starve(1, ANN), other.starve(2, BOB)]).toEqual([false, true]);
  pool.drop(1);
  expect([woken, send(BOB), send(ANN)]).toEqual([[1], [1], [3]]);
});

test('a message that does not fit leaves no claim', () => {
  const { send } = exhausted();
  expect([send(ANN, 5), send(ANN)]).toEqual([[1, 2, 3, 4, -1], [1]]);
});

test('receivers do not share a slab of the reserve', () => {
  const { pool } = exhausted();
  const bytes = new Uint8Array(8);
  expect(pool.share(bytes, ANN)).toBe(1);
  pool.commit();
  expect(pool.share(bytes, BOB)).toBe(2);
});

test('a barred receiver gets nothing, and its senders are woken when it is readmitted', () => {
  const { pool, other, send, woken } = exhausted();
  pool.reserve!.bar(ANN);
  expect([send(ANN), other.starve(1, ANN)]).toEqual([[-1], false]);
  pool.reserve!.readmit(ANN);
  expect([woken, send(ANN)]).toEqual([[1], [1]]);
});

test('the claim of a thread that died while it wrote ends with the sweep', () => {
  const { other, send, sweep } = exhausted();
  other.take(ANN);
  sweep.bury(1);
  expect(send(ANN)).toEqual([-1]);
  expect([sweep.pass(), sweep.pass(), send(ANN)]).toEqual([1, 0, [1]]);
});
