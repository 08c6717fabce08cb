/**
 * Allocates shared memory that takes physical pages only where it is written, and returns them to the system when it is collected.
 * An ordinary buffer comes from calloc, which clears reused memory and so makes all of it resident. V8 maps a growable one afresh.
 *
 * Give each view a length. One without it follows the buffer's size, and is much slower.
 */
export const mappedMemory = (bytes: number): SharedArrayBuffer =>
  new SharedArrayBuffer(bytes, { maxByteLength: bytes });
