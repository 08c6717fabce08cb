/** The program's large messages wait on its own thread. Sizes are only claimed here, so that gigabytes cost nothing. */
import fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ProgramWindow } from '#runtime/system/program-window.ts';

const MIB = 1 << 20;
const NEVER = Number.POSITIVE_INFINITY;
const settled = () => new Promise(setImmediate);

/** A thread whose actors take a step when `step` is called, and never answer. */
const thread = (offHeapMb?: number) => {
  const posted: { actor: number; n: number; mib: number; begin: () => void }[] = [];
  const ended = new Set<number>();
  const post = (actor: number, message: object, begin = () => {}) =>
    void posted.push({ actor, begin, ...(message as { n: number; mib: number }) });
  const window = new ProgramWindow(
    {
      tell: (actor, message) => new Promise((begin) => post(actor, message, begin)),
      ask: (actor, message, _, begin) => new Promise(() => post(actor, message, begin)),
    },
    offHeapMb,
  );
  const send = (verb: 'tell' | 'ask', actor: number, mib: number, n = 0, last = NEVER) => {
    const message = { kind: 'upload', n, mib };
    return window[verb](
      { actor, message, bytes: mib * MIB, hasEnded: () => ended.has(actor) },
      last,
    );
  };
  const handled: typeof posted = [];
  const step = async (actor: number) => {
    const at = posted.findIndex((one) => one.actor === actor);
    if (at < 0) return;
    handled.push(...posted.splice(at, 1));
    handled.at(-1)!.begin();
    await settled();
  };
  return { window, posted, handled, ended, send, step };
};

test('every message arrives once and in order, and the thread never holds much more than 70 % of its limit', async () => {
  const verb = fc.constantFrom('tell', 'ask', 'step');
  const acts = fc.array(fc.tuple(verb, fc.nat(7), fc.constantFrom(0, 1, 20)), { size: 'medium' });
  const property = fc.asyncProperty(acts, fc.constantFrom(8, 128), async (script, limit) => {
    const { posted, handled, send, step } = thread(limit);
    const sent: { actor: number; n: number }[] = [];
    for (const [n, [act, actor, mib]] of script.entries()) {
      if (act === 'step') await step(actor);
      else {
        void send(act, actor, mib, n);
        sent.push({ actor, n });
      }
      expect(posted.reduce((sum, one) => sum + one.mib, 0)).toBeLessThan(0.7 * limit + 20);
    }
    while (posted.length > 0) await step(posted[0]!.actor);
    const order = (all: typeof sent) => all.toSorted((a, b) => a.actor - b.actor).map(({ n }) => n);
    expect(order(handled)).toEqual(order(sent));
  });
  await fc.assert(property, { seed: 20_270_101 });
});

test('a stuck actor blocks no neighbour, and questions to it are refused beyond 4 GiB', async () => {
  const { posted, send } = thread();
  for (let k = 0; k <= 128; k++) void send('ask', 0, 32);
  void send('ask', 1, 32);
  expect(posted.map(({ actor }) => actor)).toEqual([0, 1]);
  expect(await send('ask', 0, 32)).toMatchObject({ error: 'mailbox-full' });
});

test('a question that expires while it waits is never posted', async () => {
  const { posted, send } = thread();
  void send('tell', 0, 32, 1);
  const expiring = send('ask', 0, 1, 2, 1);
  void send('tell', 0, 0, 3);
  expect(await expiring).toMatchObject({ error: 'timeout' });
  expect(posted.map(({ n }) => n)).toEqual([1, 3]);
});

test('what waits for an actor that has ended does not reach the next one in its place', async () => {
  const { window, posted, ended, send } = thread();
  const [, told, asked] = [send('tell', 0, 32), send('tell', 0, 1), send('ask', 0, 1)];
  ended.add(0);
  window.pump(0);
  await told;
  expect(await asked).toMatchObject({ error: 'target-restarted' });
  expect(posted).toHaveLength(1);
});

test('no timer keeps the messages for a thread that has ended', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { window, send } = thread();
  for (let k = 0; k < 3; k++) void send('ask', 0, 32);
  expect(vi.getTimerCount()).toBe(2);
  window.close();
  expect(vi.getTimerCount()).toBe(0);
});
