/** Copies bytes into or out of shared memory. */

/** Below this size the call into Node costs more than it saves. */
const NATIVE_BYTES = 1024;

const { fill } = Buffer.prototype;

/**
 * Like `target.set(source, at)` for memory that does not overlap. V8 copies shared memory word by word, or byte by byte if it is not
 * aligned. A `fill` with a pattern as long as its range is a plain memcpy, and three to twelve times as fast.
 */
export const copyInto = (target: Uint8Array, source: Uint8Array, at = 0): void => {
  // A list of numbers may stand for bytes, and `fill` would take it for one number.
  if (source.length < NATIVE_BYTES || !(source instanceof Uint8Array)) target.set(source, at);
  else fill.call(target, source, at, at + source.length);
};
