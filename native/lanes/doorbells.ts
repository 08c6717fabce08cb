/**
 * Tells a thread which of the lanes that it does not poll have a message. Each such lane is assigned a bell, which is a bit in shared
 * memory that its sender sets. Several lanes may share a bell. A summary word has a bit for each word of bells, so that one read
 * shows whether any has rung.
 */

const BELL_WORDS = 16;
export const BELLS = BELL_WORDS * 32;

/** The index of the lowest bit that is set. */
const lowest = (bits: number): number => 31 - Math.clz32(bits & -bits);

export type Doorbells = {
  ring(thread: number, bell: number): void;
  ringAll(thread: number): void;
  hasRung(thread: number): boolean;
  /** Resets the bells that have rung, and then calls `hear` with each. */
  answer(thread: number, hear: (bell: number) => void): void;
};

/** `summaryOf` gives the index of a thread's summary in `words`. Its 16 words of bells follow it. */
export const doorbellsIn = (
  words: Int32Array,
  summaryOf: (thread: number) => number,
): Doorbells => {
  // The summary is set last and reset first, so no bell is overlooked.
  const set = (summary: number, word: number, bits: number): void => {
    Atomics.or(words, summary + 1 + word, bits);
    Atomics.or(words, summary, 1 << word);
  };
  return {
    ring: (thread, bell) => set(summaryOf(thread), bell >> 5, 1 << (bell & 31)),
    ringAll: (thread) => {
      for (let word = 0; word < BELL_WORDS; word++) set(summaryOf(thread), word, -1);
    },
    hasRung: (thread) => Atomics.load(words, summaryOf(thread)) !== 0,
    answer: (thread, hear) => {
      const summary = summaryOf(thread);
      for (let rung = Atomics.exchange(words, summary, 0); rung !== 0; rung &= rung - 1) {
        const word = lowest(rung);
        let bits = Atomics.exchange(words, summary + 1 + word, 0);
        for (; bits !== 0; bits &= bits - 1) hear(word * 32 + lowest(bits));
      }
    },
  };
};
