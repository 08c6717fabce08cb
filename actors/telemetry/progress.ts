/** Saves how far a stream has been analysed, once a second and at its end. */
import type { TableMark } from './position.ts';
import type { Reading } from './step.ts';

export type Progress = {
  /** Starts tracking a new reading. */
  follow(reading: Reading): void;
  /** Records that all batches up to `seq` have been analysed. */
  judged(seq: number): void;
  save(): void;
};

/** After a crash, a stream repeats at most the batches that were analysed since the last save. */
const SAVE_EVERY_MS = 1_000;

export const progressOf = (now: () => number, keep: (mark: TableMark) => void): Progress => {
  let stream: Reading['stream'];
  let count = 0;
  let savedMs = 0;
  const save = (): void => {
    if (stream === undefined || (count === 0 && stream.isMarkedAtOnce !== true)) return;
    keep(stream.mark());
    savedMs = now();
  };
  return {
    follow: (reading) => {
      stream = reading.stream;
      count = 0;
    },
    judged: (seq) => {
      for (; count < seq; count += 1) stream?.judged();
      // The clock may also have been set back.
      if (Math.abs(now() - savedMs) >= SAVE_EVERY_MS) save();
    },
    save,
  };
};
