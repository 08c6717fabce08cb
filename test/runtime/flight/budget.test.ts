/** What crash reports keep of large messages is bounded for a whole thread. */
import fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { FlightRecorder } from '#runtime/flight/recorder.ts';
import { messageSize } from '#runtime/mailbox/message-size.ts';
import { recorder } from '#runtime/recorder.ts';
import fragile from './fixtures/fragile.ts';

const MIB = 1 << 20;
const payload = new Uint8Array(20 * MIB);
const open: FlightRecorder[] = [];
let atMs = 0;
const closeAll = () => {
  for (const flight of open.splice(0)) flight.close();
};
afterEach(closeAll);

const actor = (now = () => 0) => {
  const flight = new FlightRecorder(fragile, {}, 32, now);
  open.push(flight);
  const state = fragile.core.init({});
  /** Returns the state before the message. */
  const receive = (size: number) => {
    const before = structuredClone(state);
    const message = { kind: 'add', n: 1, bytes: payload.subarray(0, size) };
    atMs += 20;
    flight.time(atMs);
    flight.keep(message, state);
    fragile.core.step(state, message, recorder(), atMs);
    return before;
  };
  const sizes = (): number[] =>
    flight.kept().map(({ message }) => Reflect.get(message, 'bytes')?.length ?? 0);
  return { flight, receive, sizes };
};

test.each([
  [1, 20 * MIB, 40],
  [20, MIB, 40],
  [500, MIB, 1],
])('%i actors with messages of %i bytes keep 16 MiB beside the newest', (count, size, rounds) => {
  const actors = Array.from({ length: count }, () => actor());
  for (let k = 0; k < rounds; k++) for (const { receive } of actors) receive(size);
  const sizes = actors.flatMap((one) => one.sizes());
  expect(sizes.at(-1)).toBe(size);
  expect(sizes.reduce((sum, one) => sum + one)).toBeLessThanOrEqual(16 * MIB + size);
});

test('neither a quiet actor nor a crashed one loses messages to a busy neighbour', () => {
  const [quiet, crashed, busy] = [actor(), actor(), actor()];
  quiet.receive(MIB);
  crashed.receive(20 * MIB);
  crashed.flight.close();
  for (let k = 0; k < 100; k++) busy.receive(MIB);
  expect([quiet.sizes(), crashed.sizes()]).toEqual([[MIB], [20 * MIB]]);
  expect(busy.flight.kept().map(({ message }) => message.kind)).toEqual(Array(32).fill('add'));
});

test('messages that have left the recorder no longer count', () => {
  const { receive, sizes } = actor();
  for (let k = 0; k < 500; k++) receive(200_000);
  expect(sizes()).toEqual(Array(32).fill(200_000));
});

test('the state before a crash is right, and unknown only where copies cost too much', () => {
  const sizes = fc.array(fc.constantFrom(0, MIB, 9 * MIB), { minLength: 1, size: 'medium' });
  const property = fc.property(sizes, fc.boolean(), (script, isCostly) => {
    closeAll();
    let ms = 0;
    const { flight, receive } = actor(() => (isCostly ? ms++ : 0));
    const state = script.map(receive).at(-1);
    const before = flight.before();
    if (before.known || !isCostly) expect(before).toEqual({ known: true, state });
  });
  fc.assert(property, { seed: 20_270_101 });
});

const bytes = payload.subarray(0, MIB);
const rows = Array.from({ length: 4096 }, () => ({ text: 'x'.repeat(256) }));
test.each([
  ['a text', { text: 'x'.repeat(MIB) }, 1],
  ['a long list', { rows }, 1],
  ['bytes after a long list', { rows, bytes }, 2],
  ['the same in an answer', { result: { ok: true, value: { rows, bytes } } }, 2],
  ['a map', { files: new Map([['a', bytes]]) }, 1],
  ['shared memory', { view: new Uint8Array(new SharedArrayBuffer(MIB)) }, 0],
])('the size of %s', (_, message, mib) => {
  expect(Math.round(messageSize(message) / MIB)).toBe(mib);
});

test('a message that refers to itself or whose getter throws has a size', () => {
  const circle: unknown[] = Array(1000);
  expect(messageSize({ circle: circle.fill(circle) })).toBeGreaterThan(0);
  const get = () => JSON.parse('{');
  expect(messageSize(Object.defineProperty({}, 'first', { get, enumerable: true }))).toBe(0);
});
