import { performance } from 'node:perf_hooks';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Lane } from '#native/lanes/lane.ts';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import { createArena, SlabPool } from '#native/lanes/slab.ts';
import { openWakers, type Wakers, wakersBytes } from '#native/lanes/wakers.ts';
import type { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { Queue } from '#runtime/mailbox/queue.ts';
import { Account } from '#runtime/metrics/account.ts';
import { metricsBytes, writeMetrics } from '#runtime/metrics/metrics.ts';
import { Shell } from '#runtime/thread/shell.ts';
import { until } from '#test/kit/actors/system.ts';

const machineOf = (wakers: Wakers) => {
  const register = openRegister(new SharedArrayBuffer(registerBytes(1)));
  const pool = new SlabPool(createArena(1, 4096, 1), 0, wakers);
  return { wakers, register, pool };
};
const CALLBACKS = {
  ending: () => {},
  waking: () => {},
  pause: () => {},
  mayBlock: () => false,
  crash: (_mailbox: unknown, error: unknown) => {
    throw error;
  },
};

/** A stub for the time accounting. */
const UNCOUNTED = { waiting: () => {}, time: () => {}, settle: () => {} };

const inRow = (most: number, hasMore: () => boolean, step: () => void): number => {
  let n = 0;
  for (; n < most && hasMore(); n++) step();
  return n;
};

/** A mailbox whose own messages are handled by `step`, and those of its lanes by `handle`. */
const mailboxOf = (
  step: () => void,
  { handle, ...given }: { handle?: (lane: Lane) => void; [part: string]: unknown },
  local = new Queue<number>(),
) =>
  ({
    ...{ polled: [], nextInput: 0, held: { length: 0, first: () => undefined }, local },
    steps: {
      fromOwnQueue: (most: number) => inRow(most, () => local.length > 0, step),
      fromLane: (lane: Lane, most: number) =>
        inRow(
          most,
          () => lane.peek() >= 0,
          () => handle!(lane),
        ),
    },
    ...{
      catchUp: () => {},
      rest: 'awake',
      deliveries: { pending: 0 },
      checkFeeds: () => {},
      asking: { waiting: 0 },
      interrupted: false,
    },
    ...given,
  }) as unknown as Omit<Mailbox, 'local'> & { readonly local: Queue<number> };
const addTo = (shell: Shell, mailbox: object): void => shell.add(mailbox as Mailbox);

test('long steps give the event loop its turn after a few of them, however many messages wait', async () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(wakers), CALLBACKS);
  const WAITING = 100;
  let handled = 0;
  const step = (): void => {
    handled++;
    mailbox.local.shift();
    const endMs = performance.now() + 3;
    while (performance.now() < endMs);
  };
  const metrics = writeMetrics(new SharedArrayBuffer(metricsBytes()));
  const mailbox = mailboxOf(step, { account: new Account(metrics) });
  for (let k = 0; k < WAITING; k++) mailbox.local.push(k);
  wakers.join();
  addTo(shell, mailbox);
  // The first turn does not know yet how long a step is.
  const seen: number[] = [];
  while (handled < WAITING) {
    await new Promise((turn) => setTimeout(turn, 0));
    seen.push(handled);
  }
  const turns = seen.map((n, k) => n - (seen[k - 1] ?? 0));
  expect(turns.length).toBeGreaterThan(10);
  expect(Math.max(...turns.slice(1))).toBeLessThan(10);
});

test('long steps behind short ones give the event loop its turn as soon', async () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(wakers), CALLBACKS);
  const [SHORT, LONG, ROUNDS] = [40, 8, 5];
  let long = 0;
  const step = (): void => {
    if (mailbox.local.shift()! < SHORT) return;
    long++;
    const endMs = performance.now() + 3;
    while (performance.now() < endMs);
  };
  const metrics = writeMetrics(new SharedArrayBuffer(metricsBytes()));
  const mailbox = mailboxOf(step, { account: new Account(metrics) });
  for (let k = 0; k < ROUNDS * (SHORT + LONG); k++) mailbox.local.push(k % (SHORT + LONG));
  wakers.join();
  addTo(shell, mailbox);
  let seen = 0;
  let most = 0;
  while (long < ROUNDS * LONG) {
    await new Promise((turn) => setTimeout(turn, 0));
    most = Math.max(most, long - seen);
    seen = long;
  }
  expect(most).toBeLessThan(LONG);
});

/** Runs an actor with steps of 8 ms beside one with steps of 0.25 ms. Returns how many short steps ran between two long ones. */
const besideSlowSteps = (): number[] => {
  const clock = vi.spyOn(performance, 'now');
  let nowMs = 1000;
  clock.mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(wakers), CALLBACKS);
  const between: number[] = [];
  const actor = (messages: number, stepMs: number, count: () => void) => {
    const step = (): void => {
      mailbox.local.shift();
      nowMs += stepMs;
      count();
    };
    const metrics = writeMetrics(new SharedArrayBuffer(metricsBytes()));
    const mailbox = mailboxOf(step, { account: new Account(metrics) });
    for (let k = 0; k < messages; k++) mailbox.local.push(k);
    addTo(shell, mailbox);
  };
  actor(40, 8, () => between.push(0));
  actor(10_000, 0.25, () => between[between.length - 1]!++);
  while (between.length < 40) shell.again();
  shell.stop();
  return between.slice(10);
};

test('an actor with short steps gets as much time as a neighbour with long ones, and no more', () => {
  expect(new Set(besideSlowSteps())).toEqual(new Set([32]));
});

test('a thread that timers rouse again and again waits once, and is woken once', async () => {
  const memory = new SharedArrayBuffer(wakersBytes(1));
  const wakers = openWakers(memory);
  let waits = 0;
  const counting: Wakers = {
    ...wakers,
    wait: (thread) => {
      waits++;
      return wakers.wait(thread);
    },
  };
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(counting), CALLBACKS);
  wakers.join();
  for (let k = 0; k < 100; k++) shell.run();
  expect(waits).toBe(1);
  wakers.wake(0);
  await until(() => waits > 1);
  for (let k = 0; k < 100; k++) shell.run();
  expect(waits).toBe(2);
  expect(wakers.runnable()).toBe(0);
});

test('what the first message of several leads to is visible before the second one is handled', () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(2)));
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(wakers), CALLBACKS);
  const MESSAGES = 1000;
  let handled = 0;
  /** How many had been handled when something became visible, and when a turn ended. */
  const visible = new Set<number>();
  const turns: number[] = [];
  const out = { dirty: false, to: 1, publish: () => visible.add(handled) };
  const lane = {
    ...{ from: 1, late: false, release: () => {}, depth: () => MESSAGES - handled },
    ...{ peek: () => (handled < MESSAGES ? 0 : -1), empty: () => handled === MESSAGES },
  };
  const mailbox = mailboxOf(() => {}, {
    polled: [lane],
    handle: () => {
      handled++;
      shell.touch(out);
    },
    account: { ...UNCOUNTED, waiting: () => turns.push(handled) },
  });
  wakers.join();
  shell.pollSet.active.push(mailbox as unknown as Mailbox);
  while (handled < MESSAGES) {
    shell.run();
    Reflect.set(shell, 'queued', false); // This simulates the event loop turn that the shell has requested.
  }
  // Steps as short as these are made visible in groups.
  expect(visible.size).toBeLessThan(MESSAGES / 2);
  for (const end of turns.filter((n) => n < MESSAGES)) expect(visible).toContain(end + 1);
});

test('of two senders whose lanes are full neither is served more than a turn ahead of the other', () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(wakers), CALLBACKS);
  const MESSAGES = 1000;
  const handled = [0, 0];
  const leads: number[] = [];
  /** Who was served first in each pass. */
  const first: number[] = [];
  const lanes = [0, 1].map((from) => ({
    ...{ from, late: false, release: () => {}, depth: () => MESSAGES - handled[from]! },
    ...{ peek: () => (handled[from]! < MESSAGES ? 0 : -1) },
    empty: () => handled[from] === MESSAGES,
  }));
  let begins = true;
  const mailbox = mailboxOf(() => {}, {
    polled: lanes,
    handle: ({ from }: { readonly from: number }) => {
      if (begins) first.push(from);
      begins = false;
      handled[from]!++;
      leads.push(Math.abs(handled[0]! - handled[1]!));
    },
    account: {
      ...UNCOUNTED,
      waiting: () => {
        begins = true;
      },
    },
  });
  wakers.join();
  shell.pollSet.active.push(mailbox as unknown as Mailbox);
  while (handled[0]! + handled[1]! < 2 * MESSAGES) {
    shell.run();
    Reflect.set(shell, 'queued', false); // This simulates the event loop turn that the shell has requested.
  }
  expect(Math.max(...leads)).toBeLessThanOrEqual(64);
  expect(first.length).toBeGreaterThan(MESSAGES / 64);
  expect(first).toEqual(first.map((_, pass) => pass % 2));
});

test('a thread spins after short gaps, and not for what follows a long one', async () => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  let looks = 0;
  const counting: Wakers = {
    ...wakers,
    // The shell calls this before it spins, so the calls count its attempts to spin.
    busy: () => {
      looks++;
      return 99;
    },
  };
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 50 }, machineOf(counting), CALLBACKS);
  const mailbox = mailboxOf(() => void mailbox.local.shift(), {
    account: UNCOUNTED,
  });
  wakers.join();
  shell.pollSet.active.push(mailbox as unknown as Mailbox);
  const handleOne = (): number => {
    const before = looks;
    mailbox.local.push(1);
    shell.run();
    return looks - before;
  };
  for (let k = 0; k < 1000; k++) handleOne();
  expect(looks).toBeGreaterThan(0);
  await new Promise((over) => setTimeout(over, 5));
  expect(handleOne()).toBe(0);
});

/** A shell whose thread may block. Each blocking wait calls `dozing`, which returns whether a message has arrived. */
const dozer = (dozing: () => boolean, may: { readonly block: boolean; readonly doze: boolean }) => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  wakers.join();
  const told: Wakers = { ...wakers, doze: dozing };
  const on = { ...CALLBACKS, mayBlock: () => may.block };
  const shell = new Shell({ thread: 0, cores: 2, spinUs: 0 }, machineOf(told), on);
  const mailbox = mailboxOf(() => void mailbox.local.shift(), {
    account: UNCOUNTED,
    mayBlock: () => may.doze,
  });
  shell.pollSet.active.push(mailbox as unknown as Mailbox);
  return { shell, mailbox };
};

test('a thread dozes once after its work, where neither it nor its actors need the event loop', () => {
  const may = { block: true, doze: true };
  let dozes = 0;
  const { shell, mailbox } = dozer(() => {
    dozes++;
    return false;
  }, may);
  const work = (): number => {
    const before = dozes;
    mailbox.local.push(1);
    shell.run();
    return dozes - before;
  };
  expect(work()).toBe(1);
  shell.run();
  expect(dozes).toBe(1);
  expect(work()).toBe(1);
  may.doze = false;
  expect(work()).toBe(0);
  Object.assign(may, { block: false, doze: true });
  expect(work()).toBe(0);
});

test('the event loop gets its turn while messages come as often as a thread dozes', async () => {
  let dozes = 0;
  const { shell, mailbox } = dozer(
    () => {
      const endMs = performance.now() + 0.5;
      while (performance.now() < endMs);
      if (++dozes < 500) mailbox.local.push(1);
      return dozes < 500;
    },
    { block: true, doze: true },
  );
  mailbox.local.push(1);
  const turns: number[] = [];
  const timer = setInterval(() => turns.push(dozes), 1);
  shell.run();
  await until(() => dozes >= 500);
  clearInterval(timer);
  // The 250 ms of half-millisecond waits must span several event loop turns, but not take one turn each.
  expect(turns.length).toBeGreaterThan(5);
  expect(new Set(turns).size).toBeLessThan(250);
});
