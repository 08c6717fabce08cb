/** The thread pool on a machine that has run out of threads or file descriptors. */
import threads from 'node:worker_threads';
import { afterEach, expect, test, vi } from 'vitest';
import { openPool } from '#runtime/pool.ts';

const { Worker } = threads;
afterEach(() => void vi.restoreAllMocks());

/** Each is called with `new`, in the place of Worker. */
const WAYS = {
  thrown: function refused(): never {
    throw Object.assign(new Error('none left'), { code: 'ERR_WORKER_INIT_FAILED' });
  },
  emitted: function dying(): threads.Worker {
    return new Worker('throw new Error("none left")', { eval: true });
  },
};

test.for(['thrown', 'emitted'] as const)(
  'tasks fail while no thread starts, and run again afterwards, if the error is %s',
  async (how, { onTestFinished }) => {
    const pool = openPool();
    onTestFinished(() => pool.close());
    const run = () => pool.run('node:path', 'basename', '/a/b').catch(String);
    const spy = vi.spyOn(threads, 'Worker').mockImplementation(WAYS[how]);
    // These are more than the queue holds, so that a failed task must not keep its place there.
    const failed = await Promise.all(Array.from({ length: how === 'thrown' ? 300 : 2 }, run));
    expect(failed[0]).toBe('Error: none left');
    spy.mockRestore();
    expect(await run()).toBe('b');
  },
);
