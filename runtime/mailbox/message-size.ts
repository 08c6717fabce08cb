/** Estimates how much memory a message keeps alive. */
import { isPlain } from '../flight/clone.ts';

/** Smaller messages are limited by their number alone. */
export const LARGE_BYTES = 1024;
const VALUE_BYTES = 16;
/** A message from the actor's io may refer to anything, also to itself. So the walk has these limits. */
const VISITS_MAX = 1000;
const DEPTH_MAX = 8;
/** Up to this many items are treated like the fields of an object. */
const FEW = 64;

/** Shared memory does not count. A short view is not asked for its buffer, because V8 may have to allocate one. */
const sizeOfView = (view: ArrayBufferView): number =>
  view.byteLength >= LARGE_BYTES && view.buffer instanceof SharedArrayBuffer ? 0 : view.byteLength;

type Walk = { visits: number };

/** When the visits are used up, the remaining items are taken to be like the earlier ones. */
const sizeOfItems = (
  items: Iterable<unknown>,
  count: number,
  depth: number,
  walk: Walk,
): number => {
  // The fields of an object differ in size, so those that follow a long list have visits in reserve.
  const visitsMax = count <= FEW ? 2 * VISITS_MAX : VISITS_MAX;
  let bytes = 0;
  let seen = 0;
  for (const item of items) {
    if (++walk.visits > visitsMax && seen > 0) return (bytes * count) / seen;
    bytes += VALUE_BYTES + sizeOf(item, depth + 1, walk);
    seen++;
  }
  return bytes;
};

const sizeOf = (value: unknown, depth: number, walk: Walk): number => {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return 0;
  if (ArrayBuffer.isView(value)) return sizeOfView(value);
  if (value instanceof ArrayBuffer) return value.byteLength;
  if (value instanceof Map || value instanceof Set)
    return sizeOfItems(value, value.size, depth, walk);
  if (Array.isArray(value)) return sizeOfItems(value, value.length, depth, walk);
  // An object of another class, such as a socket, usually lives on without the message.
  if (depth > 0 && !isPlain(value)) return 0;
  const fields = Object.values(value);
  return sizeOfItems(fields, fields.length, depth, walk);
};

/** A whole number of bytes, and never so many that sums of them become inexact. */
export const messageSize = (message: object): number => {
  try {
    return Math.min(2 ** 30, Math.ceil(sizeOf(message, 0, { visits: 0 })));
  } catch {
    return 0; // A getter has thrown, which must not crash the actor whose turn it happens to be.
  }
};
