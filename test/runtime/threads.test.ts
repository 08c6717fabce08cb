/** How long the main thread waits for an actor thread, on a clock of the test. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { whileAlive } from '#runtime/system/threads.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
});
afterEach(() => {
  vi.useRealTimers();
});

const never = new Promise(() => {});

test('a thread that has processors and does not answer in time is named', async () => {
  const thread = { alive: () => true, cause: () => '', waitedMs: () => 7 };
  const waiting = whileAlive(thread, never, 'loading a', 1000);
  const told = expect(waiting).rejects.toThrow('loading a: no answer within 1000 ms');
  vi.advanceTimersByTime(1100);
  await told;
});

test('a prompt answer needs no statistics of the kernel, which are costly to read', async () => {
  const thread = { alive: () => true, cause: () => '', waitedMs: vi.fn(() => 0) };
  expect(await whileAlive(thread, Promise.resolve('loaded'), 'loading a')).toBe('loaded');
  expect(thread.waitedMs).not.toHaveBeenCalled();
});

test('a wait for a processor before the first look does not count either', async () => {
  const thread = { alive: () => true, cause: () => '', waitedMs: vi.fn(() => 0) };
  const work = Promise.withResolvers();
  const waiting = whileAlive(thread, work.promise, 'closing a', 100);
  // This thread has had no processor for 900 ms either.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 900);
  thread.waitedMs.mockReturnValue(900);
  await vi.advanceTimersByTimeAsync(40);
  clock.mockRestore();
  work.resolve('closed');
  expect(await waiting).toBe('closed');
});

test('a pause of the whole process does not count', async () => {
  const thread = { alive: () => true, cause: () => '', waitedMs: () => 0 };
  const work = Promise.withResolvers();
  const waiting = whileAlive(thread, work.promise, 'loading a', 60_000);
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 3_600_000);
  await vi.advanceTimersByTimeAsync(100);
  clock.mockRestore();
  work.resolve('loaded');
  expect(await waiting).toBe('loaded');
});

test('a thread that gets no processor is waited for, until it has had its time', async () => {
  let share = 0.9;
  let waitedMs = 500;
  const thread = { alive: () => true, cause: () => '', waitedMs: () => waitedMs };
  const pass = (ms: number): void => {
    for (let k = 0; k < ms; k += 100) {
      waitedMs += 100 * share;
      vi.advanceTimersByTime(100);
    }
  };
  let fault = '';
  const waiting = whileAlive(thread, never, 'loading a', 1000).catch((error: Error) => {
    fault = error.message;
  });
  pass(9000);
  await Promise.resolve();
  expect(fault).toBe('');
  share = 0;
  pass(1100);
  await waiting;
  expect(fault).toContain('no answer');
});

test('a thread that ends is not waited for any longer', async () => {
  const thread = { alive: () => false, cause: () => '', waitedMs: () => 0 };
  const told = expect(whileAlive(thread, never, 'loading a')).rejects.toThrow('the thread ended');
  vi.advanceTimersByTime(100);
  await told;
});
