/**
 * Lets threads sleep and wake each other. Each thread has a word in shared memory that says whether
 * it sleeps. Senders look at it after they have published, because waking a sleeping thread costs
 * 10 us, and looking at the word of a thread that is awake 30 ns.
 *
 * Word 1 says how many threads have been started. Memory is reserved for more.
 *
 * Word 0 counts the threads that could run. Waking a thread adds one, so a thread that spins
 * sees at once that another one needs the core. Each thread also notes when it last had work: where
 * more threads than cores take turns, spinning would only keep the next one waiting.
 */
import { type Doorbells, doorbellsIn } from './doorbells.ts';

/**
 * Words from one thread to the next: 128 bytes, which are two cache lines, because processors fetch
 * them in pairs.
 */
const STRIDE = 32;
const THREADS = 1;
const AWAKE = 0;
/** Asleep in its event loop, by `wait`. */
const PARKED = 1;
/** Blocked, by `doze`. */
const DOZING = 2;
/** Offset of the time at which the thread last had work. */
const WORKED = 1;
/**
 * Offset of the word that a blocked thread waits on; 1 means woken. It is separate from the first
 * word, because there the thread may still have a wait of its event loop open, which takes longer
 * to notify.
 */
const DOZE = 2;
/** Offset of the word that is 1 if a port of the thread may have an unread message. */
const POSTED = 3;
/** Offset of the thread's doorbells, which take the rest of its words. */
const DOORBELLS = 15;

export type Wakers = {
  readonly bells: Doorbells;
  runnable(): number;
  /** This thread has work now. `atMs` is Unix time. */
  work(thread: number, atMs: number): void;
  /** A value that changes when the thread has had more work. */
  worked(thread: number): number;
  /** How many threads have had work in the last `spanMs`. */
  busy(atMs: number, spanMs: number): number;
  /** Counts a newly started thread as runnable. Without `thread`, all thread slots are treated as in use. */
  join(thread?: number): void;
  /** Wakes a thread if it is asleep. */
  wake(thread: number): void;
  /**
   * Announces that this thread is about to sleep. Afterwards it has to look for work once more, and
   * then call `wait`.
   */
  arm(thread: number): void;
  disarm(thread: number): void;
  wait(thread: number): ReturnType<typeof Atomics.waitAsync>;
  /**
   * Blocks this thread until it is woken. `arm` must have been called. Returns false after
   * `spanMs`, or sooner because of `posted`; the thread then still counts as asleep.
   */
  doze(thread: number, spanMs: number): boolean;
  /** A message has been posted to a port of the thread. That ends its doze or prevents the next, so that its event loop gets a turn. */
  posted(thread: number): void;
  /**
   * Wakes a thread unconditionally. The supervisor calls this after a crash, because a thread may have died between changing a word
   * and notifying its waiter.
   */
  rouse(thread: number): void;
  /** The thread is dead and does not count as runnable any more. All bells ring, because it may have died just before ringing one. */
  bury(thread: number): void;
};

export const wakersBytes = (threads: number): number => (threads + 1) * STRIDE * 4;

const place = (thread: number): number => (thread + 1) * STRIDE;

const countBusy = (words: Int32Array, atMs: number, spanMs: number): number => {
  const now = atMs | 0;
  const threads = words[THREADS] || words.length / STRIDE - 1;
  let count = 0;
  for (let t = 0; t < threads; t++) {
    if ((now - words[place(t) + WORKED]!) >>> 0 <= spanMs) count++;
  }
  return count;
};

export const openWakers = (memory: SharedArrayBuffer): Wakers => {
  const words = new Int32Array(memory);
  const run = (): void => {
    Atomics.add(words, 0, 1);
  };
  const disarm = (thread: number): number => {
    const was = Atomics.exchange(words, place(thread), AWAKE);
    if (was !== AWAKE) run();
    return was;
  };
  const notify = (thread: number, was: number): void => {
    const at = place(thread);
    if (was !== DOZING) return void Atomics.notify(words, at);
    Atomics.store(words, at + DOZE, 1);
    Atomics.notify(words, at + DOZE);
  };
  const bells = doorbellsIn(words, (thread) => place(thread) + DOORBELLS);
  return {
    bells,
    runnable: () => Atomics.load(words, 0),
    work: (thread, atMs) => {
      words[place(thread) + WORKED] = atMs | 0;
    },
    worked: (thread) => Atomics.load(words, place(thread) + WORKED),
    busy: (atMs, spanMs) => countBusy(words, atMs, spanMs),
    join: (thread = words.length / STRIDE - 2) => {
      // There is no race, because only the main thread starts threads.
      if (thread >= words[THREADS]!) Atomics.store(words, THREADS, thread + 1);
      run();
    },
    wake: (thread) => {
      if (Atomics.load(words, place(thread)) === AWAKE) return;
      const was = disarm(thread);
      if (was !== AWAKE) notify(thread, was);
    },
    arm: (thread) => {
      Atomics.sub(words, 0, 1);
      Atomics.store(words, place(thread), PARKED);
    },
    disarm: (thread) => void disarm(thread),
    wait: (thread) => Atomics.waitAsync(words, place(thread), PARKED),
    doze: (thread, spanMs) => {
      const at = place(thread);
      Atomics.store(words, at + DOZE, 0);
      if (Atomics.exchange(words, at + POSTED, 0) === 1) return false;
      if (Atomics.compareExchange(words, at, PARKED, DOZING) !== PARKED) return true;
      Atomics.wait(words, at + DOZE, 0, spanMs);
      return Atomics.compareExchange(words, at, DOZING, PARKED) !== DOZING;
    },
    posted: (thread) => {
      Atomics.store(words, place(thread) + POSTED, 1);
      notify(thread, DOZING);
    },
    rouse: (thread) => {
      disarm(thread);
      notify(thread, PARKED);
      notify(thread, DOZING);
    },
    bury: (thread) => {
      for (let other = 0; other < words[THREADS]!; other++) bells.ringAll(other);
      if (Atomics.exchange(words, place(thread), AWAKE) === AWAKE) Atomics.sub(words, 0, 1);
    },
  };
};
