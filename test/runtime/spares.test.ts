import { EventEmitter } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, type TestContext, test, vi } from 'vitest';
import { startSystem } from '#runtime/library.ts';
import { Spares } from '#runtime/system/spares.ts';
import { type Blank, bootThread } from '#runtime/system/threads.ts';
import { marked } from '#runtime/thread/posts.ts';
import { actor, type TestSystem, testSystem, until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';

const start = async ({ onTestFinished }: TestContext, spares: number): Promise<TestSystem> => {
  const children = ['a', 'b'].map((name) => actor(name, fixture('mortal'), { actor: 'mortal' }));
  const system = await testSystem(children, { spares });
  onTestFinished(async () => void (await system.end()));
  return system;
};
const ready = (s: TestSystem): number => s.metrics().sparesReady;

// This test is not concurrent, because it predicts thread ids, which all systems in a process draw from one counter.
test('a dead thread is replaced by the spare one, which is replaced by another', async (context) => {
  const s = await start(context, 1);
  await s.until(() => ready(s) === 1);
  const threads = [s.fact('a', 'thread'), s.fact('b', 'thread')].map(Number);
  for (let k = 1; k <= 2; k++) {
    // The spare has been started after all others: thread ids only grow.
    const spare = Math.max(...threads) + 1;
    await s.kill('a');
    await s.until(() => s.fact('a', 'thread') === String(spare));
    threads.push(spare);
    await s.until(() => ready(s) === 1);
  }
  expect(s.metrics().actors.map((a) => a.restarts)).toEqual([2, 0]);
});

// This test is not concurrent either, for the same reason.
test('unless it is told otherwise a system keeps one thread that knows no actor, and an actor moves there', async ({
  onTestFinished,
}) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'cybermesh-'));
  const system = await startSystem({
    dataDir,
    children: [{ name: 'a', actor: 'mortal', module: fixture('mortal') }],
  });
  onTestFinished(async () => {
    await system.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });
  const isReady = (): boolean => system.metrics().sparesReady === 1;
  await until(isReady);
  const spare = Number(system.facts().a!.thread) + 1;
  await system.kill('a');
  await until(() => system.facts().a!.thread === String(spare));
  await until(isReady);
});

test('after a start they come later; who asks for one before that gets it at once', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  let boots = 0;
  const boot = (): Blank => {
    boots++;
    return { worker: new EventEmitter() } as unknown as Blank;
  };
  try {
    const [later, asked] = [1, 2].map(() => new Spares(1, boot, () => {}));
    later!.fill(60_000);
    vi.advanceTimersByTime(60_000);
    expect(boots).toBe(0);
    vi.advanceTimersByTime(30_000);
    expect(boots).toBe(1);
    asked!.fill(60_000);
    asked!.fill();
    vi.advanceTimersByTime(30_000);
    expect(boots).toBe(2);
  } finally {
    vi.useRealTimers();
  }
});

test('a spare is replaced although no restart has taken it', ({ onTestFinished }) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const worker = new EventEmitter();
  const boot = vi.fn(() => ({ worker }) as Blank);
  const spares = new Spares(1, boot, () => {});
  spares.fill();
  vi.advanceTimersByTime(30_000);
  worker.emit('message', marked(undefined));
  expect(spares.take()).toBeDefined();
  vi.advanceTimersByTime(30_000);
  expect(boot).toHaveBeenCalledTimes(2);
});

test.each(['thrown', 'emitted'])(
  'a spare that the system has no thread or file for is started later, if the error is %s',
  (how) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    const fault = Object.assign(new Error('EAGAIN'), { code: 'ERR_WORKER_INIT_FAILED' });
    let isShort = true;
    let started = 0;
    const boot = (): Blank => {
      if (isShort && how === 'thrown') throw fault;
      const worker = new EventEmitter();
      if (isShort) setTimeout(() => worker.emit('error', fault) && worker.emit('exit', 1));
      else started++;
      return { worker } as unknown as Blank;
    };
    try {
      const broken = vi.fn();
      new Spares(1, boot, broken).fill();
      vi.advanceTimersByTime(300_000);
      isShort = false;
      vi.advanceTimersByTime(60_000);
      expect([started, broken.mock.calls]).toEqual([1, []]);
    } finally {
      vi.useRealTimers();
    }
  },
);

test.concurrent('when more threads die than there are spares, the others start cold', async (context) => {
  const s = await start(context, 1);
  await s.until(() => ready(s) === 1);
  await Promise.all([s.kill('a'), s.kill('b')]);
  await s.until(() => s.metrics().actors.every((a) => a.restarts === 1));
  expect(s.fact('a', 'thread')).not.toBe(s.fact('b', 'thread'));
});

test.concurrent('without spares there are none, and a dead thread starts cold', async (context) => {
  const s = await start(context, 0);
  await s.kill('a');
  await s.until(() => s.metrics().actors[0]!.restarts === 1);
  expect(ready(s)).toBe(0);
});

test.concurrent('spares that keep ending are given up after the third, with the reason', async (context) => {
  const s = await start(context, 0);
  const broken = join(s.dataDir, 'broken.mjs');
  writeFileSync(broken, 'throw new Error("cannot be imported")');
  const errors: Error[] = [];
  let boots = 0;
  const spares = new Spares(
    1,
    () => {
      boots++;
      const preload = [pathToFileURL(broken).href];
      return bootThread({ name: 'spare', preload, memoryMb: undefined, codeCache: undefined });
    },
    (error) => errors.push(error),
  );
  spares.fill();
  await until(() => errors.length > 0);
  spares.fill();
  expect(spares.take()).toBeUndefined();
  expect([boots, errors.length, errors[0]?.message]).toEqual([3, 1, 'cannot be imported']);
});

test.concurrent('nothing of a spare is left when the system has stopped', async (context) => {
  const s = await start(context, 2);
  await s.until(() => ready(s) === 2);
  await s.stop();
  expect(ready(s)).toBe(0);
});
