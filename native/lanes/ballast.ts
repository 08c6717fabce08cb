/**
 * V8 does not count shared memory when it decides to collect garbage, so the lanes of stopped actors would stay allocated while a
 * thread makes little other garbage. Each released buffer is therefore paired with an unshared one, which V8 counts and collects
 * together with it. That one is resizable, so V8 maps it itself: it never becomes resident, and does not count against `offHeapMb`.
 */
const ballast = new WeakMap<SharedArrayBuffer, ArrayBuffer>();

/** Declares that this thread no longer needs the memory. `bytes` is the size with which V8 counts it. */
export const giveUpMemory = (memory: SharedArrayBuffer, bytes = memory.byteLength): void => {
  ballast.set(memory, new ArrayBuffer(bytes, { maxByteLength: bytes }));
};
