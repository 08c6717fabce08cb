/**
 * Tracks native calls, because terminating a thread inside native code kills the process. Each thread has a shared word that it
 * switches from idle to native and back by compare-and-swap, and the supervisor terminates it only after switching that word from
 * idle to killed. A second word asks the thread to begin no further native call, and a third counts the calls that have returned. A
 * fourth holds the kernel's thread id, so that a hung thread can be distinguished from a starved one.
 */
import { kernelThread, waitedMs } from './processor.ts';

const STRIDE = 32;
const IDLE = 0;
const NATIVE = 1;
const KILLED = 2;

export const custodyBytes = (threads: number): number => threads * STRIDE * 4;

export type Custody = {
  /** Protects the thread from termination during `call`. Never settles if termination has already been requested. */
  native<T>(call: () => Promise<T>): Promise<T>;
  /** Records the kernel's id of this thread. The first native call does so automatically. */
  identify(): void;
};

/** Opens the worker thread's side. Several native calls may be in progress at once. */
export const openCustody = (memory: SharedArrayBuffer, thread: number): Custody => {
  const words = new Int32Array(memory, thread * STRIDE * 4, 4);
  let open = 0;
  const identify = (): void => {
    if (Atomics.load(words, 3) === 0) Atomics.store(words, 3, kernelThread());
  };
  const enter = (): boolean => {
    identify();
    if (Atomics.load(words, 1) !== 0) return false;
    if (open === 0 && Atomics.compareExchange(words, 0, IDLE, NATIVE) !== IDLE) return false;
    open++;
    return true;
  };
  const leave = (): void => {
    Atomics.add(words, 2, 1);
    if (--open > 0) return;
    Atomics.compareExchange(words, 0, NATIVE, IDLE);
    Atomics.notify(words, 0);
  };
  return {
    identify,
    native: async (call) => {
      if (!enter()) return new Promise(() => {}); // the termination is under way
      try {
        return await call();
      } finally {
        leave();
      }
    },
  };
};

/**
 * Called by the supervisor. Returns true when the thread may be terminated, and false if a native call has not returned within
 * `waitMs`.
 */
export const seize = async (
  memory: SharedArrayBuffer,
  thread: number,
  waitMs: number,
): Promise<boolean> => {
  const words = new Int32Array(memory, thread * STRIDE * 4, 2);
  Atomics.store(words, 1, 1);
  const untilMs = performance.now() + waitMs;
  for (;;) {
    if (Atomics.compareExchange(words, 0, IDLE, KILLED) !== NATIVE) return true;
    const leftMs = untilMs - performance.now();
    if (leftMs <= 0) return false;
    const wait = Atomics.waitAsync(words, 0, NATIVE, Math.min(leftMs, 50));
    if (wait.async) await wait.value;
  }
};

export const inNative = (memory: SharedArrayBuffer, thread: number): boolean =>
  Atomics.load(new Int32Array(memory, thread * STRIDE * 4, 1), 0) === NATIVE;

/** Counts the native calls that have returned. If it stops growing while a call is in progress, the calls are stuck. */
export const nativeReturns = (memory: SharedArrayBuffer, thread: number): number =>
  Atomics.load(new Int32Array(memory, thread * STRIDE * 4, 3), 2);

/** The kernel's id of the thread; 0 if it has not recorded it. */
export const kernelThreadOf = (memory: SharedArrayBuffer, thread: number): number =>
  Atomics.load(new Int32Array(memory, thread * STRIDE * 4, 4), 3);

/** Total time that the thread has waited for a processor while runnable; 0 if it has not recorded its id. */
export const waitedForProcessorMs = (memory: SharedArrayBuffer, thread: number): number =>
  waitedMs(kernelThreadOf(memory, thread));

/** Must be called before the next incarnation of the thread starts. */
export const resetCustody = (memory: SharedArrayBuffer, thread: number): void => {
  const words = new Int32Array(memory, thread * STRIDE * 4, 4);
  Atomics.store(words, 3, 0);
  Atomics.store(words, 1, 0);
  Atomics.store(words, 0, IDLE);
};
