/**
 * V8 does not count shared memory when it decides to collect garbage, so the lanes of stopped actors (half a MiB each) would stay
 * allocated while a thread makes little other garbage. Each released buffer is therefore paired with an ordinary buffer of the same
 * size, which V8 counts and collects together with it. That buffer is never read, and clearing it would make it resident.
 */
const ballast = new WeakMap<SharedArrayBuffer, Uint8Array>();

/** Declares that this thread no longer needs the memory. `bytes` is the size with which V8 counts it. */
export const giveUpMemory = (memory: SharedArrayBuffer, bytes = memory.byteLength): void => {
  ballast.set(memory, Buffer.allocUnsafeSlow(bytes));
};
