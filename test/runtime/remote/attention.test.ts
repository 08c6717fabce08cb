/** When the thread that reads from the network blocks for a moment instead of going to sleep, and when it writes. */
import { expect, test } from 'vitest';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import { createArena, SlabPool } from '#native/lanes/slab.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import { Attention } from '#runtime/remote/attention.ts';
import { type Ground, Stage } from '#runtime/remote/stage.ts';
import { Shell } from '#runtime/thread/shell.ts';
import { until } from '#test/kit/actors/system.ts';

/** A fake network thread. `answers` says whether a local actor wakes it, and `idle` whether it finds its mailboxes empty. */
const thread = (answers: boolean, idle = () => true, cores = 2, runnable = 1) => {
  const done: string[] = [];
  const doze = (_: number, ms: number): boolean => {
    expect(ms).toBeLessThan(1); // No frames are read while it blocks.
    done.push('blocks');
    return answers;
  };
  const left: ('asked' | 'told')[] = [];
  const outbox = {
    get isEmpty() {
      return left.length === 0;
    },
    hurry: () => left.includes('asked') && left.splice(0).length > 0 && done.push('writes') > 0,
  };
  const spin = (): boolean => {
    done.push('spins');
    return false;
  };
  const patience = { judgeGap: () => {}, spin, doze: () => false };
  const attention = new Attention(
    { doze, runnable: () => runnable },
    { thread: 3, cores, spinUs: 50 },
    { outbox, patience, idle },
  );
  /** Returns what the thread does when it goes idle after `handled` messages, with `leaving` in its outbox. */
  const rest = (handled: number, ...leaving: readonly ('asked' | 'told')[]): string => {
    done.length = 0;
    left.push(...leaving);
    attention.judgeGap(handled, 0);
    if (!attention.spin([], 0)) attention.doze();
    left.length = 0;
    return done.join(', ');
  };
  return { rest, attention, left, done };
};

test('it blocks for the answer of an actor here, and never for that of another node', () => {
  const { rest } = thread(true);
  expect(rest(1)).toBe('blocks');
  expect(rest(0)).toBe('spins'); // It blocks only once after each burst of work.
  expect(rest(1, 'asked')).toBe('writes');
  expect(rest(3, 'told', 'asked', 'told')).toBe('writes');
  expect(rest(1, 'told')).toBe('spins'); // Tells are held back, to be written as a batch.
  expect(rest(1)).toBe('blocks');
});

test('where nobody answers at once it hardly blocks any more', () => {
  const { rest } = thread(false);
  const all = Array.from({ length: 10_000 }, () => rest(1));
  const blocked = all.filter((one) => one === 'blocks').length;
  expect(blocked).toBeGreaterThan(30);
  expect(blocked).toBeLessThan(60);
});

test('what comes soon enough finds it awake, where another core is there for whoever sends it', () => {
  let looks = 0;
  const comes = () => ++looks % 10 !== 0;
  const { rest } = thread(true, comes);
  for (let k = 0; k < 10; k++) expect(rest(1)).toBe('');
  expect(looks).toBe(100);
  expect(thread(true, comes, 1).rest(1)).toBe('blocks');
  expect(looks).toBe(100);
});

test('where nothing comes soon it hardly looks any more', () => {
  const times = new Set<number>();
  let n = 0;
  const { rest } = thread(false, () => times.add(n).size > 0);
  for (n = 0; n < 10_000; n++) rest(1);
  expect(times.size).toBeGreaterThan(30);
  expect(times.size).toBeLessThan(60);
});

test('a question leaves before it looks for more messages, unless many have come together', () => {
  const { rest, attention, left, done } = thread(true);
  const pass = (handled: number): string => {
    done.length = 0;
    left.push('asked');
    attention.judgeGap(handled, 0);
    return done.join(', ');
  };
  expect(pass(1)).toBe('writes');
  expect(pass(100)).toBe('');
  expect(rest(0)).toBe('writes');
});

/** Sends a question whose answer arrives after `afterMs`, and returns whether the thread polls for it. */
const asks = ({ rest, attention }: ReturnType<typeof thread>, afterMs: number): boolean => {
  const askedMs = performance.now();
  rest(1, 'asked');
  const polls = attention.polls(askedMs);
  attention.judgeGap(1, afterMs === 0 ? askedMs : performance.now() + afterMs);
  return polls;
};

test('it polls for the answer of a node that answers at once, and for a moment only', () => {
  const one = thread(true);
  for (let k = 0; k < 10; k++) expect(asks(one, 0)).toBe(true);
  expect(one.attention.polls(0)).toBe(false); // the answer has come
  one.rest(1, 'asked');
  expect(one.attention.polls(0)).toBe(true);
  expect(one.attention.polls(performance.now() + 1)).toBe(false);
  one.rest(1, 'told');
  expect(one.attention.polls(0)).toBe(false);
});

test('it hardly polls for a node that is far away', () => {
  const one = thread(true);
  const polled = Array.from({ length: 10_000 }, () => asks(one, 1)).filter(Boolean).length;
  expect(polled).toBeGreaterThan(30);
  expect(polled).toBeLessThan(60);
});

test('it does not poll where other threads need its core', () => {
  expect(asks(thread(true, undefined, 1), 0)).toBe(false);
  expect(asks(thread(true, undefined, 2, 3), 0)).toBe(false);
});

test('before it has reached another node it sleeps, so that neighbours may spin', async () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const register = openRegister(new SharedArrayBuffer(registerBytes(1)));
  const machine = { wakers, register, pool: new SlabPool(createArena(1, 4096, 1), 0, wakers) };
  const setup = { thread: 0, cores: 2, spinUs: 50 };
  const [nothing, never] = [() => {}, () => false];
  const on = { ending: nothing, waking: nothing, pause: nothing, crash: nothing, mayBlock: never };
  const shell = new Shell(setup, machine, on);
  wakers.join(0);
  new Stage(
    { shell, machine, setup: { ...setup, nodes: { me: 'home' } } } as unknown as Ground,
    new Map(),
  ).attend({
    isEmpty: true,
    hurry: never,
  });
  await until(() => wakers.runnable() === 0);
});
