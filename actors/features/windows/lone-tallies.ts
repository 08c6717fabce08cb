/** Tells whether the lone packets of one-way flows are many enough, and last long enough, to be a scan or a flood. */
import { type Acquaintances, newAcquaintances } from './acquaintances.ts';

type Tally = { second: number; balance: number };
/** Each second from `sinceS` up to the current one had the balance of a flood. */
type Run = Tally & { sinceS: number };

export type LoneTallies = {
  /** Hosts that have had a conversation. */
  readonly peers: Acquaintances;
  /** The addresses and ports of lone packets. They are kept apart, so that a flood does not evict the peers. */
  readonly ways: Acquaintances;
  /** By sender and receiving network. */
  readonly sweeps: Map<number, Tally>;
  /** By receiving network, or by receiving port for resets. */
  readonly floods: Map<number, Run>;
};

export const newLoneTallies = (): LoneTallies => ({
  peers: newAcquaintances(4),
  ways: newAcquaintances(4),
  sweeps: new Map(),
  floods: new Map(),
});

const TALLIES_MAX = 16_384;

const stored = <T>(tallies: Map<number, T>, key: number, tally: T): T => {
  if (tallies.size >= TALLIES_MAX) tallies.clear();
  tallies.set(key, tally);
  return tally;
};

/** A client may have this many idle connections to one network. */
const PROBES_FREE = 16;
const SWEEP_PAUSE_MAX_S = 10;

/** Adds `weight` to a sender's probes, and returns whether the current one counts. */
export const isSweeping = (
  { sweeps }: LoneTallies,
  key: number,
  weight: number,
  second: number,
): boolean => {
  const tally = sweeps.get(key) ?? stored(sweeps, key, { second, balance: 0 });
  if (Math.abs(second - tally.second) > SWEEP_PAUSE_MAX_S) tally.balance = 0;
  tally.second = second;
  tally.balance += weight;
  return weight > 0 && tally.balance > PROBES_FREE;
};

const FLOOD_PER_SECOND_MIN = 100;
/** Idle clients respond all at once when their server stops or sends them a message, but that is over within a second. */
const FLOOD_MIN_S = 2;

/**
 * Adds `weight` to a network's lone packets, and returns whether the current one counts. A rate that has lasted since the sensor's
 * `firstSecond` is presumed to be the keep-alives of older connections.
 */
export const isFlooding = (
  { floods }: LoneTallies,
  key: number,
  weight: number,
  second: number,
  firstSecond: number,
): boolean => {
  const run = floods.get(key) ?? stored(floods, key, { second, balance: 0, sinceS: second });
  if (second !== run.second) {
    // The sensor has seen only a part of its first second.
    const wasFlood = run.balance >= (run.second === firstSecond ? 1 : FLOOD_PER_SECOND_MIN);
    if (!wasFlood || second !== run.second + 1) run.sinceS = second;
    run.second = second;
    run.balance = 0;
  }
  run.balance += weight;
  return run.balance > 0 && second - run.sinceS >= FLOOD_MIN_S && run.sinceS !== firstSecond;
};
