/** A receiver gets what the sender passed to `fx`, however long the message waits and whatever the sender changes afterwards. */
import { expect, onTestFinished, test } from 'vitest';
import { compile } from '#native/lanes/layout.ts';
import { at, blob, list, optional, startSystem, str, u32 } from '#runtime/library.ts';
import { Snapshots } from '#runtime/mailbox/snapshots.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { reuser } from './fixtures/reuser.ts';
import { counted, numbersOf } from './scripts.ts';

const sender = at(reuser, '.sender');
const NEVER = Number.POSITIVE_INFINITY;

/** The two share a thread, so the receiver reads nothing during the sender's step. */
const start = async (depth: number, offHeapMb = 1024) => {
  const folder = temporaryFolder('snapshots-');
  const line = { actor: 'reuser', module: fixture('reuser') };
  const children = [
    { ...line, name: 'sender' },
    { ...line, name: 'receiver', thread: 'sender', mailbox: { depth } },
  ];
  const warnings: string[] = [];
  const system = await startSystem(
    { dataDir: folder.path, spares: 0, offHeapMb, children },
    (event) => {
      if (event.kind === 'log' && event.level === 'warn') warnings.push(event.text);
    },
  );
  onTestFinished(() => system.stop().then(folder.remove));
  const send = (by: 'tell' | 'ask' | 'deliver', count: number, bytes: number) =>
    system.ask(sender, { kind: 'send', by, count, bytes }, NEVER);
  const copied = async () => {
    const answer = await system.ask(sender, { kind: 'copied' }, NEVER);
    return answer.ok ? answer.value.bytes : answer.error;
  };
  return { system, send, copied, warnings };
};

test.each([
  ['tells that all have room', 'tell', 1000, 5, 5000],
  ['tells to a full mailbox', 'tell', 16, 50, 5000],
  ['questions to a full mailbox, and their answers', 'ask', 16, 50, 30_000],
  ['questions that wait for room for their answers', 'ask', 16_000, 4000, 1],
  ['deliveries', 'deliver', 16, 50, 40_000],
] as const)('%s arrive as they were sent', async (_, by, depth, count, bytes) => {
  const { system, send, copied, warnings } = await start(depth);
  const sent = [await send(by, count, bytes), await send(by, count, bytes)];
  expect(sent).toEqual(Array(2).fill({ ok: true, value: { refused: 1 } }));
  await counted(system, by === 'tell' ? 'receiver' : 'sender', 'done', 2 * count);
  expect(await copied()).toBe(0);
  for (const path of by === 'ask' ? ['receiver', 'sender'] : ['receiver']) {
    expect(await counted(system, path, 'done', 2 * count)).toBe(2 * count);
    expect(numbersOf(system, path)!.counters.right).toBe(2 * count);
  }
  expect(warnings).toEqual([]);
});

test('copies stay within a quarter of offHeapMb, the log says so, and a crash frees them', async () => {
  const { system, send, copied, warnings } = await start(16, 64);
  await system.inside.suspend('receiver');
  await send('deliver', 1000, 100_000);
  expect(await copied()).toBeGreaterThan(8 << 20);
  expect(await copied()).toBeLessThanOrEqual(16 << 20);
  await system.tell(sender, { kind: 'fall' });
  await until(async () => (await copied()) === 0);
  await system.stop();
  expect(warnings.filter((text) => text.includes('no longer copied'))).toHaveLength(1);
});

const budgeted = (countMax: number) => {
  const budget = { bytes: 0, count: 0, bytesMax: 1 << 20, countMax };
  const host = { snapshots: budget, pool: { memory: {} }, log: () => {} };
  const snapshots = new Snapshots({} as never, host as never, true);
  const protocol = compile({
    m: { data: blob, items: list(u32), a: optional(str), b: optional(str) },
  });
  const take = (data: Uint8Array, items: number[]) =>
    snapshots.take({} as never, protocol, { kind: 'm', data, items, a: 'text' });
  return { budget, snapshots, take };
};

test('large values of a broadcast count once, until their last message has left, and plain values never', () => {
  const { budget, snapshots, take } = budgeted(1000);
  const [data, items] = [new Uint8Array(2000), Array<number>(499).fill(1)];
  for (const one of Array.from({ length: 32 }, () => take(data, items))) {
    expect(budget).toMatchObject({ bytes: 4000, count: 2 });
    snapshots.release(one);
  }
  expect(budget).toMatchObject({ bytes: 0, count: 0 });
  expect(take(data, items).message.data).toEqual(data);
});

test('tiny copies are limited in number, because each takes far more of the heap than its bytes', () => {
  const { budget, take } = budgeted(10);
  for (let k = 0; k < 20; k++) take(new Uint8Array(1), []);
  expect(budget.count).toBe(10);
});
