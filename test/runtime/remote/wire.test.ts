import { expect, test } from 'vitest';
import {
  address,
  addressOf,
  list,
  oneOf,
  optional,
  question,
  shared,
  str,
  struct,
  u32,
} from '#runtime/actor.ts';
import {
  fieldsFrom,
  fingerprintOf,
  itemsFrom,
  itemsTo,
  jsonOf,
  layoutsOf,
  misfit,
  plainItem,
} from '#runtime/remote/wire.ts';
import { random } from '#test/kit/simulator/random.ts';

const of = (declaration: Parameters<typeof address>[1]) =>
  address('scorer', declaration).declaration;
const fields = { id: u32, tags: list(struct({ name: str })) };

test('releases may differ in optional fields and in whole messages, and what does not fit is named', () => {
  const ours = of({ score: question(fields, { value: u32 }), rows: { rows: shared } });
  const more = { score: question({ ...fields, hint: optional(str) }, { value: u32 }), stop: {} };
  expect(misfit(ours, ours)).toBeUndefined();
  expect([misfit(ours, of(more)), misfit(of(more), ours)]).toEqual([undefined, undefined]);
  const cases = [
    [{ score: question({ ...fields, id: str }, { value: u32 }) }, 'score.id differs'],
    [{ score: question({ id: u32 }, { value: u32 }) }, 'score.tags is known to one'],
    [{ score: question(fields, { value: str }) }, 'score.answer.value differs'],
    [{ score: fields }, 'score is a question and told'],
  ] as const;
  for (const [theirs, fault] of cases) expect(misfit(ours, of(theirs))).toContain(fault);
});

test.each(['toString', 'constructor'])(
  'a message or an optional field named %s may be new in a release',
  (name) => {
    const ours = of({ score: fields });
    for (const more of [
      of({ score: fields, [name]: fields }),
      of({ score: { ...fields, [name]: optional(str) } }),
    ]) {
      expect([misfit(ours, more), misfit(more, ours)]).toEqual([undefined, undefined]);
    }
  },
);

test('a protocol may carry an address of its own kind, and other protocols keep their text', () => {
  const ringOf = (name: string, more = {}) => {
    const self = address(name, {});
    return Object.assign(self.declaration, { link: { next: addressOf(self), ...more } });
  };
  const [ours, newer] = [ringOf('ring'), ringOf('ring', { hint: optional(str) })];
  expect(fingerprintOf(ours)).toBe(fingerprintOf(ringOf('ring')));
  expect(fingerprintOf(ours)).not.toBe(fingerprintOf(newer));
  expect(misfit(ours, JSON.parse(jsonOf(newer)))).toBeUndefined();
  expect(misfit(ours, ringOf('chain'))).toBe('link.next differs');
  const other = addressOf(address('other', { score: fields }));
  const plain = of({ score: fields, pair: { first: other, second: other } });
  expect(jsonOf(plain)).toBe(JSON.stringify(plain));
});

test('a body that no lane could take is refused', () => {
  const [layout] = layoutsOf(of({ note: { text: str, way: oneOf('in', 'out') } }));
  const body = (length: number, way: number): Uint8Array => {
    const head = Buffer.alloc(4);
    head.writeUInt32LE(length);
    return Buffer.concat([head, Buffer.alloc(length, 'x'), Buffer.of(way)]);
  };
  const read = (length: number, way: number) => fieldsFrom(layout!.message, body(length, way));
  expect(read(0x7fff, 1)).toEqual({ text: 'x'.repeat(0x7fff), way: 'out' });
  expect(() => read(0x8000, 1)).toThrow('text has 32768 bytes, limit 32767');
  expect(() => read(1, 2)).toThrow('it is none of its words');
});

const seed = 1;
test(`damaged frames are refused, or read as no more than they are (seed ${seed})`, () => {
  const chance = random(seed);
  const trace = [1, -2, 3, 4, 5, 6] as const;
  const items = [1, 2, 3].map((n) =>
    plainItem('tell', n >> 1, { trace, kind: 7, leftMs: 0.5, body: new Uint8Array(n).fill(n) }),
  );
  const frame = itemsTo(items);
  const arrived = Buffer.from(frame);
  const read = itemsFrom(arrived);
  arrived.fill(0);
  expect(read).toEqual(items);
  expect(() => itemsFrom(Buffer.concat([frame, frame]))).toThrow('after the last item');
  for (let length = 0; length < frame.length; length++) {
    expect(() => itemsFrom(frame.subarray(0, length))).toThrow(RangeError);
  }
  for (let k = 0; k < 500; k++) {
    const damaged = frame.slice();
    damaged[chance.int(0, damaged.length - 1)] = chance.int(0, 255);
    try {
      expect(itemsFrom(damaged).length).toBeLessThanOrEqual(items.length);
    } catch (error) {
      expect(error).toBeInstanceOf(RangeError);
    }
  }
});
