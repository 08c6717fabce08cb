import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { monotonicMs } from '#native/clock.ts';
import type { Ticket } from '#runtime/mailbox/own-messages.ts';
import { Timers } from '#runtime/mailbox/timers.ts';
import { until } from '#test/kit/actors/system.ts';
import { puppet, type Step, type Theatre, theatre } from './puppets.ts';

let stage: Theatre | undefined;
afterEach(async () => {
  await stage?.end();
  stage = undefined;
});

test('a periodic timer waits its period after each handling: a slow actor gets no pile of them', async () => {
  stage = await theatre([
    puppet('a', {
      on: {
        tick: ({ state, busy, say }) => {
          const beganMs = performance.now();
          busy(30);
          say('tick', [beganMs, performance.now()]);
          state.ticks = Number(state.ticks ?? 0) + 1;
        },
      },
    }),
  ]);
  const { run, wait, heard } = stage;
  run('a', ({ fx }) => fx.every(10, { kind: 'tick' }, 'beat'));
  await wait('tick', 8);
  const times = heard('tick').map((one) => one.data as readonly [number, number]);
  const pausesMs = times.slice(1).map(([beganMs], k) => beganMs - times[k]![1]);
  for (const pauseMs of pausesMs) expect(pauseMs).toBeGreaterThan(8);
});

test('a periodic timer ends by its key, from its own step, too', async () => {
  stage = await theatre([
    puppet('a', {
      on: {
        tick: ({ fx, state, say }) => {
          state.ticks = Number(state.ticks ?? 0) + 1;
          say('tick', state.ticks);
          if (state.ticks === 3) fx.cancel('beat');
        },
      },
    }),
  ]);
  const { run, wait, heard } = stage;
  run('a', ({ fx }) => {
    fx.every(5, { kind: 'tick' }, 'beat');
    fx.every(5, { kind: 'slow' }, 'other');
    fx.every(100, { kind: 'slow' }, 'other'); // replaces the one before
  });
  await wait('tick', 3);
  await wait('slow', 2);
  expect(heard('tick').map((one) => one.data)).toEqual([1, 2, 3]);
});

test('fired and not handled: cancel and clear withdraw it', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const line: Ticket[] = [];
  const timers = new Timers(() => {});
  timers.after(1, 'a', (ticket) => line.push(ticket));
  timers.every(1, 'b', (ticket) => line.push(ticket));
  timers.after(1, undefined, (ticket) => line.push(ticket));
  vi.advanceTimersByTime(1);
  expect(timers.pending).toBe(3);
  timers.cancel('a');
  expect(line.map((ticket) => ticket.withdrawn)).toEqual([true, false, false]);
  timers.clear();
  expect(line.every((ticket) => ticket.withdrawn)).toBe(true);
  line[1]!.handled?.(); // The last tick of a cancelled timer must not schedule another.
  expect(timers.pending).toBe(0);
  vi.runAllTimers();
  expect(line).toHaveLength(3);
});

test('a timer waits for longer than the 25 days that one of Node can', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const delayMs = 60 * 86_400_000;
  const fired = vi.fn();
  new Timers(() => {}).after(delayMs, undefined, fired);
  vi.advanceTimersByTime(delayMs - 1);
  expect(fired).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(fired).toHaveBeenCalledOnce();
});

test('timers end with their actor', async () => {
  // The actor restarts within its thread, because the end of a thread would end any timer.
  stage = await theatre([puppet('b'), puppet('a', { thread: 'b' })]);
  const { run, wait } = stage;
  const count: Step = ({ say }) =>
    say('timers', process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length);
  run('a', ({ fx }) => {
    fx.every(5, { kind: 'tick' }, 'beat');
    // So many stand out from the few timers of the thread itself.
    for (let n = 0; n < 100; n++) fx.after(3_600_000, { kind: 'late' });
  });
  await wait('tick', 2);
  run('b', count);
  expect((await wait('timers')).data).toBeGreaterThanOrEqual(100);
  run('a', ({ fx }) => {
    fx.after(5, { kind: 'late' });
    throw new Error('thrown by the test');
  });
  await wait('up', 2, 'a');
  const before = stage.heard('tick').length;
  run('b', count);
  expect((await wait('timers', 2)).data).toBeLessThan(100);
  // Timers of the same length fire in the order in which they were set.
  run('a', ({ fx }) => fx.after(5, { kind: 'waited' }));
  await wait('waited');
  expect(stage.heard('tick').length).toBe(before);
  expect(stage.heard('late')).toEqual([]);
});

const HOUR_MS = 3_600_000;

test('what may be due within a span: every kind of timer, until it has fired', async () => {
  const timers = new Timers(() => {});
  expect(timers.dueWithin(HOUR_MS)).toBe(false);
  let fired = 0;
  timers.after(2 * HOUR_MS, 'late', () => {});
  expect(timers.dueWithin(HOUR_MS)).toBe(false);
  timers.after(1, undefined, () => fired++);
  expect(timers.dueWithin(HOUR_MS)).toBe(true);
  await until(() => fired === 1);
  expect(timers.dueWithin(HOUR_MS)).toBe(false);
  timers.every(HOUR_MS / 2, 'again', () => {});
  expect(timers.dueWithin(HOUR_MS)).toBe(true);
  timers.clear();
  expect(timers.dueWithin(2 * HOUR_MS)).toBe(false);
  timers.wakeAt(monotonicMs() + HOUR_MS / 2);
  expect(timers.dueWithin(HOUR_MS)).toBe(true);
  timers.clear();
});

test('a cancelled timer may still count until its time is over, and not longer', async () => {
  const timers = new Timers(() => {});
  timers.after(20, 'soon', () => {});
  timers.after(2 * HOUR_MS, 'late', () => {});
  timers.cancel('soon');
  await until(() => !timers.dueWithin(HOUR_MS));
  timers.cancel('late');
  timers.clear();
});

test('thousands of timers are not searched each time that one has fired', async () => {
  const timers = new Timers(() => {});
  const keys = Array.from({ length: 2000 }, (_, k) => `${k}`);
  for (const key of keys) timers.after(2 * HOUR_MS, key, () => {});
  await new Promise((fired) => timers.after(0, undefined, fired));
  expect(timers.dueWithin(HOUR_MS)).toBe(true);
  for (const key of keys.slice(10)) timers.cancel(key);
  expect(timers.dueWithin(HOUR_MS)).toBe(false);
  timers.clear();
});
