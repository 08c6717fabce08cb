import { Worker } from 'node:worker_threads';
import { expect, test, vi } from 'vitest';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import { until } from '#test/kit/actors/system.ts';

test('a thread counts as busy for a while after it had work, whatever the clock shows', () => {
  for (const atMs of [1_790_000_000_000, 2 ** 31 - 2, 2 ** 32 + 5]) {
    const wakers = openWakers(new SharedArrayBuffer(wakersBytes(3)));
    expect(wakers.busy(atMs, 2)).toBe(0);
    wakers.work(0, atMs);
    wakers.work(2, atMs - 1);
    expect(wakers.busy(atMs, 2)).toBe(2);
    expect(wakers.busy(atMs + 2, 2)).toBe(1);
    expect(wakers.busy(atMs + 3, 2)).toBe(0);
  }
});

test('who parks is not runnable; whoever is woken is, and only once', () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  wakers.join();
  wakers.arm(0);
  expect(wakers.runnable()).toBe(0);
  wakers.wake(0);
  wakers.wake(0);
  expect(wakers.runnable()).toBe(1);
});

const TIMES = 3_000;

test('who dozes is woken at once; whom nobody wakes is still armed afterwards', async () => {
  const memory = new SharedArrayBuffer(wakersBytes(2));
  const wakers = openWakers(memory);
  wakers.join(); // This registers the worker below.
  const thread = new Worker(new URL('./fixtures/dozer.ts', import.meta.url), {
    workerData: { memory, thread: 1, spanMs: 60_000, times: TIMES },
  });
  let outcomes: unknown;
  thread.once('message', (told) => {
    outcomes = told;
  });
  // Some wake-ups arrive just before the thread sleeps, and some while it sleeps.
  await until(() => {
    for (let k = 0; k < 1000; k++) wakers.wake(1);
    return outcomes !== undefined;
  });
  expect(outcomes).toEqual(Array(TIMES).fill(true));
  await thread.terminate();

  wakers.join();
  wakers.arm(0);
  expect(wakers.doze(0, 1)).toBe(false);
  expect(wakers.runnable()).toBe(1); // the other thread died awake
  const parked = wakers.wait(0);
  wakers.wake(0);
  expect(wakers.runnable()).toBe(2);
  expect(await parked.value).toBe('ok');
});

test('who was woken before it dozes does not doze', () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  wakers.join();
  wakers.arm(0);
  wakers.wake(0);
  expect(wakers.doze(0, 60_000)).toBe(true);
});

test('who is woken while about to doze does not doze', () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  wakers.join();
  wakers.arm(0);
  const real = Atomics.wait;
  let outcome: unknown;
  const wait = vi.spyOn(Atomics, 'wait').mockImplementation((...given: unknown[]) => {
    wakers.wake(0);
    outcome = Reflect.apply(real, Atomics, given);
    return outcome as 'not-equal';
  });
  try {
    expect(wakers.doze(0, 1000)).toBe(true);
  } finally {
    wait.mockRestore();
  }
  expect(outcome).toBe('not-equal');
});

test('a message on its port ends the doze of a thread, and prevents the next one only', () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  wakers.join();
  wakers.arm(0);
  const real = Atomics.wait;
  const outcomes: unknown[] = [];
  using _ = vi.spyOn(Atomics, 'wait').mockImplementation((...given: unknown[]) => {
    if (outcomes.length === 0) wakers.posted(0);
    outcomes.push(Reflect.apply(real, Atomics, given));
    return 'ok';
  });
  for (let k = 0; k < 3; k++) expect(wakers.doze(0, 1)).toBe(false);
  expect(outcomes).toEqual(['not-equal', 'timed-out']);
  expect(wakers.runnable()).toBe(0);
});
