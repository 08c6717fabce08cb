/**
 * Encodes states and messages as JSON and decodes them again. Maps, sets, bytes, big integers, and
 * shared and circular references are kept. Values of fields with secret names are left out.
 * Functions are replaced by the place where they are, and whoever decodes them has to supply them.
 */

import { plainCode } from '../error-codes.ts';
import { entriesShown, isSecret, itemsShown, keyShown, MASK, redact } from '../topology/secrets.ts';
import { setOwn } from './clone.ts';
import type { FunctionNames } from './functions.ts';

/** JSON. A value that JSON cannot express is an object with a field `$`. */
export type Encoded =
  | null
  | boolean
  | number
  | string
  | readonly Encoded[]
  | { readonly [key: string]: Encoded };

type Writer = { readonly ids: Map<object, number>; readonly names: FunctionNames; left: number };

/**
 * Larger values are not encoded (counted in values and kibibytes), because a thread that is about
 * to end has little time.
 */
export const ENCODED_MAX = 200_000;
const PER_VALUE_BYTES = 1024;

const spend = (to: Writer, bytes: number): void => {
  to.left -= 1 + Math.floor(bytes / PER_VALUE_BYTES);
  if (to.left < 0) throw new RangeError(`more than ${ENCODED_MAX} values`);
};

const VIEWS = {
  Uint8Array,
  Int8Array,
  Uint16Array,
  Int16Array,
  Uint32Array,
  Int32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
  Uint8ClampedArray,
  DataView,
} as const;
type ViewName = keyof typeof VIEWS;

const isBytes = (value: unknown): value is ArrayBufferView | ArrayBuffer =>
  ArrayBuffer.isView(value) || value instanceof ArrayBuffer;

const encodeBytes = (value: ArrayBufferView | ArrayBuffer): Encoded => {
  if (value instanceof ArrayBuffer) {
    return { $: 'bytes', type: 'ArrayBuffer', base64: Buffer.from(value).toString('base64') };
  }
  const { name } = value.constructor;
  const type = Buffer.isBuffer(value) ? 'Buffer' : name in VIEWS ? name : 'Uint8Array';
  const bytes = Buffer.from(value.buffer as ArrayBuffer, value.byteOffset, value.byteLength);
  return { $: 'bytes', type, base64: bytes.toString('base64') };
};

const decodeBytes = (type: string, base64: string): unknown => {
  const { buffer } = Uint8Array.from(Buffer.from(base64, 'base64'));
  if (type === 'ArrayBuffer') return buffer;
  if (type === 'Buffer') return Buffer.from(buffer);
  const View: new (buffer: ArrayBuffer) => ArrayBufferView = VIEWS[type as ViewName];
  return new View(buffer);
};

/** Masking a secret can leave a text that is no pattern any more. It then stays a text. */
const decodePattern = (text: string, flags: string, lastIndex: number): RegExp | string => {
  try {
    return Object.assign(new RegExp(text, flags), { lastIndex });
  } catch {
    return text;
  }
};

/** Steps tell errors apart by their name and code, so a replay needs both. */
const encodeError = (error: Error): Encoded => {
  const { name } = error;
  const code = plainCode(error);
  return {
    $: 'error',
    text: String(redact(error)),
    ...(typeof name === 'string' && name !== 'Error' && { name: String(redact(name)) }),
    ...(code !== undefined && { code: redact(code) as typeof code }),
  };
};

const scalar = (value: unknown, place: string, names: FunctionNames): Encoded => {
  switch (typeof value) {
    case 'string':
      return redact(value) as string;
    case 'number':
      return Number.isFinite(value) && !Object.is(value, -0)
        ? value
        : { $: 'number', text: Object.is(value, -0) ? '-0' : String(value) };
    case 'boolean':
      return value;
    case 'bigint':
      return { $: 'bigint', text: String(value) };
    case 'function':
      return { $: 'function', place: keyShown(names.get(value) ?? place) };
    default:
      return value === null ? null : { $: 'undefined' };
  }
};

const sizeOf = (value: unknown): number =>
  typeof value === 'string' ? value.length : isBytes(value) ? value.byteLength : 0;

const encode = (value: unknown, place: string, name: string, to: Writer): Encoded => {
  spend(to, sizeOf(value));
  // Texts and keys may be secrets. A number with such a name is only a count.
  const mayTell =
    (typeof value === 'string' && value !== '') ||
    isBytes(value) ||
    value instanceof URL ||
    value instanceof RegExp;
  if (mayTell && isSecret(name)) return MASK;
  if (typeof value !== 'object' || value === null) return scalar(value, place, to.names);
  const known = to.ids.get(value);
  if (known !== undefined) return { $: 'ref', id: known };
  const id = to.ids.size;
  to.ids.set(value, id);
  // A secret name holds for everything inside the value.
  const inner = (one: unknown, key: string): Encoded =>
    encode(one, `${place}.${key}`, isSecret(name) ? name : key, to);
  if (isBytes(value)) return encodeBytes(value);
  // `map` would skip the empty places of a list, and JSON would turn them into null.
  if (Array.isArray(value))
    return Array.from(itemsShown(value, name), (one, k) => inner(one, String(k)));
  if (value instanceof Map) {
    const of = [...value].map(([key, one], k) => [
      inner(key, `${k}`),
      inner(one, typeof key === 'string' ? key : `${k}`),
    ]);
    return { $: 'map', of };
  }
  if (value instanceof Set) return { $: 'set', of: [...value].map((one, k) => inner(one, `${k}`)) };
  if (value instanceof Date) return { $: 'date', ms: value.getTime() };
  if (value instanceof URL) return { $: 'url', text: String(redact(value.href)) };
  if (value instanceof RegExp) {
    const { source, flags, lastIndex } = value;
    return { $: 'regexp', text: String(redact(source)), flags, lastIndex };
  }
  if (value instanceof Error) return encodeError(value);
  const entries = entriesShown(value, name).map(([key, one]) => [key, inner(one, key)] as const);
  // Masked keys can be equal. As pairs they all stay, which keeps the numbers of later objects right.
  if ('$' in value || entries.some(([key]) => keyShown(key) !== key)) {
    return { $: 'object', of: entries.map(([key, one]) => [keyShown(key), one]) };
  }
  return Object.fromEntries(entries);
};

/**
 * Objects are numbered in the order in which they are found, beginning with the root; `ref` refers
 * to these numbers. Functions without a name are encoded by their place. Throws a RangeError when
 * the value is too large.
 */
export const encodeValue = (value: unknown, names: FunctionNames = new Map()): Encoded =>
  encode(value, '', '', { ids: new Map(), names, left: ENCODED_MAX });

/** Returns the function for a place in the value, such as `.crypto.sha256`. */
export type Supply = (place: string) => unknown;

type Reader = { readonly seen: unknown[]; readonly supply: Supply };

const decodeTagged = (value: { readonly [key: string]: Encoded }, from: Reader): unknown => {
  const text = String(value.text ?? '');
  const keep = <T>(one: T): T => {
    from.seen.push(one);
    return one;
  };
  switch (value.$) {
    case 'undefined':
      return undefined;
    case 'number':
      return Number(text);
    case 'bigint':
      return BigInt(text);
    case 'function':
      return from.supply(String(value.place));
    case 'ref':
      return from.seen[Number(value.id)];
    case 'bytes':
      return keep(decodeBytes(String(value.type), String(value.base64)));
    case 'date':
      // JSON writes the time of an invalid date as null.
      return keep(new Date(Number(value.ms ?? Number.NaN)));
    case 'url':
      return keep(URL.parse(text) ?? text);
    case 'regexp':
      return keep(decodePattern(text, String(value.flags), Number(value.lastIndex)));
    case 'error': {
      const { $: _, text: __, ...fields } = value;
      return keep(Object.assign(new Error(text), fields));
    }
    case 'map': {
      const map = keep(new Map<unknown, unknown>());
      for (const [key, one] of value.of as [Encoded, Encoded][]) {
        map.set(decode(key, from), decode(one, from));
      }
      return map;
    }
    case 'set': {
      const set = keep(new Set<unknown>());
      for (const one of value.of as Encoded[]) set.add(decode(one, from));
      return set;
    }
    case 'object':
      return decodeEntries(value.of as [string, Encoded][], from);
    default:
      throw new TypeError(`a value of a kind that is not known: ${JSON.stringify(value.$)}`);
  }
};

const decodeEntries = (entries: readonly (readonly [string, Encoded])[], from: Reader): object => {
  const object: Record<string, unknown> = {};
  from.seen.push(object);
  for (const [key, one] of entries) {
    setOwn(object, key, decode(one, from));
  }
  return object;
};

const decode = (value: Encoded, from: Reader): unknown => {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const list: unknown[] = [];
    from.seen.push(list);
    for (const one of value as readonly Encoded[]) list.push(decode(one, from));
    return list;
  }
  const tagged = value as { readonly [key: string]: Encoded };
  return '$' in tagged ? decodeTagged(tagged, from) : decodeEntries(Object.entries(tagged), from);
};

/** Reads what `encodeValue` wrote; throws a TypeError for anything else. */
export const decodeValue = (value: Encoded, supply: Supply): unknown =>
  decode(value, { seen: [], supply });
