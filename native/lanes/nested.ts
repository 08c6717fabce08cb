/**
 * Encodes lists, structs, optional fields and addresses as bytes, which travel like a blob. They can
 * be nested in each other to any depth.
 */
import { oncePer } from '#proto/once-per.ts';
import { type Field, LIST_ITEMS_MAX } from './fields.ts';
import type { TextBuffer } from './record.ts';

/** A `oneOf` travels as its word's place in one byte. */
export const WORDS_MAX = 256;

export const tooLate = (word: unknown): string =>
  `${String(word)} is not among the first ${WORDS_MAX} words of its oneOf: use atom`;

/** Names the class of an object, such as `ArrayBuffer` or `Set`, and the type of any other value. */
export const typeOf = (value: unknown): string =>
  value === null
    ? 'null'
    : typeof value === 'object'
      ? Object.prototype.toString.call(value).slice('[object '.length, -1)
      : typeof value;

/** A value without a length would arrive empty. */
const lengthOf = (values: ArrayLike<unknown>): number => {
  if (values?.length !== undefined) return values.length;
  throw new RangeError(`expected an array, got ${typeOf(values)}`);
};

const isByte = (item: unknown): boolean =>
  typeof item === 'number' && Number.isInteger(item) && item >= -128 && item <= 255;

/** A list of bytes, signed or not, can stand for a Uint8Array. A text or a Float32Array would arrive garbled. */
export const holdsBytes = (value: ArrayLike<unknown> | null | undefined): boolean =>
  value instanceof Uint8Array ||
  (typeof value?.length === 'number' && Array.prototype.every.call(value, isByte));

const asBytes = (value: Uint8Array): Uint8Array => {
  if (holdsBytes(value)) return value;
  throw new RangeError(`expected a Uint8Array, got ${typeOf(value)}`);
};

type Codec = {
  /** Returns the bytes that a value takes. Throws a RangeError for a value that does not fit. */
  readonly size: (value: never) => number;
  /** Writes a value at `at` and returns the next position. */
  readonly write: (value: never, view: DataView, bytes: Uint8Array, at: number) => number;
  readonly read: (view: DataView, bytes: Uint8Array, at: number) => readonly [unknown, number];
  /** Set for numbers, which the generated code of a struct reads and writes inline. */
  readonly number?: { readonly type: 'Float64' | 'Uint32'; readonly size: number };
};

const fixed = <T>(
  size: number,
  write: (view: DataView, at: number, value: T) => void,
  read: (view: DataView, at: number) => unknown,
  fits: (value: T) => boolean = () => true,
): Codec => ({
  size: (value: T) => {
    return fits(value) ? size : misfitting(value);
  },
  write: (value: T, view, _bytes, at) => {
    write(view, at, value);
    return at + size;
  },
  read: (view, _bytes, at) => [read(view, at), at + size],
});

/** The length in 4 bytes, followed by the bytes. */
const blob: Codec = {
  size: (value: Uint8Array) => 4 + asBytes(value).length,
  write: (value: Uint8Array, view, bytes, at) => {
    view.setUint32(at, asBytes(value).length, true);
    bytes.set(value, at + 4);
    return at + 4 + value.length;
  },
  read: (view, bytes, at) => {
    const end = endOf(view, bytes, at);
    return [bytes.slice(at + 4, end), end];
  },
};

const endOf = (view: DataView, bytes: Uint8Array, at: number): number => {
  const end = at + 4 + view.getUint32(at, true);
  if (end > bytes.length) throw new RangeError('it ends too early');
  return end;
};

/** `Buffer.from` would take each item of an array for a byte. */
const asText = (value: string): string => {
  const isConvertible = Array.isArray(value) ? holdsBytes(value) : Object(value) === value;
  if (isConvertible) return value;
  throw new RangeError(`expected text, got ${typeOf(value)}`);
};

/** These work on any Uint8Array. A Buffer for each text would take longer to make than the text to convert. */
const { utf8Write, utf8Slice } = Buffer.prototype as TextBuffer;

/** UTF-8 in the layout of a blob. Only a value that is no string is converted first. */
const text: Codec = {
  size: (value: string) =>
    4 + (typeof value === 'string' ? Buffer.byteLength(value) : Buffer.from(asText(value)).length),
  write: (value: string, view, bytes, at) => {
    if (typeof value !== 'string')
      return blob.write(Buffer.from(asText(value)) as never, view, bytes, at);
    const size = utf8Write.call(bytes, value, at + 4);
    view.setUint32(at, size, true);
    return at + 4 + size;
  },
  read: (view, bytes, at) => {
    const end = endOf(view, bytes, at);
    return [utf8Slice.call(bytes, at + 4, end), end];
  },
};

const fixedBytes = (size: number): Codec => ({
  size: (value: Uint8Array) => {
    if (asBytes(value).length === size) return size;
    throw new RangeError(`expected ${size} bytes, got ${value.length}`);
  },
  write: (value: Uint8Array, _view, bytes, at) => {
    bytes.set(value, at);
    return at + size;
  },
  read: (_view, bytes, at) => {
    if (at + size > bytes.length) throw new RangeError('it ends too early');
    return [bytes.slice(at, at + size), at + size];
  },
});

/** The number of items in 4 bytes, followed by the items. */
const listOf = (item: Codec): Codec => ({
  size: (values: readonly never[]) => {
    if (lengthOf(values) > LIST_ITEMS_MAX) {
      throw new RangeError(`${values.length} items, limit ${LIST_ITEMS_MAX}`);
    }
    let size = 4;
    for (const value of values) size += item.size(value);
    return size;
  },
  write: (values: readonly never[], view, bytes, start) => {
    view.setUint32(start, values.length, true);
    let at = start + 4;
    for (const value of values) at = item.write(value, view, bytes, at);
    return at;
  },
  read: (view, bytes, start) => {
    const count = view.getUint32(start, true);
    if (count > LIST_ITEMS_MAX) throw new RangeError(`${count} items, limit ${LIST_ITEMS_MAX}`);
    const out = new Array<unknown>(count);
    let at = start + 4;
    for (let k = 0; k < out.length; k++) [out[k], at] = item.read(view, bytes, at);
    return [out, at];
  },
});

/** Databases and JSON have null for a missing value. */
const isMissing = (value: unknown): boolean => value === undefined || value === null;

/** One byte says whether there is a value. */
const optionalOf = (item: Codec): Codec => ({
  size: (value: never) => (isMissing(value) ? 1 : 1 + item.size(value)),
  write: (value: never, view, bytes, at) => {
    view.setUint8(at, isMissing(value) ? 0 : 1);
    return isMissing(value) ? at + 1 : item.write(value, view, bytes, at + 1);
  },
  read: (view, bytes, at) =>
    view.getUint8(at) === 0 ? [undefined, at + 1] : item.read(view, bytes, at + 1),
});

const misfitting = (value: unknown): never => {
  throw new RangeError(`${String(value)} does not fit`);
};

/** Returns the code that reads a field of `object`. A field that is left out must not be taken from `Object.prototype`. */
export const fieldCode = (object: string, name: string): string => {
  const key = JSON.stringify(name);
  const value = `${object}[${key}]`;
  return name in Object.prototype ? `(Object.hasOwn(${object},${key})?${value}:undefined)` : value;
};

/** Generates code, as layout.ts does for messages, because a loop over the field names takes three times as long. */
const structOf = (parts: readonly (readonly [string, Codec])[]): Codec => {
  if (parts.some(([name]) => name === '__proto__'))
    throw new TypeError('a field of a struct cannot be named __proto__');
  const valueAt = (k: number): string => fieldCode('v', parts[k]![0]);
  const each = (code: (name: string, k: number, number: Codec['number']) => string): string =>
    parts.map(([name, codec], k) => code(JSON.stringify(name), k, codec.number)).join('');
  const sizes = each((name, k, number) => {
    if (number === undefined) return `+p[${k}].size(${valueAt(k)})`;
    if (number.type === 'Float64') return `+${number.size}`;
    return `+(v[${name}]>>>0===v[${name}]?${number.size}:no(v[${name}]))`;
  });
  const writes = each((name, k, number) =>
    number === undefined
      ? `a=p[${k}].write(${valueAt(k)},w,b,a);`
      : `w.set${number.type}(a,v[${name}],true);a+=${number.size};`,
  );
  const reads = each((_, k, number) =>
    number === undefined
      ? `r=p[${k}].read(w,b,a);const v${k}=r[0];a=r[1];`
      : `const v${k}=w.get${number.type}(a,true);a+=${number.size};`,
  );
  const fields = each((name, k) => `${name}:v${k},`);
  return new Function(
    'p',
    'no',
    `'use strict';return{size:v=>0${sizes},write:(v,w,b,a)=>{${writes}return a},` +
      `read:(w,b,a)=>{let r;${reads}return[{${fields}},a]}}`,
  )(
    parts.map(([, codec]) => codec),
    misfitting,
  ) as Codec;
};

type Address = { readonly name: string; readonly branch?: string };

/**
 * Encodes the absolute path of an actor. A relative address could resolve to a different actor at the receiver, because each actor
 * searches its own branch of the tree first.
 */
const addressOf = ({ name, declaration }: NonNullable<Field<unknown>['of']>): Codec => {
  const pathOf = ({ branch = '', ...address }: Address): string => {
    if (address.name === name && branch.startsWith('.')) return branch;
    const given = branch === '' ? address.name : `${branch}.${address.name}`;
    throw new RangeError(
      `${given} is no whole path of a ${name}, such as at(${name}, '.group.${name}')`,
    );
  };
  return {
    size: (value: Address) => text.size(pathOf(value) as never),
    write: (value: Address, ...at) => text.write(pathOf(value) as never, ...at),
    read: (...at) => {
      const [branch, next] = text.read(...at);
      return [{ name, branch, declaration }, next];
    },
  };
};

const codecOf = (field: Field<unknown>): Codec => {
  const { code, size, values = [], item, fields = {} } = field;
  switch (code) {
    case 'f64': {
      const codec = fixed(
        8,
        (v, at, x: number) => v.setFloat64(at, x, true),
        (v, at) => v.getFloat64(at, true),
      );
      return { ...codec, number: { type: 'Float64', size: 8 } };
    }
    case 'i64':
      return fixed(
        8,
        (v, at, x: bigint) => v.setBigInt64(at, x, true),
        (v, at) => v.getBigInt64(at, true),
      );
    case 'u32': {
      const codec = fixed(
        4,
        (v, at, x: number) => v.setUint32(at, x, true),
        (v, at) => v.getUint32(at, true),
        (x) => x >>> 0 === x,
      );
      return { ...codec, number: { type: 'Uint32', size: 4 } };
    }
    case 'bool':
      return fixed(
        1,
        (v, at, x: boolean) => v.setUint8(at, x ? 1 : 0),
        (v, at) => v.getUint8(at) === 1,
      );
    case 'oneOf':
      return fixed(
        1,
        (v, at, x: string) => {
          const place = values.indexOf(x);
          if (place >= WORDS_MAX) throw new RangeError(tooLate(x));
          v.setUint8(at, place);
        },
        (v, at) => {
          const value = values[v.getUint8(at)];
          if (value === undefined) throw new RangeError('it is none of its words');
          return value;
        },
        (x) => values.includes(x),
      );
    case 'bytes':
      return fixedBytes(size);
    case 'blob':
      return blob;
    case 'str':
    case 'atom':
      return text;
    case 'list':
      return listOf(codecOf(item!));
    case 'optional':
      return optionalOf(codecOf(item!));
    case 'struct':
      return structOf(Object.entries(fields).map(([name, field]) => [name, codecOf(field)]));
    case 'address':
      return addressOf(field.of!);
    case 'shared':
      throw new TypeError('a shared field cannot be part of another field');
  }
};

const cached = oncePer(codecOf);

/** Stands for a nested value that has been encoded already. */
export class Encoded {
  readonly bytes: Uint8Array;
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/** A buffer pool for small values, and the number of its bytes in use. */
let shared = new DataView(new ArrayBuffer(0));
let sharedBytes = new Uint8Array(shared.buffer);
let taken = 0;
const SHARED_BYTES = 1 << 16;
const SMALL_BYTES = 1 << 10;

/**
 * `where` names the message and field in errors. Set `brief` for a short-lived result: a small value then stays in the buffer
 * pool, because allocating takes longer than encoding.
 */
export const encodeNested = (
  where: string,
  field: Field<unknown>,
  value: unknown,
  brief = false,
): Uint8Array => {
  if (value instanceof Encoded) return value.bytes;
  const codec = cached(field);
  try {
    const size = codec.size(value as never);
    // A value of a wrong type may have no proper size, which must not become a position in the pool.
    if (size > SMALL_BYTES || size >>> 0 !== size) {
      const bytes = new Uint8Array(size);
      codec.write(value as never, new DataView(bytes.buffer), bytes, 0);
      return bytes;
    }
    if (taken + size > sharedBytes.length) {
      shared = new DataView(new ArrayBuffer(SHARED_BYTES));
      sharedBytes = new Uint8Array(shared.buffer);
      taken = 0;
    }
    const start = taken;
    taken += size;
    codec.write(value as never, shared, sharedBytes, start);
    return brief
      ? sharedBytes.subarray(start, start + size)
      : sharedBytes.slice(start, start + size);
  } catch (error) {
    throw new RangeError(`message ${where}: ${(error as Error).message}`, { cause: error });
  }
};

/** A small value is read from a copy in here, because making a DataView of it takes longer than decoding it. */
const scratch = new Uint8Array(SMALL_BYTES);
const scratchView = new DataView(scratch.buffer);

export const decodeNested = (field: Field<unknown>, bytes: Uint8Array): unknown => {
  const { read } = cached(field);
  const { length } = bytes;
  if (length > SMALL_BYTES)
    return read(new DataView(bytes.buffer, bytes.byteOffset, length), bytes, 0)[0];
  // The copy ends where the memory ends, so a value that is cut off cannot read on into an earlier one.
  scratch.set(bytes, SMALL_BYTES - length);
  return read(scratchView, scratch, SMALL_BYTES - length)[0];
};
