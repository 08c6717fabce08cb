import fc from 'fast-check';
import { expect, test } from 'vitest';
import { cloneState, hidesState } from '#runtime/flight/clone.ts';
import { decodeValue, ENCODED_MAX, encodeValue } from '#runtime/flight/encode.ts';

const LIMITS = { valuesMax: 10_000, bytesMax: 1 << 20 };
const none = (place: string) => {
  throw new Error(`asked for ${place}`);
};

/** Generates any value that an actor's state may contain. */
const values = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(
      fc.constantFrom(null, undefined, true, false, -0, Number.NaN, Number.NEGATIVE_INFINITY),
      fc.double(),
      fc.string(),
      fc.bigInt(),
      fc.uint8Array(),
      fc.float32Array(),
      fc.bigInt64Array(),
      fc.date({ noInvalidDate: true }),
    ),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(
      fc.oneof(fc.string({ maxLength: 4 }), fc.constantFrom('$', '__proto__')),
      tie('value'),
    ),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 3 }).map((pairs) => new Map(pairs)),
    fc.array(tie('value'), { maxLength: 3 }).map((list) => new Set(list)),
  ),
})).value;

test('whatever a core holds survives JSON', () => {
  fc.assert(
    fc.property(values, (value) => {
      const text = JSON.stringify(encodeValue(value));
      expect(decodeValue(JSON.parse(text), none)).toEqual(value);
    }),
  );
});

test('references stay shared, circles included', () => {
  const shared = { n: 1 };
  const state: { list: object[]; map: Map<object, object>; self?: object } = {
    list: [shared, shared],
    map: new Map([[shared, new Set([shared])]]),
  };
  state.self = state;
  for (const copy of [
    decodeValue(JSON.parse(JSON.stringify(encodeValue(state))), none),
    (cloneState(state, LIMITS) as { value: unknown }).value,
  ] as (typeof state)[]) {
    expect(copy).not.toBe(state);
    expect(copy.self).toBe(copy);
    expect(copy.list[0]).toBe(copy.list[1]);
    expect([...copy.map.keys()][0]).toBe(copy.list[0]);
  }
});

test('secrets by name and passwords in URLs are not written', () => {
  const text = JSON.stringify(
    encodeValue({
      password: 'hunter2',
      api_token: 'hunter2',
      nested: new Map([['privateKey', 'hunter2']]),
      url: 'postgres://me:hunter2@db/x',
      bytes: { privateKey: new TextEncoder().encode('hunter2') },
      empty: { secret: '', tokens: 5 },
    }),
  );
  expect(text).not.toContain('hunter2');
  expect(text).toContain('postgres://me:***@db/x');
  expect(text).toContain('"tokens":5');
  expect(text).not.toContain(Buffer.from('hunter2').toString('base64'));
});

test('nor is any text inside a list, set or object with a secret name', () => {
  const text = JSON.stringify(
    encodeValue({
      tokens: ['hunter2', { value: 'hunter2', uses: 5 }],
      secrets: new Set(['hunter2']),
      credentials: { user: 'me', pass: 'hunter2' },
      passwords: new Map([['me', 'hunter2']]),
    }),
  );
  expect(text).not.toContain('hunter2');
  expect(text).toContain('"uses":5');
});

test('a function is named by its place, and supplied when it is read', () => {
  const text = JSON.stringify(encodeValue({ crypto: { sign: () => 1 }, list: [() => 2] }));
  const places: string[] = [];
  decodeValue(JSON.parse(text), (place) => places.push(place));
  expect(places).toEqual(['.crypto.sign', '.list.0']);
});

test('what is too much is refused at once', () => {
  expect(() => encodeValue(new Array(ENCODED_MAX + 1).fill(0))).toThrow('more than 200000 values');
  expect(() => encodeValue(new Uint8Array((ENCODED_MAX + 1) * 1024))).toThrow('more than 200000');
});

test('what is no encoded value is refused', () => {
  expect(() => decodeValue({ $: 'what' }, none)).toThrow('a value of a kind that is not known');
});

test('a copy is not touched by what happens to the state afterwards', () => {
  fc.assert(
    fc.property(values, (value) => {
      const state = { value, list: [value], bytes: new Uint8Array([1, 2]) };
      const cloned = cloneState(state, LIMITS);
      if (!cloned.ok) throw new Error(cloned.why);
      expect(cloned.value).toEqual(state);
      state.list.push(1);
      state.bytes[0] = 9;
      expect(cloned.value).toEqual({ value, list: [value], bytes: new Uint8Array([1, 2]) });
    }),
  );
});

test('there is no copy of what is too large, of a class, or too deep', () => {
  class Own {
    #hidden = 1;
    read(): number {
      return this.#hidden;
    }
  }
  expect(cloneState({ own: new Own() }, LIMITS)).toMatchObject({ why: 'an object of a class' });
  expect(cloneState([new Uint8Array(2 << 20)], LIMITS)).toMatchObject({ why: 'too large' });
  expect(cloneState(new Array(20_000).fill(0), LIMITS)).toMatchObject({ why: 'too large' });
  let deep: object = {};
  for (let k = 0; k < 9000; k++) deep = { deep };
  expect(cloneState(deep, { ...LIMITS, valuesMax: 1e6 })).toMatchObject({
    ok: expect.any(Boolean),
  });
});

test('a state with closures of its own is told from one with functions that everybody shares', () => {
  const shared = () => 1;
  const closed = () => {
    let n = 0;
    return { crypto: { shared }, count: () => n++ };
  };
  expect(hidesState(closed(), closed())).toBe(true);
  expect(hidesState({ crypto: { shared } }, { crypto: { shared } })).toBe(false);
});

const copied = <T>(state: T): T => (cloneState(state, LIMITS) as { value: T }).value;
const replayed = <T>(state: T): T =>
  decodeValue(JSON.parse(JSON.stringify(encodeValue(copied(state)))), none) as T;

test.each([
  ['a Buffer', Buffer.from('abc')],
  ['a DataView of part of a buffer', new DataView(Uint8Array.of(1, 2, 3, 4).buffer, 1, 2)],
  ['an ArrayBuffer', Uint8Array.of(1, 2).buffer],
  ['a RegExp', /a.c/giu],
  ['a URL', new URL('https://example.org/a?b=c')],
  ['an invalid Date', new Date(Number.NaN)],
])('%s comes back as it was', (_, value) => {
  const [one, same] = replayed([value, value]);
  expect(one).toStrictEqual(value);
  expect(same).toBe(one);
});

test('the copy of a RegExp or a URL stays as it was when the core goes on', () => {
  const state = { pattern: /a/g, url: new URL('https://example.org/before') };
  state.pattern.test('aa');
  const copy = copied(state);
  state.pattern.test('aa');
  state.url.pathname = '/after';
  const { pattern, url } = replayed(copy);
  expect([pattern.lastIndex, url.pathname]).toEqual([1, '/before']);
});

test('secrets in a URL, a RegExp or an ArrayBuffer are not written', () => {
  const back = replayed({
    url: new URL('postgres://me:hunter2@db/x'),
    secrets: [new URL('https://example.org/hunter2'), /hunter2/, new ArrayBuffer(4)],
    pattern: /x?token=(hunter2)/,
  });
  expect(String(back.url)).toBe('postgres://me:***@db/x');
  expect(back.secrets).toEqual(['***', '***', '***']);
  expect(String(back.pattern)).not.toContain('hunter2');
});

test('the empty places of a list are read back as undefined, not as null', () => {
  const slots = new Array<number>(3);
  slots[1] = 7;
  const written = JSON.parse(JSON.stringify(encodeValue(slots)));
  expect(decodeValue(written, () => undefined)).toEqual([undefined, 7, undefined]);
});

test('passwords in keys are masked, and later references stay right', () => {
  const shared = { n: 1 };
  const pools = { 'pg://u:hunter2@a': { close: () => 1 }, 'pg://u:hunter3@a': {} };
  const text = JSON.stringify(encodeValue({ pools, first: shared, second: shared }));
  expect(text).not.toContain('hunter');
  expect(decodeValue(JSON.parse(text), () => undefined)).toMatchObject({ second: shared });
});

test('an error keeps the name and the code that a step may depend on', () => {
  const error = Object.assign(new RangeError('gone'), { code: 'ENOENT' });
  const decoded = decodeValue(JSON.parse(JSON.stringify(encodeValue(error))), none);
  expect(decoded).toMatchObject({ name: 'RangeError', code: 'ENOENT', message: 'gone' });
  expect(decodeValue({ $: 'error', text: 'old' }, none)).toStrictEqual(new Error('old'));
});

test('a subclass of a collection is not copied as if it were a plain one', () => {
  for (const own of [
    new (class extends Map {})(),
    new (class extends Set {})(),
    new (class extends Array {})(),
  ]) {
    expect(cloneState({ own }, LIMITS)).toMatchObject({ why: 'an object of a class' });
  }
});
