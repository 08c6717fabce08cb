/**
 * Turns any value into plain JSON data for display: bounded in depth, width and size, and without
 * secrets.
 */
import { type Field, fieldsOf, isQuestion } from '#native/lanes/fields.ts';
import { entriesShown, isSecret, itemsShown, keyShown, MASK, redact } from '../topology/secrets.ts';

export type Bounds = {
  /** Levels of nesting. */
  readonly depthMax: number;
  /** Entries of one object, list, map or set. */
  readonly entriesMax: number;
  /** Characters of one text. */
  readonly textMax: number;
  /** Values altogether. */
  readonly valuesMax: number;
};

const BYTES_SHOWN = 32;
const NUMBERS_SHOWN = 8;

type Walk = { readonly bounds: Bounds; readonly above: object[]; left: number };

export const cut = (text: string, most: number): string =>
  text.length > most ? `${text.slice(0, most)}… (${text.length})` : text;

const bytesText = (bytes: Uint8Array): string => {
  const hex = Buffer.from(bytes.subarray(0, BYTES_SHOWN)).toString('hex');
  return bytes.length > BYTES_SHOWN ? `${hex}… (${bytes.length} bytes)` : hex;
};

const numbersText = (value: ArrayBufferView): string => {
  const list = value as unknown as ArrayLike<number | bigint> & {
    readonly BYTES_PER_ELEMENT?: number;
  };
  if (list.BYTES_PER_ELEMENT === undefined) return `DataView (${value.byteLength} bytes)`;
  const shown = Array.from({ length: Math.min(list.length, NUMBERS_SHOWN) }, (_, k) => list[k]);
  return `${value.constructor.name}(${list.length}) ${shown.join(' ')}${list.length > NUMBERS_SHOWN ? ' …' : ''}`;
};

const scalar = (value: unknown, name: string, { textMax }: Bounds): unknown => {
  const open = redact(value, name);
  switch (typeof open) {
    case 'string':
      return cut(open, textMax);
    case 'bigint':
      return `${open}n`;
    case 'function':
      return `[function ${open.name}]`;
    case 'symbol':
      return String(open);
    case 'number':
      return Number.isFinite(open) ? open : String(open);
    default:
      return open;
  }
};

const keyOf = (key: unknown): string => {
  try {
    return key instanceof Uint8Array ? bytesText(key) : String(key);
  } catch {
    return '[object Object]'; // it has no prototype, or a field that hides toString
  }
};

const record = (
  entries: Iterable<readonly [string, unknown]>,
  size: number,
  walk: Walk,
): object => {
  const shown = new Map<string, unknown>();
  for (const [key, value] of entries) {
    if (shown.size === walk.bounds.entriesMax || walk.left <= 0) break;
    const text = cut(keyShown(key), walk.bounds.textMax);
    // Keys that are objects, masked or cut can look the same, so a repeated one gets its position.
    shown.set(shown.has(text) ? `${text} #${shown.size + 1}` : text, show(value, key, walk));
  }
  if (shown.size < size) shown.set('…', `${size - shown.size} more`);
  return Object.fromEntries(shown);
};

const list = (values: Iterable<unknown>, size: number, walk: Walk): unknown[] => {
  const shown: unknown[] = [];
  for (const value of values) {
    if (shown.length === walk.bounds.entriesMax || walk.left <= 0) break;
    shown.push(show(value, '', walk));
  }
  if (shown.length < size) shown.push(`… ${size - shown.length} more`);
  return shown;
};

function* named(map: Iterable<readonly [unknown, unknown]>): Generator<readonly [string, unknown]> {
  for (const [key, value] of map) yield [keyOf(key), value];
}

const fieldOf = (value: object, key: string): unknown => {
  try {
    return (value as Record<string, unknown>)[key];
  } catch {
    return '[its getter throws]';
  }
};

const entriesOf = (value: object, name: string): ReturnType<typeof entriesShown> => {
  try {
    return entriesShown(value, name);
  } catch {
    const fields = Object.keys(value).map((key) => [key, fieldOf(value, key)]);
    return entriesShown(Object.fromEntries(fields), name);
  }
};

const isField = ({ code, size }: Field<unknown>): boolean =>
  typeof code === 'string' && typeof size === 'number';

/** An address's declaration takes a hundred lines, and would use up the bounds before the rest of the value is shown. */
const isDeclaration = (value: object): boolean => {
  try {
    const fields = Object.values(value).flatMap((declared) => [
      ...Object.values(fieldsOf(declared)),
      ...(isQuestion(declared) ? Object.values(declared.answer) : []),
    ]);
    return fields.length > 0 && fields.every(isField);
  } catch {
    return false; // It is other data under the same name.
  }
};

const inside = (value: object, name: string, walk: Walk): unknown => {
  if (Array.isArray(value)) return list(itemsShown(value, name), value.length, walk);
  if (value instanceof Set) return list(value, value.size, walk);
  if (value instanceof Map || value instanceof URLSearchParams) {
    return record(named(value), value.size, walk);
  }
  const entries = entriesOf(value, name);
  return record(entries, entries.length, walk);
};

const show = (value: unknown, name: string, walk: Walk): unknown => {
  walk.left--;
  if (value === null || typeof value !== 'object') return scalar(value, name, walk.bounds);
  if (isSecret(name)) return MASK;
  if (value instanceof Error) return cut(`${value.name}: ${redact(value)}`, walk.bounds.textMax);
  if (value instanceof Uint8Array) return bytesText(value);
  if (ArrayBuffer.isView(value)) return numbersText(value);
  if (value instanceof URL) return scalar(value.href, name, walk.bounds);
  if (value instanceof Date) return value.toJSON() ?? 'Invalid Date';
  if (name === 'declaration' && isDeclaration(value)) return '{…}';
  if (walk.above.includes(value)) return '[circular]';
  if (walk.above.length >= walk.bounds.depthMax) return Array.isArray(value) ? '[…]' : '{…}';
  walk.above.push(value);
  const shown = inside(value, name, walk);
  walk.above.pop();
  return shown;
};

/** `name` is that of the field which holds the value. */
export const bounded = (value: unknown, bounds: Bounds, name = ''): unknown =>
  show(value, name, { bounds, above: [], left: bounds.valuesMax });
