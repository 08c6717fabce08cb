/** Everyday JavaScript either works in an actor, or is named as a mistake. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { bounded } from '#runtime/control/bounded.ts';
import { encodeValue } from '#runtime/flight/encode.ts';
import { warnOfNewState } from '#runtime/mailbox/misuse.ts';
import { errorTexts } from '#runtime/system/as-error.ts';
import { redact } from '#runtime/topology/secrets.ts';
import { actor, type TestSystem, testSystem, until } from '#test/kit/actors/system.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { idioms } from './fixtures/idioms.ts';

let system: TestSystem;
beforeAll(async () => {
  system = await testSystem([actor('idioms', fixture('idioms'))]);
});
afterAll(() => system.end());

const logged = (words: RegExp, from = 0) =>
  until(() =>
    system.seen
      .slice(from)
      .flatMap((e) => (e.kind === 'log' ? e.text : []))
      .find((text) => words.test(text)),
  );

test.each(['transact', 'enter'] as const)(
  'the transaction of the method %s does not reach the next command',
  async (kind) => {
    const before = system.seen.length;
    await system.tell(idioms, { kind });
    expect(await logged(/^transaction/, before)).toBe('transaction: undefined');
  },
);

test('a cause that cannot be read does not hide its error', () => {
  const error = Object.defineProperty(new Error('real'), 'cause', { get: () => JSON.parse('') });
  expect(errorTexts(error).stack).toBe(error.stack);
});

test('what a step returns by accident is neither read nor named', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const log = vi.fn();
  for (const result of [proxy, new Uint8Array(1), { 0: 1 }, 7, null]) {
    const mailbox = { state: { 0: 0, length: 0 }, actor: { self: idioms } };
    warnOfNewState({ log } as never, mailbox as never, result);
  }
  expect(log).not.toHaveBeenCalled();
});

test('a step that returns a new state is named', async () => {
  await system.tell(idioms, { kind: 'reduce' });
  expect(await logged(/new state/)).toMatch(/^step of idioms/);
});

test('a shared field within another is named at the start', async () => {
  await logged(/^unused\.answer\.deep of idioms .* use `blob`/);
  const texts = system.seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
  const named = texts.filter((text) => text.includes('`shared`')).map((text) => text.split(' ')[0]);
  expect(named).toEqual(['unused.maybe', 'unused.many', 'unused.answer.deep']);
});

test('a row of a database keeps its meaning', async () => {
  const row = { price: null, isPaid: null, note: null, id: '42', body: [1, -1] };
  expect(await system.ask(idioms, { kind: 'echo', ...row } as never, PATIENCE_MS)).toEqual({
    ok: true,
    value: { id: 42n, body: Uint8Array.of(1, 255) },
  });
});

test('an object with valueOf reaches the program as its number', async () => {
  expect(await system.ask(idioms, { kind: 'price' }, PATIENCE_MS)).toMatchObject({
    value: { value: 5 },
  });
});

test.each([
  ['blob', new ArrayBuffer(3), 'a Uint8Array, got ArrayBuffer'],
  ['shared', new ArrayBuffer(3), 'a Uint8Array, got ArrayBuffer'],
  ['nested', new Blob(['abc']), 'a Uint8Array, got Blob'],
  ['list', new Set(['a']), 'an array, got Set'],
  ['blob', 'hello', 'a Uint8Array, got string'],
  ['blob', null, 'a Uint8Array, got null'],
  ['shared', Float32Array.of(0.5), 'a Uint8Array, got Float32Array'],
  ['nested', Int16Array.of(1000), 'a Uint8Array, got Int16Array'],
  ['fixed', 'ab', 'a Uint8Array, got string'],
  ['list', [['a']], 'text, got Array'],
  ['id', 5, 'a bigint, got number'],
  ['count', 5n, 'a number, got bigint'],
])('a %s value that would arrive empty or garbled is refused', async (kind, value, text) => {
  await expect(system.tell(idioms, { kind, value } as never)).rejects.toThrow(
    `${kind}.value: expected ${text}`,
  );
});

test('a crash names the causes of its error, without their messages', async () => {
  await system.tell(idioms, { kind: 'fetch' });
  const { crash } = await until(() => system.seen.find((event) => event.kind === 'crash'));
  expect(crash.stack.match(/^caused by.*/gm)).toEqual([
    'caused by AggregateError',
    'caused by Error ECONNREFUSED',
  ]);
  expect(crash.stack).not.toContain('hush');
});

test('a stop names a running command that no close waits for', async () => {
  await system.tell(idioms, { kind: 'save' });
  await expect.poll(() => system.whenIdle(0)).toMatchObject({ busy: [{ reason: 'io save' }] });
  await system.inside.restart('idioms');
  expect(await logged(/cut off/)).toContain('its io command save');
});

test("the credentials in Node's HTTP requests are masked wherever values are shown", () => {
  const request = {
    rawHeaders: [
      'Authorization',
      'Bearer hush',
      'Vary',
      'Cookie',
      'Host',
      'shop',
      'Cookie',
      'id=hush',
    ],
    _header: 'GET / HTTP/1.1\r\nX-Api-Key: hush\r\nHost: shop\r\n\r\n',
  };
  const bounds = { depthMax: 5, entriesMax: 50, textMax: 500, valuesMax: 100 };
  for (const shown of [redact(request), bounded(request, bounds), encodeValue(request)]) {
    expect(JSON.stringify(shown)).not.toContain('hush');
    expect(JSON.stringify(shown)).toMatch(/"Host","shop".*Host: shop/);
  }
});
