/** The network's thread frees its large buffers early, which must never show in a message. */
import { expect, test } from 'vitest';
import { blob, type RuntimeEvent, shared, struct } from '#runtime/library.ts';
import { forOneFrame, giveBackBlobs, lent, SMALL_BYTES } from '#runtime/remote/buffers.ts';
import { framed, framesFrom, KEPT_BYTES } from '#runtime/remote/frames.ts';
import { HEADER_BYTES, Outgoing } from '#runtime/remote/outgoing.ts';
import { fieldsFrom, itemsFrom, itemsTo, plainItem } from '#runtime/remote/wire.ts';
import { until } from '#test/kit/actors/system.ts';
import { type Random, random } from '#test/kit/simulator/random.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { far, near, sumsOf } from './mirror.ts';
import { nodesOf } from './pair.ts';

const RESTARTS = { intensity: { restarts: 1000 }, backoff: { firstMs: 1, mostMs: 1 } };
const large = () => new Uint8Array(SMALL_BYTES).fill(7);

test('only a large blob with memory of its own is freed, and the message can still be copied', () => {
  const given = {
    ...{ whole: large(), view: large(), small: Uint8Array.of(1) },
    ...{ part: new Uint8Array(2 * SMALL_BYTES).subarray(1), wrong: 'x'.repeat(SMALL_BYTES) },
  };
  const message = { kind: 'note', ...given };
  giveBackBlobs({ whole: blob, view: shared, small: blob, part: blob, wrong: blob }, message);
  expect(given.whole.buffer.detached).toBe(true);
  expect(structuredClone(message)).toEqual({ kind: 'note', ...given, whole: new Uint8Array() });
  expect([given.view.length, given.small.length]).toEqual([SMALL_BYTES, 1]);
});

test('a body is freed once it is in its frame, but only if it was meant for one', () => {
  const [once, kept] = [forOneFrame(large()), large()];
  const sent: Uint8Array[] = [];
  const outgoing = new Outgoing(
    (frame) => sent.push(...itemsFrom(frame, HEADER_BYTES).map(({ body }) => body)),
    () => {},
  );
  for (const body of [once, kept]) outgoing.post(plainItem('ask', 1, { body }));
  outgoing.hurry();
  expect([sent, once.length, kept.length]).toEqual([[large(), large()], 0, SMALL_BYTES]);
});

test('a frame that is too large for the reused memory is freed after it has been read', () => {
  const frames: Uint8Array[] = [];
  const read = framesFrom(2 * KEPT_BYTES, (frame) => frames.push(frame, frame.slice()));
  const bytes = framed(new Uint8Array(KEPT_BYTES).fill(7));
  for (const part of [bytes.subarray(0, 100), bytes.subarray(100)]) read(part);
  expect(frames.map(({ length }) => length)).toEqual([0, KEPT_BYTES]);
});

test('a large blob among small items is copied once, and keeps nothing else in memory', () => {
  const body = new Uint8Array(4 + SMALL_BYTES);
  new DataView(body.buffer).setUint32(0, SMALL_BYTES, true);
  const bodies = [Uint8Array.of(1), body, Uint8Array.of(2)];
  const items = itemsFrom(itemsTo(bodies.map((one) => plainItem('tell', 1, { body: one }))));
  expect(items.map((item) => item.body)).toEqual(bodies);
  const { data } = fieldsFrom(struct({ data: blob }), lent(items[1]!.body)) as { data: Uint8Array };
  expect(data.buffer).toBe(items[1]!.body.buffer);
  expect(data.buffer.byteLength).toBe(body.length);
});

const SIZES = [0, 100, SMALL_BYTES, 40_000, 300_000, KEPT_BYTES];
const bytesOf = (rng: Random, sizes: readonly number[]) => {
  const filler = Uint8Array.from({ length: 251 }, () => rng.int(0, 255));
  return new Uint8Array(Buffer.alloc(rng.pick(sizes), filler));
};

const openMirrors = async () => {
  const module = new URL('./mirror.ts', import.meta.url);
  const children = [
    { name: 'near', at: 'home', module, actor: 'mirror' },
    { name: 'far', at: 'away', module, actor: 'mirror' },
  ];
  const rng = random(15);
  const messages = Array.from({ length: 20 }, (_, k) => ({
    ...{ n: k + 1, whole: bytesOf(rng, [...SIZES, 2 << 20]), view: bytesOf(rng, SIZES) },
    parts: [bytesOf(rng, SIZES), bytesOf(rng, SIZES)],
  }));
  const sums = messages.map(sumsOf);
  const [handled, faults] = [new Set<string>(), [] as string[]];
  const watch = (event: RuntimeEvent): void => {
    // The use of a freed buffer may crash a stand-in, which a repeated delivery would hide.
    if (event.kind === 'crash' && event.crash.path !== 'far') faults.push(event.crash.error);
    if (event.kind !== 'log' || !('sums' in event.fields)) return;
    const what = `${event.text} ${event.fields.n}`;
    handled.add(what);
    if (`${event.fields.sums}` !== `${sums[Number(event.fields.n) - 1]}`) faults.push(what);
  };
  // With so few slabs, some messages and answers have to wait in their stand-ins, and others do not.
  const tree = { children, at: 'home', slabs: { count: 8, bytes: KEPT_BYTES }, ...RESTARTS };
  const start = await nodesOf(['home', 'away']);
  const [home] = await Promise.all([start('home', tree, watch), start('away', tree, watch)]);
  await until(async () => (await home.ask(far, { kind: 'reflect', ...messages[0]! })).ok);
  return { home, messages, sums, handled, faults };
};

test('messages and answers of all sizes arrive whole between two nodes (seed 15)', async () => {
  const { home, messages, sums, handled, faults } = await openMirrors();
  const answers = await Promise.all(
    messages.flatMap((message) => [
      home.ask(far, { kind: 'reflect', ...message }, PATIENCE_MS),
      home.ask(near, { kind: 'relay', ...message }, PATIENCE_MS),
    ]),
  );
  expect(answers.map((answer) => (answer.ok ? sumsOf(answer.value) : answer))).toEqual(
    sums.flatMap((one) => [one, one]),
  );
  await until(() => handled.size === 2 * messages.length);
  expect(faults).toEqual([]);
});

test('large deliveries are repeated whole to a receiver that crashes (seed 15)', async () => {
  const { home, messages, handled, faults } = await openMirrors();
  const outcomes = await Promise.all(
    messages.map((message) => home.deliver(far, { kind: 'trap', ...message }, PATIENCE_MS)),
  );
  await until(() => handled.size === messages.length);
  expect([outcomes.filter(({ ok }) => !ok), faults]).toEqual([[], []]);
});
