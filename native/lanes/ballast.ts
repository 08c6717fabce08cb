/**
 * V8 does not count shared memory when it decides to collect garbage. So the lanes of actors that have come and gone would stay
 * for as long as a thread makes little other garbage, half a mebibyte each. What is given up therefore gets ordinary
 * memory of its size, which V8 counts, and which goes together with it.
 */
const ballast = new WeakMap<SharedArrayBuffer, ArrayBuffer>();

/** This thread needs the memory no more. */
export const giveUpMemory = (memory: SharedArrayBuffer): void => {
  ballast.set(memory, new ArrayBuffer(memory.byteLength));
};
