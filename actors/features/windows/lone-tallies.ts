/** Tells whether the lone packets of one-way flows are many enough, and last long enough, to be a scan or a flood. */
import { CLIENT_PORT_FROM } from '#proto/ip.ts';
import { type Acquaintances, newAcquaintances } from './acquaintances.ts';

type Tally = { second: number; balance: number };
type Run = Tally & {
  /** Each second from this one up to the current one looked like a flood. */
  sinceS: number;
  /** The current second's lone packets whose client has an ephemeral port, and those whose client has a lower one. */
  high: number;
  low: number;
};

type Clock = {
  readonly second: number;
  readonly firstSecond: number;
  readonly gaps: { readonly endSecond: number };
};

export type LoneTallies = {
  /** Senders, and the networks with which they have had a conversation. */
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

/** Ordinary flows also explain the packets of the next seconds, because some seconds have few of them by chance. */
const CREDIT_KEPT_SHARE = 3 / 4;

/** The second since which the sensor has been watching without a gap. */
const startOf = ({ firstSecond, gaps }: Clock): number => Math.max(firstSecond, gaps.endSecond);

/**
 * Half of all random ports are ephemeral. Most ports of real clients are, and a service keeps to one port. An attacker can imitate
 * either, but nothing else in one direction tells a flood from idle connections that a new route has brought.
 */
const hasRandomPorts = ({ high, low }: Run): boolean => high <= 2 * low && low <= 2 * high;

/** Runs follow the sensor's clock, so that a record that is slightly late does not interrupt them. */
const runOf = ({ floods }: LoneTallies, key: number, clock: Clock): Run => {
  const { second } = clock;
  const run =
    floods.get(key) ?? stored(floods, key, { second, balance: 0, sinceS: second, high: 0, low: 0 });
  if (second === run.second) return run;
  // The sensor has seen only a part of its first second.
  const wasFlood =
    run.second === startOf(clock) || (run.balance >= FLOOD_PER_SECOND_MIN && hasRandomPorts(run));
  if (!wasFlood || second !== run.second + 1) run.sinceS = second;
  run.balance = Math.trunc(Math.min(0, run.balance) * CREDIT_KEPT_SHARE ** (second - run.second));
  run.second = second;
  run.high = run.low = 0;
  return run;
};

/** Takes so many `packets` off a network's lone packets. */
export const explain = (lone: LoneTallies, key: number, packets: number, clock: Clock): void => {
  runOf(lone, key, clock).balance -= packets;
};

/**
 * Adds a lone packet to those of a network, and returns whether it counts. `clientPort` is 0 if there is none. A rate that has lasted
 * since the sensor began to watch is presumed to be the keep-alives of older connections.
 */
export const isFlooding = (
  lone: LoneTallies,
  key: number,
  clientPort: number,
  clock: Clock,
): boolean => {
  const run = runOf(lone, key, clock);
  run.balance += 1;
  if (clientPort >= CLIENT_PORT_FROM) run.high += 1;
  else if (clientPort > 0) run.low += 1;
  return run.balance > 0 && run.second - run.sinceS >= FLOOD_MIN_S && run.sinceS !== startOf(clock);
};
