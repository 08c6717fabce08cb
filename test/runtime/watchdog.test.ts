import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Population } from '#runtime/system/population.ts';
import type { Beat } from '#runtime/system/thread.ts';
import type { Thread } from '#runtime/system/threads.ts';
import { type Watchdog, watchOver } from '#runtime/system/watchdog.ts';

const SECOND_MS = 1000;
const BEAT: Beat = { lagMs: 0, heapBytes: 1, arrayBufferBytes: 1, suspended: [], openAsks: 0 };

let dog: Watchdog | undefined;
beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(process, 'uptime').mockImplementation(() => performance.now() / SECOND_MS);
});
afterEach(() => {
  dog?.stop();
  vi.useRealTimers();
  vi.mocked(process.uptime).mockRestore();
});

/** One thread under watch; what it does is set by the test. */
const watched = (silentMs = 10 * SECOND_MS) => {
  const thread = {
    ...{ asked: 0, worked: 0, answers: true, beat: BEAT, native: false, returns: 0, waitedMs: 0 },
    isAlive: true,
    ...{ faults: [] as string[], starved: [] as string[] },
  };
  const control = {
    ping: () => {
      thread.asked++;
      return thread.answers ? Promise.resolve(thread.beat) : new Promise<Beat>(() => {});
    },
  };
  const one = {
    ...{ index: 0, alive: () => thread.isAlive, whereabouts: async () => [] },
    ...{ native: () => thread.native, nativeReturns: () => thread.returns },
    waitedMs: () => thread.waitedMs,
    mayBePaused: () => false,
    control,
  } as unknown as Thread;
  const population = {
    ...{ threads: () => [one], thread: () => one, sweepSlabs: () => 0 },
    links: { hasDropped: false },
    census: { member: (actor: number) => ['zero', 'first'][actor] },
    residents: () => [{ state: 'running' }],
    worked: () => thread.worked,
  } as unknown as Population;
  dog = watchOver(
    population,
    { silentMs, offHeapMb: 1 },
    {
      faulty: (_, text) => thread.faults.push(text),
      circle: () => {},
      starved: (member) => thread.starved.push(String(member)),
    },
  );
  return thread;
};
const seconds = (n: number): Promise<unknown> => vi.advanceTimersByTimeAsync(n * SECOND_MS);

test('a thread that works is asked every second, one that rests every fifth', async () => {
  const thread = watched();
  await seconds(20);
  expect(thread.asked).toBe(4);
  for (let k = 0; k < 20; k++) {
    thread.worked++;
    await seconds(1);
  }
  expect(thread.asked).toBe(24);
  await seconds(20);
  expect(thread.asked).toBe(28);
});

test('the copies of outgoing messages do not count against offHeapMb', async () => {
  const thread = watched();
  thread.beat = { ...BEAT, arrayBufferBytes: 1_200_000, copiedBytes: 200_000 };
  await seconds(5);
  expect(thread.faults).toEqual([]);
  thread.beat = { ...thread.beat, copiedBytes: 0 };
  await seconds(5);
  expect(thread.faults).toHaveLength(1);
});

test('a thread whose actor waits for room is asked every second: it may stand in a circle', async () => {
  const thread = watched();
  thread.beat = { ...BEAT, suspended: [{ actor: 0, on: 1, forMs: 10 }] };
  await seconds(20);
  expect(thread.asked).toBe(20);
});

test('silence is told once, from rest at most five seconds later than from work', async () => {
  const working = watched();
  await seconds(3);
  working.answers = false;
  working.worked++;
  await seconds(10);
  expect(working.faults).toEqual([]);
  await seconds(2);
  expect(working.faults).toEqual(['silent for 10 s: an endless loop']);
  dog?.stop();

  const resting = watched();
  await seconds(6);
  resting.answers = false;
  await seconds(10);
  expect(resting.faults).toEqual([]);
  await seconds(7);
  expect(resting.faults).toHaveLength(1);
});

test('ticks that the fake timers of a program fire at once are no silence', async () => {
  const thread = watched();
  thread.answers = false;
  vi.mocked(process.uptime).mockReturnValue(process.uptime() + 1);
  await seconds(60);
  expect([thread.asked, thread.faults]).toEqual([1, []]);
});

test.each([100, 1000])('a limit of %i ms ends a silent thread at the second tick', async (ms) => {
  const thread = watched(ms);
  thread.answers = false;
  await seconds(2);
  expect(thread.faults).toEqual([]);
  await seconds(1);
  expect(thread.faults).toHaveLength(1);
});

test('a thread that has ended is shown no more', async () => {
  const thread = watched();
  await seconds(1);
  expect(dog!.beats().size).toBe(1);
  thread.isAlive = false;
  await seconds(1);
  expect(dog!.beats().size).toBe(0);
});

test('a short lag is shown for a minute, unless a longer one follows', async () => {
  const thread = watched();
  const shown = (): number => dog!.beats().get(0)!.lagMs;
  /** Reports this lag for one heartbeat. */
  const lags = async (lagMs: number): Promise<void> => {
    thread.beat = { ...BEAT, lagMs };
    thread.worked++;
    await seconds(1);
    thread.beat = { ...BEAT, lagMs: 1 };
  };
  await lags(40);
  await seconds(30);
  expect(shown()).toBe(40);
  await lags(30);
  expect(shown()).toBe(40);
  await seconds(35);
  expect(shown()).toBe(30);
  await lags(50);
  expect(shown()).toBe(50);
  await seconds(66);
  expect(shown()).toBe(1);
});

test('an answer that is late but comes is no silence', async () => {
  const thread = watched();
  let late: ((beat: Beat) => void) | undefined;
  await seconds(1);
  thread.worked++;
  thread.beat = new Promise<Beat>((answer) => {
    late = answer;
  }) as never;
  await seconds(9);
  late!(BEAT);
  thread.beat = BEAT;
  await seconds(30);
  expect(thread.faults).toEqual([]);
});

test('an endless loop while a native call is open, or a call that never returns, is told once after two minutes', async () => {
  const thread = watched();
  thread.native = true;
  thread.answers = false;
  await seconds(119);
  expect(thread.faults).toEqual([]);
  await seconds(300);
  expect(thread.faults).toEqual(['no native call has come back for 120 s']);
});

test('time without a processor is not held against a thread, in native code or out of it', async () => {
  const thread = watched();
  thread.waitedMs = 5000; // before it fell silent
  thread.answers = false;
  const starved = async (n: number): Promise<void> => {
    for (let k = 0; k < n; k++) {
      await seconds(1);
      thread.waitedMs += 900;
    }
  };
  await starved(60);
  expect(thread.faults).toEqual([]);
  await seconds(10);
  expect(thread.faults).toEqual(['silent for 10 s: an endless loop']);
  thread.faults = [];
  thread.native = true;
  await starved(600);
  expect(thread.faults).toEqual([]);
  await seconds(100);
  expect(thread.faults).toEqual(['no native call has come back for 120 s']);
});

test('a thread that spends its life in native calls is left alone as long as they come back', async () => {
  const thread = watched();
  thread.native = true;
  for (let k = 0; k < 10; k++) {
    thread.returns++;
    await seconds(100);
  }
  expect(thread.faults).toEqual([]);
});

test('an actor that waits for a slab is named after two seconds, once a stall', async () => {
  const thread = watched();
  const waits = (forMs: number): void => {
    thread.beat = { ...BEAT, suspended: [{ actor: 1, on: -1, forMs }] };
  };
  waits(1900);
  await seconds(6);
  expect(thread.starved).toEqual([]);
  waits(2900);
  await seconds(6);
  expect(thread.starved).toEqual(['first']);
  thread.beat = BEAT;
  await seconds(6);
  waits(2100);
  await seconds(6);
  expect(thread.starved).toEqual(['first', 'first']);
});

test('a question that a thread never answers does not keep the process alive', async () => {
  // No spy: vitest would restore it after the file, and so leave the fake timer to the next file of this process.
  const timers: NodeJS.Timeout[] = [];
  const fake = setTimeout;
  const recording = (run: () => void, ms: number) => timers[timers.push(fake(run, ms)) - 1];
  Object.assign(globalThis, { setTimeout: recording });
  const thread = watched();
  thread.answers = false;
  await seconds(2);
  Object.assign(globalThis, { setTimeout: fake });
  expect(timers.map((timer) => timer.hasRef())).toEqual([false]);
});
