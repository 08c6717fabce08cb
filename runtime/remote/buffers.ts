/**
 * Frees the network thread's large buffers as soon as they have been used. V8 counts them, and would otherwise mark the thread's whole
 * heap for every few megabytes that pass.
 */
import type { Fields } from '#native/lanes/fields.ts';
import { EMPTY } from '#proto/bytes.ts';

/** Below this size, allocating a buffer is cheaper than reusing it or freeing it explicitly. */
export const SMALL_BYTES = 4096;

/** Whether the bytes are large and fill their buffer, so that they are no slice of memory that has other uses. */
const isLargeBuffer = (bytes: Uint8Array): bytes is Uint8Array<ArrayBuffer> =>
  bytes.length >= SMALL_BYTES &&
  bytes.buffer.byteLength === bytes.length &&
  bytes.buffer instanceof ArrayBuffer;

/** The bytes must no longer be in use. They are empty afterwards, unless they are few or part of a larger buffer. */
export const giveBack = (bytes: Uint8Array): void => {
  if (isLargeBuffer(bytes)) bytes.buffer.transfer(0);
};

const singleUse = new WeakSet<Uint8Array>();

/** Marks an item's body that nobody reads once it is in a frame. It may get there before `Way.send` returns. */
export const forOneFrame = (body: Uint8Array): Uint8Array => {
  singleUse.add(body);
  return body;
};

/** Called for each body that has been copied into a frame. */
export const giveBackBody = (body: Uint8Array): void => {
  if (body.length >= SMALL_BYTES && singleUse.has(body)) giveBack(body);
};

/**
 * Frees the blobs of a message or an answer that has been encoded. `fields` must be those with which it was read here, because a
 * blob is a copy for this message alone, while the copy of a `shared` field may serve several.
 */
export const giveBackBlobs = (fields: Fields, message: object): void => {
  for (const [name, value] of Object.entries(message)) {
    const isBlob = fields[name]?.code === 'blob' && value instanceof Uint8Array;
    if (!isBlob || !isLargeBuffer(value)) continue;
    // The flight recorder still holds the message, and a crash report could not copy a freed buffer.
    Reflect.set(message, name, EMPTY);
    giveBack(value);
  }
};

/** The blobs that are decoded from the result are views of a large body instead of copies, because that is how a Buffer slices. */
export const lent = (body: Uint8Array): Uint8Array =>
  isLargeBuffer(body) ? Buffer.from(body.buffer) : body;

/** Frees the body of a received item whose message will not be written again. The flight recorder still holds the item. */
export const giveBackLent = (item: { readonly body: Uint8Array }): void => {
  const { body } = item;
  if (!isLargeBuffer(body)) return;
  Reflect.set(item, 'body', EMPTY);
  giveBack(body);
};
