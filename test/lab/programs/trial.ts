/** A trial is a scenario whose traffic comes from real programs. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Site } from './site.ts';

export type Trial = {
  readonly name: string;
  /** The class label, as used in capture file names. */
  readonly class: string;
  /** Every program that the trial runs. */
  readonly programs: readonly string[];
  /**
   * Starts the servers, and resolves to a function that generates the traffic. That function
   * rejects if a program does not behave as the class requires.
   */
  readonly prepare: (site: Site) => Promise<() => Promise<unknown>>;
};

export type Pace = {
  readonly times: number;
  /** The number of calls that run concurrently. */
  readonly lanes: number;
  /** The maximum pause after each call. */
  readonly pauseMs: number;
};

/** Repeats `work`. Pauses are drawn in advance, so they depend on the seed and not on timing. */
export const repeat = async (
  { rng }: Site,
  { times, lanes, pauseMs }: Pace,
  work: (turn: number) => Promise<unknown>,
): Promise<void> => {
  const pauses = Array.from({ length: times }, () => rng.between(0, pauseMs));
  let next = 0;
  const lane = async (): Promise<void> => {
    for (let turn = next++; turn < times; turn = next++) {
      await work(turn);
      await pause(pauses[turn]);
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
};

/** A random string of `least` to `most` letters and digits. */
export const madeUp = ({ rng }: Site, least: number, most: number): string =>
  Array.from({ length: rng.between(least, most) }, () => rng.between(0, 35).toString(36)).join('');
