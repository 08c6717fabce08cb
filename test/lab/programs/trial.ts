/** A scenario that real programs act out. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Site } from './site.ts';

export type Trial = {
  readonly name: string;
  /** As in the names of files. */
  readonly class: string;
  /** All that it starts. */
  readonly programs: readonly string[];
  /** Starts its servers. What it resolves to makes the traffic, and rejects where a program has not done what the class says. */
  readonly prepare: (site: Site) => Promise<() => Promise<unknown>>;
};

export type Pace = {
  readonly times: number;
  /** So many go on side by side. */
  readonly lanes: number;
  /** The longest pause after each. */
  readonly pauseMs: number;
};

/** Does something again and again. Pauses are drawn beforehand, so that a seed gives the same ones whoever ends first. */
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

/** Letters that nobody would think up. */
export const madeUp = ({ rng }: Site, least: number, most: number): string =>
  Array.from({ length: rng.between(least, most) }, () => rng.between(0, 35).toString(36)).join('');
